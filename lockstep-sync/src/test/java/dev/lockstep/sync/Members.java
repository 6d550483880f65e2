package dev.lockstep.sync;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;

/** All members of a copy in this process. They start at the same time, as the pods of a StatefulSet do. */
final class Members implements AutoCloseable {

    private static final Duration BOUND = Duration.ofSeconds(60);

    private final List<Sync> all = new ArrayList<>();

    /** Returns when all have been in step. */
    Members(SyncSettings settings, int count) throws InterruptedException {
        List<CompletableFuture<Sync>> starts = IntStream.range(0, count)
                .mapToObj(index -> CompletableFuture.supplyAsync(
                        settings.member(new Member(index, count))::start, start -> new Thread(start).start()))
                .toList();
        try {
            starts.forEach(start -> all.add(start.join()));
            awaitInStep();
        } catch (Throwable e) {
            starts.forEach(start -> start.thenAccept(Sync::close));
            throw e;
        }
    }

    Sync get(int index) {
        return all.get(index);
    }

    List<Sync> each() {
        return all;
    }

    /** How many shards they follow. A shard that two follow counts twice. */
    int shards() {
        return all.stream().mapToInt(sync -> sync.progress().lanes().size()).sum();
    }

    void awaitInStep() throws InterruptedException {
        for (Sync sync : all) {
            Copies.awaitInStep(sync, BOUND);
        }
    }

    @Override
    public void close() {
        all.forEach(Sync::close);
    }
}
