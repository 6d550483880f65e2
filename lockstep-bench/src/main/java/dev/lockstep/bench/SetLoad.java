package dev.lockstep.bench;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalServer;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.util.JedisClusterCRC16;

/**
 * A benchmark load that sends {@code SET}s to the shards of a sync source in turn. The commands are encoded in advance and replies are
 * turned off, so the generator costs little CPU.
 */
final class SetLoad implements AutoCloseable {

    private static final int SLOTS = 16_384;

    /** The primary of each slot of the target. */
    private final LocalServer[] owners = new LocalServer[SLOTS];

    private final int pipelineSize;
    private final List<Shard> shards = new ArrayList<>();

    /** @param markerKey a key of the shard, whose value shows how far the target has come */
    private record Shard(Socket socket, List<byte[]> pipelines, String markerKey) {}

    /**
     * Connects to each primary of the source, and encodes its commands.
     *
     * @param keys the approximate number of distinct keys across all shards
     * @param pipelineSize how many commands go to a shard together
     */
    SetLoad(LocalDeployment source, LocalDeployment target, int keys, int valueBytes, int pipelineSize)
            throws IOException {
        List<LocalServer> targets = target.primaries();
        targets.forEach(node -> slotsOf(node, targets.size() > 1).stream().forEach(slot -> owners[slot] = node));
        this.pipelineSize = pipelineSize;
        String value = "v".repeat(valueBytes);
        List<LocalServer> primaries = source.primaries();
        for (LocalServer primary : primaries) {
            BitSet owned = slotsOf(primary, primaries.size() > 1);
            List<String> names = new ArrayList<>();
            for (int i = 0; names.size() <= Math.max(pipelineSize, keys / primaries.size()); i++) {
                String name = "key:" + i;
                if (owned.get(JedisClusterCRC16.getSlot(name))) {
                    names.add(name);
                }
            }
            List<byte[]> pipelines = new ArrayList<>();
            // Name 0 is reserved for the marker key.
            for (int first = 1; first + pipelineSize <= names.size(); first += pipelineSize) {
                ByteArrayOutputStream commands = new ByteArrayOutputStream();
                names.subList(first, first + pipelineSize)
                        .forEach(name -> commands.writeBytes(encoded("SET", name, value)));
                pipelines.add(commands.toByteArray());
            }
            Socket socket = new Socket(primary.host(), primary.port());
            shards.add(new Shard(socket, pipelines, names.getFirst()));
            socket.setTcpNoDelay(true);
            socket.getOutputStream().write(encoded("CLIENT", "REPLY", "OFF"));
        }
    }

    /** Returns a primary's slots. Assumes one contiguous range, as in a new cluster. */
    private static BitSet slotsOf(LocalServer primary, boolean sharded) {
        String range = !sharded
                ? "0-" + (SLOTS - 1)
                : String.valueOf(primary.command("CLUSTER", "NODES"))
                        .replaceFirst("(?s).*myself[^\\n]* (\\d+-\\d+)\\s.*", "$1");
        String[] ends = range.split("-", -1);
        BitSet owned = new BitSet();
        owned.set(Integer.parseInt(ends[0]), Integer.parseInt(ends[1]) + 1);
        return owned;
    }

    /** A command in the Redis protocol. The words must be ASCII. */
    static byte[] encoded(String... words) {
        StringBuilder text =
                new StringBuilder(128).append('*').append(words.length).append("\r\n");
        for (String word : words) {
            text.append('$').append(word.length()).append("\r\n").append(word).append("\r\n");
        }
        return text.toString().getBytes(StandardCharsets.US_ASCII);
    }

    /** @param perSecond 0 for as fast as the source takes them */
    void write(long writes, int perSecond) throws IOException {
        long startNanos = System.nanoTime();
        for (long batch = 0; batch * pipelineSize < writes; batch++) {
            long waitNanos = perSecond == 0
                    ? 0
                    : startNanos + batch * pipelineSize * 1_000_000_000L / perSecond - System.nanoTime();
            if (waitNanos > 0) {
                LockSupport.parkNanos(waitNanos);
            }
            Shard shard = shards.get((int) (batch % shards.size()));
            List<byte[]> pipelines = shard.pipelines();
            shard.socket().getOutputStream().write(pipelines.get((int) (batch / shards.size() % pipelines.size())));
        }
    }

    /** Writes a marker to each source shard, and waits until the target has all markers, and thus all earlier writes. */
    void awaitCopied(SyncProcess sync) throws IOException, InterruptedException {
        String markerValue = Long.toString(System.nanoTime());
        for (Shard shard : shards) {
            shard.socket().getOutputStream().write(encoded("SET", shard.markerKey(), markerValue));
        }

        for (Shard shard : shards) {
            try (Jedis jedis = Servers.jedis(owners[JedisClusterCRC16.getSlot(shard.markerKey())])) {
                while (!markerValue.equals(jedis.get(shard.markerKey()))) {
                    sync.checkRunning();
                    Thread.sleep(20);
                }
            }
        }
    }

    @Override
    public void close() throws IOException {
        for (Shard shard : shards) {
            shard.socket().close();
        }
    }
}
