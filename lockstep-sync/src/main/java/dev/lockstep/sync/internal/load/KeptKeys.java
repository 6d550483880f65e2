package dev.lockstep.sync.internal.load;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.ReplicatedCommand;
import dev.lockstep.sync.internal.file.SoundData;
import dev.lockstep.sync.internal.file.SoundFile;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.key.KeyHashes;
import dev.lockstep.sync.internal.key.SlotSets;
import dev.lockstep.sync.internal.outlet.CopyContext;
import dev.lockstep.sync.internal.outlet.KeyWalk;
import dev.lockstep.sync.internal.outlet.TargetNodes;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;

/** Knows which keys a target had before a load that leaves them alone, and which of them need not be loaded at all. Thread-safe once it is read. */
final class KeptKeys {

    /* Both sets are bounded by the heap. A key that does not fit into them is loaded under its private name, which only costs the target
     * some memory. */

    private final CopyContext context;
    private final KeyHashes present;

    /** The keys that commands name, whatever their database. */
    private final KeyHashes named;

    /** Whether a command may concern keys that it does not name. */
    private boolean concernsAny;

    private long skipped;

    KeptKeys(CopyContext context) {
        this.context = context;
        this.present = context.newBoundedKeySet();
        this.named = context.newBoundedKeySet();
    }

    void read(TargetNodes primaries, List<SoundData> servers, CommandNames names, ProgressSink progress)
            throws RetryLaterException, InterruptedException {
        KeyWalk walk = KeyWalk.of(
                primaries,
                SlotSets.all(),
                context.selection(),
                (primary, database, keys) -> keys.forEach(key -> present.add(database, ByteBuffer.wrap(key))));
        progress.follow(walk);
        for (SoundData server : servers) {
            for (SoundFile file : server.files()) {
                CommandWalk.run(file, (unit, index) -> {
                    note(names.resolved(unit.command(index)));
                    progress.advance(0);
                });
            }
        }
    }

    private void note(CommandWords words) {
        ReplicatedCommand command = ReplicatedCommand.of(words);
        if (command == null) {
            IntStream.range(1, words.count()).forEach(word -> named.add(0, words.view(word)));
            return;
        }
        switch (command) {
            case FLUSHALL, FLUSHDB, SFLUSH, CLUSTER_FLUSHSLOT, SWAPDB, SORT -> concernsAny = true;
            default -> Arrays.stream(command.keys().ifAny(words)).forEach(place -> named.add(0, words.view(place)));
        }
    }

    /** Whether the target had this key. */
    synchronized boolean had(DatabaseKey atTarget) {
        return present.contains(atTarget.database(), atTarget.name());
    }

    /** Whether a selected key of a snapshot is left out, since the target has it and no command needs it. */
    synchronized boolean skips(DatabaseKey atSource) {
        boolean skips = !concernsAny
                && !atSource.isOwn()
                && named.lacks(0, atSource.name())
                && had(context.selection().atTarget(atSource));
        skipped += skips ? 1 : 0;
        return skips;
    }

    /** How many keys were skipped since the last call. */
    synchronized long takeSkipped() {
        long count = skipped;
        skipped = 0;
        return count;
    }
}
