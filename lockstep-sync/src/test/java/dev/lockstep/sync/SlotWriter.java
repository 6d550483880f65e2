package dev.lockstep.sync;

import dev.lockstep.format.internal.key.SlotTags;
import dev.lockstep.local.LocalDeployment;
import io.lettuce.core.RedisException;
import io.lettuce.core.cluster.RedisClusterClient;
import io.lettuce.core.cluster.api.StatefulRedisClusterConnection;
import io.lettuce.core.cluster.api.sync.RedisAdvancedClusterCommands;
import java.util.Random;
import java.util.concurrent.atomic.AtomicBoolean;

/** Writes to a few slots, wherever they are, until it is closed: what must be done once, and in order. */
@SuppressWarnings("deprecation") // applications send PSETEX
final class SlotWriter implements AutoCloseable {
    private final AtomicBoolean over = new AtomicBoolean();
    private final RedisClusterClient client;
    private final Thread thread;

    SlotWriter(LocalDeployment source) {
        client = RedisClusterClient.create(
                "redis://127.0.0.1:" + source.primary(0).port());
        StatefulRedisClusterConnection<String, String> connection = client.connect();
        thread = new Thread(() -> write(connection.sync()));
        thread.start();
    }

    private void write(RedisAdvancedClusterCommands<String, String> commands) {
        Random random = new Random(1);
        while (!over.get()) {
            String tag = "{" + SlotTags.of(random.nextInt(40)) + "}";
            String key = tag + random.nextInt(20);
            try {
                switch (random.nextInt(6)) {
                    case 0 -> commands.del(key);
                    case 1 -> commands.incr(key + ":count");
                    case 2 -> commands.rpush(key + ":list", "x" + random.nextInt());
                    case 3 -> commands.lpop(key + ":list");
                    case 4 -> commands.psetex(key, 60_000, "some");
                    default -> commands.append(key, "more");
                }
            } catch (RedisException e) {
                // a redirection too many; whether it was done does not matter here
            }
        }
    }

    void end() throws InterruptedException {
        over.set(true);
        thread.join();
    }

    @Override
    public void close() {
        over.set(true);
        client.shutdown();
    }
}
