package dev.lockstep.sync.internal.sink;

import dev.lockstep.sync.internal.sink.CopyNotes.Note;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.failure.SourceLostDataException;
import dev.lockstep.topology.Deployment;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a target from being emptied by a source shard that has come back without its data. Confined to one thread.
 *
 * <p>Applications write again at once, so such a source is hardly ever empty. The test is how many of the target's keys it still has.
 * The caller skips that test for a source that it has followed, since that one has deleted the other keys itself.
 */
public final class LossGuard {

    /* Both ways of copying keep the same notes, so the guard holds when the way changes. */

    /** The shard number that a copy key by key passes, since its one thread copies all shards. */
    public static final int ALL_SHARDS = 0;

    /** A source shard that may have lost its data, because the copy has not seen all its changes. */
    public interface Suspect {

        /** How many keys of the shard the target has, and how many of them the source lacks. */
        Sweep.Count countKeys() throws RetryLaterException, InterruptedException;

        /** The address of its primary. */
        String primary() throws RetryLaterException, InterruptedException;
    }

    private final CopyContext context;
    private final TargetStore store;
    private final CopyNotes notes;
    private final int number;

    /** @param number of the source shard, or {@link #ALL_SHARDS} */
    public LossGuard(CopyContext context, TargetStore store, int number) {
        this.context = context;
        this.store = store;
        this.notes = new CopyNotes(store);
        this.number = number;
    }

    /**
     * Notes that the copy is live: from now on the target holds something to lose.
     *
     * @param primaries those of the source, by the numbers of their shards
     */
    public void arm(Deployment source, Map<Integer, SourceProcess> primaries)
            throws RetryLaterException, InterruptedException {
        for (Map.Entry<Integer, SourceProcess> shard : primaries.entrySet()) {
            CopyNotes ofShard = new CopyNotes(store, shard.getKey());
            ofShard.write(Note.PARENT, Objects.requireNonNull(shard.getValue().parentHistory()));
            ofShard.write(Note.LIVE, shard.getValue().runId());
        }
        notes.write(Note.SOURCE, DeploymentIdentity.asTyped(source));
        String lost = notes.read(Note.LOST);
        if (lost != null && isOwn(lost)) {
            notes.remove(Note.LOST); // a server that has the data has taken over
        }
        context.noteLive(number);
    }

    private boolean isOwn(String lost) {
        int shard = Integer.parseInt(lost.substring(0, lost.indexOf(' ')));
        return number == ALL_SHARDS ? context.options().member.owns(shard) : shard == number;
    }

    /** A shard's primary when the copy was last live; null if it never was, or only with an older release. */
    public @Nullable SourceProcess primaryWhenLive(int shard) throws RetryLaterException, InterruptedException {
        CopyNotes ofShard = new CopyNotes(store, shard);
        String runId = ofShard.read(Note.LIVE);
        return runId == null ? null : new SourceProcess(runId, ofShard.read(Note.PARENT));
    }

    /** Whether an earlier check has found a loss that the user has not accepted yet. */
    public boolean hasFoundLoss() throws RetryLaterException, InterruptedException {
        return notes.read(Note.LOST) != null;
    }

    /** The address at which an earlier check has found a loss in a shard of this guard; null if none has. */
    public @Nullable String primaryOfFoundLoss() throws RetryLaterException, InterruptedException {
        String lost = notes.read(Note.LOST);
        return lost != null && isOwn(lost) ? primaryIn(lost) : null;
    }

    private static String primaryIn(String lost) {
        return lost.substring(lost.indexOf(' ') + 1);
    }

    /**
     * Whether the user accepts a loss, however large; that ends once the copy is live again. If so, this forgets the loss that was found.
     */
    public boolean forgetLossIfAccepted() throws RetryLaterException, InterruptedException {
        boolean accepted = context.options().acceptsLoss && !context.hasBeenLive(number);
        if (accepted) {
            notes.remove(Note.LOST);
        }
        return accepted;
    }

    /**
     * Checks a source that is not the one from which the target's copy came.
     *
     * @return whether it has that one's URI, as after a cluster was rebuilt, so that each of its shards must still be checked
     * @throws SourceLostDataException if that one has lost its data
     */
    public boolean checkOtherSource(String asTyped) throws RetryLaterException, InterruptedException {
        if (context.options().acceptsLoss) {
            return false;
        }
        if (hasFoundLoss()) {
            throw new SourceLostDataException(
                    "The copy in the target was stopped because its source had lost its data, and this"
                            + " source is another one. Nothing was removed: the target may hold the last copy. To make it equal"
                            + " to this source all the same, start with --accept-loss");
        }
        return asTyped.equals(notes.read(Note.SOURCE));
    }

    /**
     * Call it before any of the suspect's data is written to the target.
     *
     * @param cameBack how the source has come back, as words for the message
     * @throws SourceLostDataException if it lacks more than half of the target's keys, or did at an earlier check
     */
    public void check(int shard, String cameBack, Suspect suspect) throws RetryLaterException, InterruptedException {
        String lost = notes.read(Note.LOST);
        Sweep.Count keys = suspect.countKeys();
        // Keys that applications write again do not end a refusal: the old values are still lost.
        if (lost == null) {
            if (2 * keys.lacking() <= keys.all()) {
                return;
            }
            lost = shard + " " + suspect.primary();
            notes.write(Note.LOST, lost);
        }
        throw new SourceLostDataException(String.format(
                Locale.ROOT,
                "The source %s has lost its data: it came back %s. A copy would remove %,d of the %,d keys"
                        + " that the target holds of the shard, so nothing was changed. If you need those keys, move the application"
                        + " to the target, or restore the source. After a restore, or if the keys were deleted on purpose while sync was"
                        + " away, make the target equal to the source: start with --accept-loss",
                primaryIn(lost),
                cameBack,
                keys.lacking(),
                keys.all()));
    }
}
