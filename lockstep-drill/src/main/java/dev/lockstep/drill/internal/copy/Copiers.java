package dev.lockstep.drill.internal.copy;

import dev.lockstep.drill.internal.faults.DrillRunner;
import dev.lockstep.sync.Member;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicIntegerArray;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/** The members that share a drill's copy, each with its own spool. Most drills have only one. Thread-safe. */
final class Copiers implements DrillRunner.Resource {

    private final List<Copier> all;
    private final Path folder;
    private final AtomicIntegerArray discardedSpoolCounts;

    /**
     * Creates the members, without starting their processes.
     *
     * @param sourceUri supplies the current URI of the source, which a fault may change
     * @param folder the parent folder of the spools
     */
    Copiers(
            int count,
            CopierProgram.Customizer customizer,
            Supplier<String> sourceUri,
            String targetUri,
            Path folder,
            CopyTimeline timeline) {
        this.folder = folder;
        this.discardedSpoolCounts = new AtomicIntegerArray(count);
        this.all = IntStream.range(0, count)
                .mapToObj(index -> new Copier(
                        index + 1,
                        () -> new CopierProgram.Job(
                                sourceUri.get(),
                                targetUri,
                                spoolOf(index).toString(),
                                new Member(index, count).toString(),
                                customizer),
                        () -> timeline.onStateReported(this::state),
                        timeline::onCopierExited))
                .toList();
    }

    private Path spoolOf(int member) {
        return folder.resolve("spool-" + member + "-" + discardedSpoolCounts.get(member));
    }

    /** The spool directory of each member's latest process. */
    List<Path> spools() {
        return IntStream.range(0, all.size()).mapToObj(this::spoolOf).toList();
    }

    /** The next process of this member begins with an empty spool. */
    void discardSpool(int member) {
        discardedSpoolCounts.incrementAndGet(member);
    }

    List<Copier> all() {
        return all;
    }

    Copier get(int member) {
        return all.get(member);
    }

    /** The last reported states of all members, merged. */
    CopierState state() {
        return all.stream().map(Copier::state).reduce(CopierState::merge).orElseThrow();
    }

    /** Makes sure that each member is running, disables restarts, and returns the future exit of each. */
    List<CompletableFuture<CopierExit>> startFinalRuns() {
        return all.stream().map(Copier::startFinalRun).toList();
    }

    @Override
    public void close() {
        all.forEach(Copier::close);
    }
}
