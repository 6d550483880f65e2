package dev.lockstep.cli.data;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.client.Lockstep;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalServer;
import java.util.BitSet;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.function.IntPredicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Appends numbers to lists as fast as a deployment takes them, and notes when each was sent and answered. It knows nothing of backups.
 * The number {@code n} goes to the list {@code n % LISTS}.
 */
final class WriteHistory implements AutoCloseable {
    static final int LISTS = 600;

    private static final int MOST = 20_000_000;
    private static final int IN_FLIGHT = 400;
    private static final long UNANSWERED = Long.MAX_VALUE;

    private final long[] sentAt = new long[MOST];
    private final AtomicLongArray answeredAt = new AtomicLongArray(MOST);
    private final Semaphore room = new Semaphore(IN_FLIGHT);
    private final Lockstep client;
    private final Thread writer = new Thread(this::write, "history-writer");
    private volatile boolean stopped;
    private int count;

    /** The times between which some lists were in a state. There were none if {@code from} is after {@code to}. */
    record Span(long from, long to) {}

    WriteHistory(String uri) {
        client = Lockstep.connect(uri);
        writer.start();
    }

    static String key(int list) {
        return "list:" + list;
    }

    private void write() {
        Semaphore[] turns = Stream.generate(() -> new Semaphore(1)).limit(LISTS).toArray(Semaphore[]::new);
        for (; !stopped && count < MOST; count++) {
            int number = count;
            // A list has one write in flight, since a node may refuse one with CLUSTERDOWN and accept the next.
            Semaphore turn = turns[number % LISTS];
            turn.acquireUninterruptibly();
            room.acquireUninterruptibly();
            answeredAt.set(number, UNANSWERED);
            sentAt[number] = System.currentTimeMillis();
            var unused = client.primary()
                    .async()
                    .rpush(key(number % LISTS), Integer.toString(number))
                    .whenComplete((length, failure) -> {
                        if (failure == null) {
                            answeredAt.set(number, System.currentTimeMillis());
                        }
                        turn.release();
                        room.release();
                    });
        }
        room.acquireUninterruptibly(IN_FLIGHT);
    }

    /** Waits for the last answer, and returns how many writes there were. */
    int stop() throws InterruptedException {
        stopped = true;
        writer.join();
        return count;
    }

    /** The numbers that a deployment has. Each must be in its own list, and only once. */
    static BitSet read(LocalDeployment deployment) {
        BitSet numbers = new BitSet();
        for (LocalServer server : deployment.primaries()) {
            for (Object key : (List<?>) server.command("KEYS", "*")) {
                int before = -1;
                for (Object element : (List<?>) server.command("LRANGE", key.toString(), "0", "-1")) {
                    int number = Integer.parseInt(element.toString());
                    if (number <= before || !key(number % LISTS).equals(key)) {
                        throw new AssertionError(key + " has " + number + " after " + before);
                    }
                    numbers.set(number);
                    before = number;
                }
            }
        }
        return numbers;
    }

    /** The answered writes that these numbers lack. */
    BitSet lostBy(BitSet numbers) {
        BitSet lost = new BitSet();
        IntStream.range(0, count)
                .filter(number -> !numbers.get(number) && answeredAt.get(number) != UNANSWERED)
                .forEach(lost::set);
        return lost;
    }

    long sentAt(int number) {
        return sentAt[number];
    }

    /**
     * When some lists had just these numbers: after the last of them was sent, and before the first of the others was answered.
     *
     * @param lost the writes that a failover took back, which may be absent at any time
     */
    Span span(BitSet numbers, IntPredicate lists, BitSet lost) {
        assertThat(numbers.length()).isLessThanOrEqualTo(count);
        long from = 0;
        long to = UNANSWERED;
        for (int number = 0; number < count; number++) {
            if (lists.test(number % LISTS) && numbers.get(number)) {
                from = Math.max(from, sentAt[number]);
            } else if (lists.test(number % LISTS) && !lost.get(number)) {
                to = Math.min(to, answeredAt.get(number));
            }
        }
        return new Span(from, to);
    }

    @Override
    public void close() {
        stopped = true;
        client.close();
    }
}
