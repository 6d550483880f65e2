package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.EffectDecision;
import dev.lockstep.sync.internal.command.ReplicatedCommand;
import dev.lockstep.sync.internal.command.Unit;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.spool.KeyList;
import java.util.BitSet;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Set;

/**
 * Lists the keys of a source shard that may have an expiry time in the target, from its snapshot until the grace is removed.
 * Confined to one thread.
 *
 * <p>Without the list, each shard would have to scan the keys of all others to find its own.
 */
final class ExpiringKeys implements AutoCloseable {

    /** So many names are remembered, so that a key which is renewed all the time is seldom listed again. */
    private static final int RECENT = 2_000;

    private final CopySession session;
    private final KeyList list;
    private final BitSet slots;
    private final Set<DatabaseKey> recent = new HashSet<>();

    ExpiringKeys(CopySession session, KeyList list) {
        this.session = session;
        this.list = list;
        this.slots = session.slots().get();
    }

    /** A key of the snapshot, as the target names it. */
    void add(DatabaseKey key) {
        list.add(key);
    }

    /** Must see every unit of the stream. */
    void follow(List<Unit> units) {
        if (!isComplete()) {
            return;
        }
        for (Unit unit : units) {
            for (int i = 0; i < unit.count(); i++) {
                CommandWords words = unit.command(i);
                ReplicatedCommand command = ReplicatedCommand.of(words);
                if (command == ReplicatedCommand.SWAPDB) {
                    close();
                } else if (command != null
                        && (PossiblyExpiredKeys.setsTime(command, words) || PossiblyExpiredKeys.movesTime(command))) {
                    int other = EffectDecision.otherDatabase(command, words);
                    for (int place : command.keys().ifAny(words)) {
                        note(DatabaseKey.of(other < 0 ? unit.database(i) : other, words.bytes(place)));
                    }
                }
            }
        }
    }

    private void note(DatabaseKey key) {
        CopyContext context = session.context();
        // A key that is being imported is still left to the old owner of its slot.
        if (context.selection().copies(key)
                && key.database() < context.databases()
                && slots.get(context.selection().sourceSlot(key.bytes()))
                && recent.add(key)) {
            list.add(key);
            if (recent.size() > RECENT) {
                recent.clear();
            }
        }
    }

    /** False for good once the list was given up, or the shard has had other slots. */
    boolean isComplete() {
        if (list.isComplete() && !slots.equals(session.slots().get())) {
            close();
        }
        return list.isComplete();
    }

    /** A key may come more than once. Ask {@link #isComplete} afterwards. */
    Iterator<DatabaseKey> keys() {
        return list.keys();
    }

    @Override
    public void close() {
        list.close();
        recent.clear();
    }
}
