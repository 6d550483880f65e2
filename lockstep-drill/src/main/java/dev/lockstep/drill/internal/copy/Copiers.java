package dev.lockstep.drill.internal.copy;

import dev.lockstep.sync.Member;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicIntegerArray;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/** The members of a drill's copy, each with its spool. Most drills have only one. Thread-safe. */
final class Copiers implements AutoCloseable {

    private final List<Copier> all;
    private final AtomicIntegerArray lostSpools;

    /**
     * @param source gives its URI, which a fault may change
     * @param folder for the spools
     * @param reported runs for every new state of a member
     */
    Copiers(
            int count,
            Class<?> main,
            Supplier<String> source,
            String target,
            Path folder,
            Runnable reported,
            Consumer<Copier.Ending> endings) {
        this.lostSpools = new AtomicIntegerArray(count);
        this.all = IntStream.range(0, count)
                .mapToObj(index -> new Copier(
                        main,
                        () -> List.of(source.get(), target, spool(folder, index), new Member(index, count).toString()),
                        reported,
                        endings))
                .toList();
    }

    private String spool(Path folder, int member) {
        return folder.resolve("spool-" + member + "-" + lostSpools.get(member)).toString();
    }

    /** The next process of this member begins with an empty spool. */
    void loseSpool(int member) {
        lostSpools.incrementAndGet(member);
    }

    List<Copier> all() {
        return all;
    }

    Copier get(int member) {
        return all.get(member);
    }

    /** The last reported states together. */
    CopierState state() {
        return all.stream().map(Copier::state).reduce(CopierState::and).orElseThrow();
    }

    /** As {@link Copier#last}, for each member. */
    List<CompletableFuture<Copier.Ending>> last() {
        return all.stream().map(Copier::last).toList();
    }

    @Override
    public void close() {
        all.forEach(Copier::close);
    }
}
