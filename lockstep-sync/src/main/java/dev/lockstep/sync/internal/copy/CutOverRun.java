package dev.lockstep.sync.internal.copy;

import dev.lockstep.sync.CutOver;
import dev.lockstep.sync.Proof;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.SyncProgress;
import dev.lockstep.sync.internal.outlet.CopyContext;
import dev.lockstep.sync.internal.outlet.EarlyProof;
import dev.lockstep.sync.internal.outlet.LeaseKeeper;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.Shard;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Ends a copy: pauses the source's writes, applies the rest, runs the proof, and hands the target over. */
public final class CutOverRun implements AutoCloseable {
    /* Every write that the source acknowledged is at or below the offsets that were read after the pause began. So a target that
     * has reached them holds everything. The proof checks that before anything is removed.
     *
     * An early proof relies on the stream to name every change. A setback of a lane, or a new history of the source, may leave a gap
     * in that. So either one voids what was compared before. */

    private static final Logger LOG = LoggerFactory.getLogger(CutOverRun.class);
    private static final Duration DRAIN = Duration.ofSeconds(30);
    private static final long LOOK_MILLIS = 1;
    private static final int COMPARISONS = 3;

    /** The running copy. */
    public interface Copy {
        /** Returns when the target has caught up. */
        void awaitInStep() throws InterruptedException;

        /** Stops all lanes, and prevents new ones. */
        void end();
    }

    private final ShardCopies lanes;
    private final LeaseKeeper keeper;
    private final CopyContext context;
    private final Copy copy;
    private final SourcePause pause;
    private final Consumer<String> told;
    private final HandOver handOver;
    private EarlyProof.@Nullable Comparison comparison;
    private boolean keysLeft;

    /** @param told receives a line for the user at each step */
    public CutOverRun(
            ShardCopies lanes,
            LeaseKeeper keeper,
            CopyContext context,
            Copy copy,
            SourcePause pause,
            Consumer<String> told) {
        this.lanes = lanes;
        this.keeper = keeper;
        this.context = context;
        this.copy = copy;
        this.pause = pause;
        this.told = told;
        this.handOver = new HandOver(keeper, context);
    }

    /** What must stay the same from the beginning of an early comparison to the end of the cut-over. */
    private record Calm(long setbacks, Map<String, String> histories) {}

    public CutOver run(Proof proof, Duration hold) throws InterruptedException {
        copy.awaitInStep();
        pause.checkSentinels();
        for (int attempt = 1; pause.pauses() && proof instanceof EarlyProof early; attempt++) {
            Calm before = calm();
            EarlyProof.Comparison begun = early.begin(context.touched(), context.target(), told);
            comparison = begun;
            if (begun == null) {
                break;
            }
            told.accept("Comparing while writes go on ...");
            begun.compareAll();
            copy.awaitInStep();
            connect();
            if (!begun.narrow()) {
                return new CutOver(false, Duration.ZERO, Duration.ZERO);
            }
            String lost = calm().equals(before) ? begun.lostTrack() : "a failure interrupted the copy";
            if (lost == null) {
                connect(); // a server may have closed a connection during the rounds
                return paused(begun::holds, proof, hold, before);
            }
            if (attempt == COMPARISONS) {
                throw new SyncException(
                        "The comparison began " + COMPARISONS + " times, and each time lost track of"
                                + " the keys that changed; last because " + lost
                                + ". No write was paused, and the copy is"
                                + " unchanged. Try again, or add --compare-paused to compare everything while writes are paused");
            }
            told.accept("The comparison begins again, because " + lost + ".");
            closeComparison();
            copy.awaitInStep();
        }
        connect();
        return paused(proof, proof, hold, null);
    }

    private void connect() throws InterruptedException {
        pause.connect();
        handOver.connect();
    }

    private Calm calm() {
        Map<String, String> histories = new HashMap<>();
        for (Shard shard : lanes.shards()) {
            Node primary = shard.primary();
            Position position = primary == null ? null : primary.position();
            histories.put(shard.name(), position == null ? "" : position.history());
        }
        return new Calm(lanes.setbacks(), histories);
    }

