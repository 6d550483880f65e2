package dev.lockstep.sync.internal.copy.psync;

import dev.lockstep.format.internal.command.CommandExpiry;
import dev.lockstep.format.internal.command.ReplicatedCommand;
import dev.lockstep.format.internal.command.ReplicationUnit;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.copy.copier.CopyParts;
import dev.lockstep.sync.internal.transfer.spool.KeyList;
import java.util.BitSet;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Set;

/**
 * Lists the keys of a source shard that may have an expiry time in the target, from the start of a full copy. Their grace can then be
 * removed without a scan, in which each shard would have to read the keys of all others to find its own. Confined to one thread.
 */
final class ExpiringKeys implements AutoCloseable {

    /** The size of the duplicate filter, which keeps a constantly renewed key from being listed over and over. */
    private static final int MAX_RECENT_KEYS = 2_000;

    private final CopySession session;
    private final KeyList list;
    private final BitSet slots;
    private final Set<DatabaseKey> recent = new HashSet<>();

    ExpiringKeys(CopySession session, KeyList list) {
        this.session = session;
        this.list = list;
        this.slots = session.slots().get();
    }

    /** Adds a key of the snapshot or of a repair, under its name in the target. */
    void add(DatabaseKey key) {
        list.add(key);
    }

    /** Must receive every command and transaction of the replication stream. */
    void addFromStream(List<ReplicationUnit> units) {
        if (!isComplete()) {
            return;
        }
        for (ReplicationUnit unit : units) {
            for (int i = 0; i < unit.commandCount(); i++) {
                RespCommand args = unit.command(i);
                if (ReplicatedCommand.of(args) == ReplicatedCommand.SWAPDB) {
                    close(); // the listed keys are in other databases now
                } else {
                    CommandExpiry.keysGivenExpiry(args, unit.database(i)).forEach(this::addIfHeld);
                }
            }
        }
    }

    private void addIfHeld(DatabaseKey key) {
        CopyParts parts = session.parts();
        // A key that is being imported is still left to the old owner of its slot.
        if (parts.selection().selectsUserKey(key)
                && key.database() < parts.targetAccess().databaseCount()
                && slots.get(parts.selection().sourceSlot(key.bytes()))
                && recent.add(key)) {
            list.add(key);
            if (recent.size() > MAX_RECENT_KEYS) {
                recent.clear();
            }
        }
    }

    /** Whether the list has not been discarded. It is discarded here if the shard's slots have changed, since it lacks their keys. */
    boolean isComplete() {
        if (list.isComplete() && !slots.equals(session.slots().get())) {
            close();
        }
        return list.isComplete();
    }

    /** Returns the keys, possibly with duplicates. Check {@link #isComplete} after iterating, since the list may be discarded meanwhile. */
    Iterator<DatabaseKey> keys() {
        return list.keys();
    }

    @Override
    public void close() {
        list.close();
        recent.clear();
    }
}
