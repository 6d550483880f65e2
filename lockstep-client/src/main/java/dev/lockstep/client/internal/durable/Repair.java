package dev.lockstep.client.internal.durable;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.lockstep.client.LostWrites;
import dev.lockstep.client.RepairPolicy;
import dev.lockstep.client.internal.command.KeySpec;
import dev.lockstep.client.internal.command.OwnCommand;
import dev.lockstep.client.internal.command.Redirect;
import dev.lockstep.client.internal.command.Request;
import dev.lockstep.client.internal.link.Attempt;
import dev.lockstep.client.internal.link.NodeLink;
import dev.lockstep.client.internal.link.ShardContext;
import dev.lockstep.topology.internal.KeySlot;
import io.lettuce.core.protocol.CommandType;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Deletes the keys that a failover left with an old value. Remembers each until a primary has deleted it. Thread-safe. */
final class Repair {
    /* The lane sends the deletions to a new primary before the held calls, so no reply to a call shows these keys. If that primary is
     * lost before it has answered, the next one gets the deletions. */

    private static final Logger log = LoggerFactory.getLogger(Repair.class);
    private static final int KEYS_AT_ONCE = 500;

    private final ShardContext shard;
    private final Losses losses;

    @GuardedBy("this")
    private final Set<ByteBuffer> unsent = new LinkedHashSet<>();

    Repair(ShardContext shard, Losses losses) {
        this.shard = shard;
        this.losses = losses;
    }

    /** Queues the keys of those writes that ask for a repair. The next {@link #sendOn} deletes them. */
    synchronized void wants(List<LostWrites.Write> lost) {
        for (LostWrites.Write write : lost) {
            if (write.repaired()) {
                byte[] key = new byte[write.key().remaining()];
                write.key().duplicate().get(key);
                unsent.add(ByteBuffer.wrap(key));
            }
        }
    }

    /** Sends the deletions of the queued keys; false if there are none. */
    boolean sendOn(NodeLink link) {
        Map<Integer, List<ByteBuffer>> bySlot = new LinkedHashMap<>();
        synchronized (this) {
            for (ByteBuffer key : unsent) {
                int slot = shard.slotsMove ? KeySlot.of(key) : -1;
                bySlot.computeIfAbsent(slot, s -> new ArrayList<>()).add(key);
            }
            unsent.clear();
        }
        for (List<ByteBuffer> some : bySlot.values()) {
            for (int from = 0; from < some.size(); from += KEYS_AT_ONCE) {
                List<ByteBuffer> chunk = some.subList(from, Math.min(some.size(), from + KEYS_AT_ONCE));
                Removal removal = new Removal(chunk);
                if (!link.send(OwnCommand.number(CommandType.UNLINK, chunk.toArray()), removal)) {
                    removal.lost();
                }
            }
        }
        return !bySlot.isEmpty();
    }

    private final class Removal implements Attempt.Own {
        private final List<ByteBuffer> removed;

        Removal(List<ByteBuffer> removed) {
            this.removed = List.copyOf(removed);
        }

        @Override
        public void answered(Attempt attempt) {
            String error = attempt.error();
            if (Redirect.isOfNoPrimary(error)) {
                lost();
            } else if (error == null) {
                shard.counters.repaired.add(removed.size());
                // The deletion is a write too. If the next failover loses it, the old values return.
                losses.wrote(
                        attempt.mark, Request.of(CommandType.UNLINK, removed), KeySpec.ALL, RepairPolicy.INVALIDATE);
            } else {
                log.warn(
                        "Shard {}: {} keys with lost writes could not be removed from {}, and may show an old value: {}",
                        shard.name(),
                        removed.size(),
                        attempt.link,
                        error);
            }
        }

        /** The next primary gets the keys. */
        @Override
        public void lost() {
            synchronized (Repair.this) {
                unsent.addAll(removed);
            }
        }
    }
}
