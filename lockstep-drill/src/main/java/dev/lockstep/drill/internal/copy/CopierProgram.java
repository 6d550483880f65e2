package dev.lockstep.drill.internal.copy;

import dev.lockstep.drill.internal.faults.PodMain;
import dev.lockstep.sync.CutOverListener;
import dev.lockstep.sync.Existing;
import dev.lockstep.sync.Member;
import dev.lockstep.sync.Sync;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.SyncListener;
import dev.lockstep.sync.SyncSettings;
import dev.lockstep.sync.verify.Verify;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.TopologyException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.io.Serializable;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;

/** Runs {@code sync} in a pod, until the pod is killed, the copy fails, or a requested cut-over completes. */
final class CopierProgram implements PodMain.Program<Void> {

    /** Changes the settings of {@code sync}, so that a test can plant a mistake. */
    interface Customizer extends UnaryOperator<SyncSettings>, Serializable {
        Customizer NONE = settings -> settings;
    }

    /**
     * What a copier copies.
     *
     * @param member its position among the copy's processes, as {@link Member#parse} reads it
     */
    record Job(String sourceUri, String targetUri, String spool, String member, Customizer customizer)
            implements Serializable {}

    /** What a copier reports while it runs. */
    sealed interface Event extends Serializable permits CopierState, KeyByKey {}

    /** @param description why and how the copier copies key by key instead of by PSYNC */
    record KeyByKey(String description) implements Event {}

    private static final Duration REPORT_INTERVAL = Duration.ofMillis(10);

    private Consumer<Serializable> events = _ -> {};

    @Override
    public void attach(Consumer<Serializable> events) {
        this.events = events;
    }

    @Override
    public List<Void> status() {
        return List.of();
    }

    /** @param acceptsLoss whether it goes on although the source has lost its data */
    CopierExit copy(Job job, boolean acceptsLoss, Existing existing) throws InterruptedException {
        // Faults make sync log many warnings, and only its own result says whether it has failed.
        PrintStream discarded = new PrintStream(OutputStream.nullOutputStream());
        System.setOut(discarded);
        System.setErr(discarded);
        Thread.setDefaultUncaughtExceptionHandler(null);

        Deployment source = Deployment.parse(job.sourceUri());
        Deployment target = Deployment.parse(job.targetUri());
        Member member = Member.parse(job.member());
        SyncSettings settings = Sync.from(source)
                .to(target)
                .spool(Path.of(job.spool()))
                .member(member)
                .existing(existing)
                .acceptLoss(acceptsLoss ? Instant.now() : Instant.EPOCH)
                .listener(new SyncListener() {
                    @Override
                    public void keyByKey(String description) {
                        events.accept(new KeyByKey(oneLine(description)));
                    }
                });
        CopierExit.Cause causeOfFailure = CopierExit.Cause.CANNOT_START;
        try (Sync sync = job.customizer().apply(settings).start()) {
            causeOfFailure = CopierExit.Cause.FAILED;
            sync.acceptOrders(Verify.between(source, target), CutOverListener.NONE);
            do {
                events.accept(CopierState.of(sync.progress()));
            } while (sync.awaitOrderedCutOver(REPORT_INTERVAL.multipliedBy(member.count()))
                    .isEmpty());
            return new CopierExit(CopierExit.Cause.CUT_OVER, "the cut-over is done");
        } catch (TopologyException | SyncException e) {
            boolean sourceLostData = e instanceof SyncException refusal && refusal.sourceLostData();
            return new CopierExit(
                    sourceLostData ? CopierExit.Cause.SOURCE_LOST_DATA : causeOfFailure,
                    oneLine(String.valueOf(e.getMessage())));
        }
    }

    static String oneLine(String text) {
        return text.replaceAll("\\s+", " ");
    }
}
