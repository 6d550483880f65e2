package dev.lockstep.bench;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.Socket;
import java.util.SplittableRandom;
import java.util.concurrent.locks.LockSupport;

/**
 * Sends mixed writes to one server at an even rate. It also increments a marker key at intervals, whose value shows how far a copy has got.
 * One thread writes, and another one reads the replies.
 */
final class MixedWrites implements AutoCloseable {

    static final String MARKER_KEY = "mark";

    private static final long PAUSE_NANOS = 2_000_000;
    private static final int VALUE_BYTES = 50;

    private final int keys;
    private final Socket socket;
    private final OutputStream out;
    private final Thread replies;
    private final SplittableRandom random = new SplittableRandom(5);
    private final ByteArrayOutputStream batch = new ByteArrayOutputStream(1 << 16);
    private long writes;

    /** @param keys the number of distinct keys of each kind: strings, expiring strings, counters, hashes, lists and sorted sets */
    MixedWrites(int port, int keys) throws IOException {
        this.keys = keys;
        this.socket = new Socket(InetAddress.getLoopbackAddress(), port);
        socket.setTcpNoDelay(true);
        this.out = socket.getOutputStream();
        this.replies = Thread.ofPlatform().daemon().name("bench-replies").start(this::discardReplies);
    }

    private void discardReplies() {
        byte[] buffer = new byte[1 << 16];
        try (InputStream in = socket.getInputStream()) {
            while (in.read(buffer) >= 0) {
                // discard the replies: the server counts failed commands
            }
        } catch (IOException closed) {
            // the run has ended
        }
    }

    /**
     * Writes for the given duration.
     *
     * @param rate writes per second
     * @param onMarker runs just before each increment of the marker key, to record its time
     * @return the number of writes
     */
    long run(int rate, long durationNanos, Runnable onMarker) throws IOException {
        long before = writes;
        long startNanos = System.nanoTime();
        for (long nextMarker = 0, elapsedNanos = 0;
                elapsedNanos < durationNanos;
                elapsedNanos = System.nanoTime() - startNanos) {
            long dueWrites = (long) (elapsedNanos / 1e9 * rate);
            while (writes - before < dueWrites && batch.size() < 1 << 16) {
                addRandomWrite();
            }
            if (elapsedNanos / MarkerTimes.INTERVAL_NANOS >= nextMarker) {
                nextMarker = elapsedNanos / MarkerTimes.INTERVAL_NANOS + 1;
                onMarker.run();
                command("INCR", MARKER_KEY);
                writes++;
            }
            batch.writeTo(out);
            boolean behind = batch.size() >= 1 << 16;
            batch.reset();
            if (!behind) {
                LockSupport.parkNanos(PAUSE_NANOS);
            }
        }
        return writes - before;
    }

    private void addRandomWrite() {
        int percent = random.nextInt(100);
        String number = Integer.toString(random.nextInt(keys));
        if (percent < 35) {
            command("SET", "string:" + number, value());
        } else if (percent < 45) {
            command("SET", "expiring:" + number, value(), "PX", "60000");
        } else if (percent < 60) {
            command("INCR", "counter:" + number);
        } else if (percent < 75) {
            command("HSET", "hash:" + number, "field " + random.nextInt(10), value());
        } else if (percent < 85) {
            command("LPUSH", "list:" + number, value());
        } else if (percent < 98) {
            command("ZADD", "zset:" + number, Integer.toString(random.nextInt(1000)), "member " + random.nextInt(10));
        } else {
            command("MULTI");
            command("INCR", "counter:" + number);
            command("HSET", "hash:" + number, "field", value());
            command("EXEC");
            writes++;
        }
        writes++;
    }

    private String value() {
        return Long.toString(random.nextLong() | 1L << 62)
                .concat("x".repeat(VALUE_BYTES))
                .substring(0, VALUE_BYTES);
    }

    private void command(String... words) {
        batch.writeBytes(SetLoad.encoded(words));
    }

    @Override
    public void close() {
        try {
            socket.close();
            replies.join();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
