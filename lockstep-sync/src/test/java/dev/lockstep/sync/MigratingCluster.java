package dev.lockstep.sync;

import static org.assertj.core.api.Assumptions.assumeThat;

import dev.lockstep.format.internal.key.SlotTags;
import dev.lockstep.local.AtomicMigration;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import java.util.ArrayList;
import java.util.List;

/** A cluster whose slots 0 to 39 migrate atomically. A test that starts one is skipped on older servers. */
final class MigratingCluster implements AutoCloseable {

    static final int SLOTS = 40;
    static final String STAYING_KEY = key(16_000, "staying");

    final LocalDeployment redis;
    final LocalServer from;
    final LocalServer to;

    /** Lists in the moving slots that no writer changes. Valkey imports each by commands that must not run twice. */
    final List<String> restingKeys = new ArrayList<>();

    MigratingCluster(int replicas, int keys) {
        this(LocalRedis.cluster().replicas(replicas), keys);
    }

    MigratingCluster(LocalRedis plan, int keys) {
        assumeThat(plan.supportsAtomicMigration()).isTrue();
        redis = plan.config("enable-debug-command", "local").start();
        from = redis.primary(0);
        to = redis.primary(16_000);
        try (Writer writer = new Writer(redis)) {
            for (int i = 0; i < keys; i++) {
                restingKeys.add(key(1 + i % (SLOTS - 1), "resting:" + i));
                writer.send("RPUSH", restingKeys.get(i), "a", "b");
            }
        }
    }

    static String key(int slot, String name) {
        return "{" + SlotTags.of(slot) + "}" + name;
    }

    AtomicMigration forth() {
        return between(from, to, 0, SLOTS - 1);
    }

    AtomicMigration back() {
        return between(to, from, 0, SLOTS - 1);
    }

    AtomicMigration between(LocalServer source, LocalServer destination, int first, int last) {
        return redis.moveSlots(source, destination, first, last).atomically();
    }

    @Override
    public void close() {
        redis.close();
    }
}
