package dev.lockstep.sync.internal.keywise;

import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.keywise.SourcePrimaries.Primary;
import dev.lockstep.sync.internal.outlet.CopyContext;
import dev.lockstep.sync.internal.outlet.CopyNotes;
import dev.lockstep.sync.internal.outlet.CopyNotes.Note;
import dev.lockstep.sync.internal.outlet.DeploymentIdentity;
import dev.lockstep.sync.internal.outlet.KeyWalk;
import dev.lockstep.sync.internal.outlet.Sweep;
import dev.lockstep.sync.internal.outlet.TargetNodes;
import dev.lockstep.sync.internal.outlet.TargetStore;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import dev.lockstep.sync.internal.trouble.SourceLostDataException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Keeps a source that is empty, or has come back without its data, from emptying the target. Confined to one thread. */
final class SourceKeyChecks {

    /* The notes are those that a copy by PSYNC keeps, so the guard holds when the way changes. A process that has been followed
     * has deleted its keys itself, and the target follows. Of any other the test is how many of the target's keys it has. */

    private static final int PAGE = 1_000;

    private final SourcePrimaries source;
    private final ValueReader reader;
    private final TargetNodes target;
    private final TargetStore store;
    private final KeywiseCopy.Setup setup;
    private final CopyContext context;
    private final CopyNotes notes;

    SourceKeyChecks(
            SourcePrimaries source,
            ValueReader reader,
            TargetNodes target,
            TargetStore store,
            KeywiseCopy.Setup setup) {
        this.source = source;
        this.reader = reader;
        this.target = target;
        this.store = store;
        this.setup = setup;
        this.context = setup.context();
        this.notes = new CopyNotes(store);
    }

    /**
     * Must precede the session's first write.
     *
     * @return whether the copy has been live before
     * @throws SourceLostDataException if the source has lost its data
     */
    boolean check() throws RetryLaterException, InterruptedException {
        Set<String> followed = followed();
        if (context.acceptsLoss(KeywiseRecords.LANE) && (!followed.isEmpty() || notes.read(Note.LOST) != null)) {
            notes.remove(Note.LOST);
            return true;
        }
        String lost = notes.read(Note.LOST);
        for (Primary primary : source.all()) {
            if (primary.runId().isEmpty() || !followed.contains(primary.runId())) {
                if (!followed.isEmpty() || lost != null) {
                    checkKept(primary, lost);
                }
                checkHasKeys(primary);
            }
        }
        return !followed.isEmpty();
    }

    /** The run ids of the primaries when the copy was last live. */
    private Set<String> followed() throws RetryLaterException, InterruptedException {
        Set<Integer> lanes = new HashSet<>();
        store.memory().lanes().forEach(record -> lanes.add(record.lane()));
        IntStream.rangeClosed(1, source.all().size()).forEach(lanes::add);
        Set<String> processes = new HashSet<>();
        for (int lane : lanes) {
            String process = new CopyNotes(store, lane).read(Note.LIVE);
            if (process != null) {
                processes.add(process);
            }
        }
        return processes;
    }

    private void checkKept(Primary primary, @Nullable String lostBefore)
            throws RetryLaterException, InterruptedException {
        List<DatabaseKey> page = new ArrayList<>();
        KeyWalk walk = Round.walk(target, source.slotsOf(primary), context.selection(), page);
        long all = 0;
        long lacking = 0;
        for (boolean more = true; more; page.clear()) {
            more = walk.page();
            setup.throttle().keys().take(page.size());
            all += page.size();
            lacking += reader.lacking(page);
        }
        // Keys that applications write again do not end a refusal: the old values are still lost.
        if (lostBefore == null && 2 * lacking <= all) {
            return;
        }
        String lost =
                lostBefore != null ? lostBefore : (source.all().indexOf(primary) + 1) + " " + primary.connection();
        notes.write(Note.LOST, lost);
        throw new SourceLostDataException(String.format(
                Locale.ROOT,
                "The source %s has lost its data: it came back as another process. A copy would remove %,d of the %,d keys"
                        + " that the target holds of the shard, so nothing was changed. Move the application to the target. Or,"
                        + " once the source has what you want to keep, make the target equal to it: start with --accept-loss",
                lost.substring(lost.indexOf(' ') + 1),
                lacking,
                all));
    }

    private void checkHasKeys(Primary primary) throws RetryLaterException, InterruptedException {
        if (context.options().emptiesTarget) {
            return;
        }
        SourceScan scan = new SourceScan(
                source, Map.of(primary, source.databases().getOrDefault(primary, List.of())), Selection.ALL);
        while (!scan.isDone()) {
            if (!scan.page(PAGE).isEmpty()) {
                return;
            }
        }
        if (new Sweep(target, source.slotsOf(primary), context.selection()).findsSome()) {
            setup.progress().sourceIsEmpty(primary.shard());
            throw RetryLaterException.emptySource();
        }
    }

    /** The copy is live: from now on it holds something to lose. */
    void arm() throws RetryLaterException, InterruptedException {
        for (int i = 0; i < source.all().size(); i++) {
            new CopyNotes(store, i + 1).write(Note.LIVE, source.all().get(i).runId());
        }
        notes.write(Note.SOURCE, DeploymentIdentity.asTyped(setup.source().deployment()));
        notes.remove(Note.LOST);
        context.noteLive(KeywiseRecords.LANE);
    }
}