    /**
     * @param afresh compares everything, if the target fails during the hand-over
     * @param since null if the proof compares everything, too
     */
    private CutOver paused(Proof proof, Proof afresh, Duration hold, @Nullable Calm since) throws InterruptedException {
        told.accept(
                pause.pauses()
                        ? "Pausing writes at all primaries of the source ..."
                        : "Checking that nobody writes to the source ...");
        Map<String, Long> writes = writeCounts();
        List<SourcePause.PausedAt> stands = pause.begin();
        if (since != null
                && stands.stream()
                        .anyMatch(at -> !at.history().equals(since.histories().get(at.shard())))) {
            throw new SyncException("A primary of the source was replaced while the two were compared. The source"
                    + " takes writes again, and the copy is unchanged; start the cut-over again");
        }
        drain(lanes.isKeywise() ? unsettled(lanes.settled()) : missing(stands));
        handOver.awaitReplicas();
        told.accept(
                "The target holds all that was acknowledged. Comparing" + (since == null ? "" : " the rest") + " ...");
        long setbacks = since == null ? lanes.setbacks() : since.setbacks();
        boolean equal = proof.holds();
        checkUnwritten(writes);
        stands = pause.checkNow();
        throwFailure();
        checkUndisturbed(setbacks);
        if (!equal) {
            return new CutOver(false, pause.elapsed(), Duration.ZERO);
        }
        Supplier<@Nullable String> rest = lanes.isKeywise() ? () -> null : missing(stands);
        drain(rest);
        copy.end();
        lanes.throwFailure();
        checkUndisturbed(setbacks);
        if (rest.get() != null) {
            throw new SyncException(
                    "The copy ended before the cut-over was done. The source takes writes again; start it again");
        }
        pause.checkNow();
        checkUnwritten(writes);
        handOver.removeRecords(
                stands.stream().map(stand -> lanes.numberOf(stand.shard())).toList(), afresh, pause::check);
        keysLeft = true;
        if (since == null) {
            removeKeys();
        }
        Duration held = pause.hold(hold);
        return new CutOver(true, pause.elapsed(), held);
    }

    /** Empty if a pause keeps the writes away. */
    private Map<String, Long> writeCounts() {
        return pause.pauses() ? Map.of() : lanes.writeCounts();
    }

    private void checkUnwritten(Map<String, Long> before) {
        writeCounts().forEach((primary, count) -> {
            if (!count.equals(before.get(primary))) {
                throw new SyncException("A client has written to " + primary + " of the source during the cut-over;"
                        + " expected no write (--writes-stopped). The copy is unchanged. Stop all writers, and start"
                        + " the cut-over again");
            }
        });
    }

    /** A lane's progress does not change while it has lost the target, so only its setbacks show that. */
    private void checkUndisturbed(long setbacks) {
        if (lanes.setbacks() != setbacks) {
            throw new SyncException(
                    "The target was lost for a moment while it was compared, or something else hindered the"
                            + " copy; expected that nothing did. The source takes writes again; see that the servers of the target"
                            + " keep running, and start again");
        }
    }

    private void throwFailure() {
        keeper.throwFailure();
        lanes.throwFailure();
    }

    /** @param lacking says what the target lacks, as text for the user; null if it has everything */
    private void drain(Supplier<@Nullable String> lacking) throws InterruptedException {
        long since = context.now();
        for (String missing = lacking.get(); missing != null; missing = lacking.get()) {
            pause.check();
            throwFailure();
            if (pause.pauses() && context.now() - since > DRAIN.toNanos()) {
                throw new SyncException(missing + " " + DRAIN.toSeconds()
                        + " s after writes were paused. The source takes writes again, and the copy is"
                        + " unchanged; try again when it lags less");
            }
            Thread.sleep(LOOK_MILLIS);
        }
    }

    private static Supplier<@Nullable String> unsettled(CompletableFuture<Void> settled) {
        return () -> settled.isDone() && !settled.isCompletedExceptionally() ? null : "Keys still waited to be copied";
    }

    private Supplier<@Nullable String> missing(List<SourcePause.PausedAt> stands) {
        return () -> missingNow(stands);
    }

    private @Nullable String missingNow(List<SourcePause.PausedAt> stands) {
        List<SyncProgress.Lane> now = lanes.progress();
        for (SourcePause.PausedAt stand : stands) {
            SyncProgress.Lane lane = now.stream()
                    .filter(each -> each.shard().equals(stand.shard()))
                    .findFirst()
                    .orElse(null);
            if (lane == null || lane.phase() != SyncProgress.Phase.LIVE) {
                return "The copy of shard " + stand.shard() + " was not live";
            }
            if (lane.applied() < stand.offset()) {
                return "The target still lacked " + (stand.offset() - lane.applied()) + " bytes of shard "
                        + stand.shard();
            }
        }
        return null;
    }

    private void removeKeys() throws InterruptedException {
        keysLeft = false;
        try {
            handOver.removeTheRest();
        } catch (RetryLaterException e) {
            throw new SyncException(
                    "The target holds everything, but its keys " + context.own().prefix() + "* could not be removed: "
                            + e.getMessage() + ". The source takes writes again; start the copy again",
                    e);
        }
    }

    private void closeComparison() {
        if (comparison != null) {
            comparison.close();
            comparison = null;
        }
    }

    /** Does what a short cut-over has put off until the application could go on. */
    @Override
    public void close() {
        try (handOver) {
            closeComparison();
            if (keysLeft) {
                keysLeft = false;
                handOver.removeTheRest();
            }
        } catch (RetryLaterException | RuntimeException e) {
            warnOfKeys(String.valueOf(e.getMessage()));
        } catch (InterruptedException e) {
            warnOfKeys("it was interrupted");
            Thread.currentThread().interrupt();
        }
    }

    private void warnOfKeys(String why) {
        LOG.warn(
                "The target may still have keys {}*, which are no longer used; delete them. Their removal failed: {}",
                context.own().prefix(),
                why);
    }
}
