package dev.lockstep.sync.internal.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.sync.BackupListing;
import dev.lockstep.sync.BackupListing.Incident;
import dev.lockstep.sync.LossCandidate;
import dev.lockstep.sync.internal.archive.BackupFolder;
import dev.lockstep.sync.internal.archive.MadeBackup;
import dev.lockstep.sync.internal.archive.RecordedMoment;
import dev.lockstep.topology.Position;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.SplittableRandom;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Seeded days of key counts with two losses at known times. {@code -Dlockstep.loss-seeds=N} draws more. */
@Tag("long")
class DrawnLossesTest {
    private static final int HOUR = 3_600;
    private static final int DAY = 24 * HOUR;

    private enum Kind {
        RESTART,
        SHARD_RESTART,
        FLUSH,
        SHARD_FLUSH,
        QUICK_DELETION,
        BATCHED_DELETION,
        SLOW_LOSS
    }

    private record Loss(Kind kind, Instant start, Instant end) {}

    static IntStream seeds() {
        return IntStream.rangeClosed(1, Integer.getInteger("lockstep.loss-seeds", 28));
    }

    @ParameterizedTest(name = "seed {0}")
    @MethodSource("seeds")
    void theNamedMomentsPrecedeEachLoss(int seed, @TempDir Path folder) throws Exception {
        play(seed, folder, InMemory::new, 2 * DAY);
    }

    /** Hours instead of days, because writing the moments is slow. */
    @ParameterizedTest(name = "seed {0}")
    @ValueSource(ints = {1, 2, 3, 4, 5, 6, 7})
    void theListingOfAFolderHasThem(int seed, @TempDir Path folder) throws Exception {
        play(seed, folder, InFolder::new, 2 * HOUR);
    }

    private static void play(int seed, Path folder, Function<MadeBackup, Observer> observers, int maxSeconds)
            throws Exception {
        List<Incident> listed;
        SplittableRandom random = new SplittableRandom(seed);
        Kind[] kinds = Kind.values();
        List<Loss> losses = new ArrayList<>();
        try (MadeBackup made = new MadeBackup(folder, MadeBackup.START, null, random.nextBoolean() ? 1 : 3)) {
            Observer observer = observers.apply(made);
            Source source = new Source(made, observer, random, maxSeconds / 8);
            source.idle(random.nextInt(HOUR / 6, maxSeconds));
            losses.add(source.lose(kinds[seed % kinds.length]));
            source.idle(random.nextInt(HOUR / 6, maxSeconds / 4));
            losses.add(source.lose(kinds[random.nextInt(kinds.length)]));
            listed = observer.listed();
        }

        assertThat(listed).extracting(Incident::moment).doesNotHaveDuplicates();
        assertThat(listed)
                .as("no false alarm beside %s", losses)
                .allMatch(one -> losses.stream().anyMatch(loss -> isDuring(one, loss)));
        for (Loss loss : losses) {
            check(loss, listed.stream().filter(one -> isDuring(one, loss)).toList());
        }
    }

    private static boolean isDuring(Incident incident, Loss loss) {
        return !incident.time().isBefore(loss.start) && !incident.time().isAfter(loss.end);
    }

    private static void check(Loss loss, List<Incident> named) {
        String context = loss + " has " + named;
        if (loss.kind == Kind.SLOW_LOSS) {
            assertThat(named)
                    .as(context)
                    .extracting(Incident::candidate)
                    .startsWith(LossCandidate.EARLIEST, LossCandidate.LATEST);
            assertThat(loss.start)
                    .as(context)
                    .isBetween(named.get(0).momentTime(), named.get(1).momentTime());
        } else if (loss.kind == Kind.SHARD_RESTART || loss.kind == Kind.SHARD_FLUSH) {
            // With the daily decline, a lost shard may add up to half of the keys, and that loss has its own
            // candidates.
            assertThat(named)
                    .as(context)
                    .filteredOn(one -> one.candidate() == LossCandidate.LAST)
                    .isNotEmpty()
                    .allSatisfy(one -> assertThat(one.momentTime()).isBetween(loss.start.minusSeconds(2), loss.start));
        } else {
            assertThat(named).as(context).extracting(Incident::candidate).containsExactly(LossCandidate.LAST);
            assertThat(named.get(0).momentTime()).as(context).isBetween(loss.start.minusSeconds(2), loss.start);
        }
    }

    /** The part of a backup that is under test. */
    private interface Observer {
        /** As after a kill: the new process knows only what was stored. */
        void start() throws IOException;

        void tick() throws IOException;

        default void see(Incidents.Flush flush) {}

        List<Incident> listed();
    }

    private static final class InFolder implements Observer {
        private final MadeBackup made;
        private Incidents incidents;
        private Instant flushedAt = Instant.EPOCH;

        InFolder(MadeBackup made) {
            this.made = made;
        }

        @Override
        public void start() throws IOException {
            incidents = new Incidents(BackupFolder.open(made.folder));
        }

        @Override
        public void tick() throws IOException {
            incidents.see(made.moment());
            if (incidents.hasUnnamed() || made.now.isBefore(flushedAt.plusSeconds(5))) {
                incidents.nameMomentsBefore(BackupFolder.open(made.folder), made.now, warning -> {});
            }
        }

        @Override
        public void see(Incidents.Flush flush) {
            incidents.see(flush);
            flushedAt = flush.time();
        }

        @Override
        public List<Incident> listed() {
            return BackupListing.of(made.folder).incidents();
        }
    }

    /** The detector alone, which sees a flush only by its effect. */
    private static final class InMemory implements Observer {
        private final MadeBackup made;
        private final Deque<RecordedMoment> lastDay = new ArrayDeque<>();
        private final List<LossDetector.Loss> losses = new ArrayList<>();
        private Instant reportedUntil = Instant.MIN;
        private LossDetector detector;

        InMemory(MadeBackup made) {
            this.made = made;
        }

        @Override
        public void start() {
            Instant until = reportedUntil;
            detector = new LossDetector(loss -> {
                if (losses.stream().noneMatch(known -> loss.isCoveredBy(known.time()))) {
                    losses.add(loss);
                    reportedUntil = loss.lostMost() ? loss.time() : reportedUntil;
                }
            });
            Instant recent = made.now.minus(Incidents.FULL_REPLAY);
            lastDay.stream()
                    .filter(moment -> moment.time().isAfter(recent)
                            || moment.time().getEpochSecond() % Incidents.REPLAY_STRIDE == 0)
                    .forEach(moment -> detector.replay(moment, until));
        }

        @Override
        public void tick() {
            lastDay.add(made.unwrittenMoment());
            if (lastDay.size() > DAY) {
                lastDay.remove();
            }
            detector.add(lastDay.getLast());
        }

        @Override
        public List<Incident> listed() {
            List<Incident> listed = new ArrayList<>();
            for (LossDetector.Loss loss : losses) {
                if (loss.earliest() != null) {
                    listed.add(entry(loss, loss.earliest(), LossCandidate.EARLIEST));
                }
                listed.add(entry(loss, loss.latest(), loss.isSudden() ? LossCandidate.LAST : LossCandidate.LATEST));
            }
            return listed;
        }

        private static Incident entry(LossDetector.Loss loss, KeyCounts.Sample sample, LossCandidate candidate) {
            return new Incident(
                    loss.time(),
                    loss.what(),
                    loss.time() + "-" + candidate,
                    sample.keys(),
                    false,
                    sample.time(),
                    candidate);
        }
    }

    /** A source whose key count has a daily cycle, noise, and batches that come and expire. */
    private static final class Source {
        private final MadeBackup made;
        private final Observer observer;
        private final SplittableRandom random;
        private final int maxLossSeconds;
        private final double keysPerShard;
        private final double amplitude;
        private final double phase;
        private final double noise;
        /** The share of its keys that each shard has not lost. */
        private final double[] remaining;

        private double batch;

        Source(MadeBackup made, Observer observer, SplittableRandom random, int maxLossSeconds) throws Exception {
            this.observer = observer;
            this.maxLossSeconds = maxLossSeconds;
            this.made = made;
            this.random = random;
            keysPerShard = Math.pow(10, random.nextDouble(3.5, 7));
            amplitude = random.nextDouble(0.28);
            phase = random.nextDouble(2 * Math.PI);
            noise = random.nextDouble(0.001);
            remaining = new double[made.shardCount()];
            Arrays.fill(remaining, 1);
            for (int i = 0; i < remaining.length; i++) {
                made.shard(i).snapshot("first");
            }
            observer.start();
        }

        void idle(int seconds) throws Exception {
            for (int i = 0; i < seconds; i++) {
                changeBatch();
                tick();
            }
        }

        private void changeBatch() {
            if (random.nextInt(600) == 0) {
                batch = batch > 0 ? 0 : random.nextDouble(0.01, 0.05);
            }
        }

        private void tick() throws Exception {
            long second = Duration.between(MadeBackup.START, made.now).toSeconds();
            double level = keysPerShard * (1 + amplitude * Math.sin(phase + 2 * Math.PI * second / DAY)) * (1 + batch);
            for (int i = 0; i < remaining.length; i++) {
                made.shard(i).keys = Math.round(level * remaining[i] * (1 + noise * random.nextDouble(-1, 1)));
            }
            observer.tick();
        }

        private void maybeRestartBackup() throws Exception {
            if (random.nextInt(4) == 0) {
                observer.start();
            }
        }

        /** Loses keys, and gets them back some minutes later. */
        Loss lose(Kind kind) throws Exception {
            // A batch expires shortly before. Within seconds of a deletion, it would rightly count as a part of that.
            batch = 0;
            boolean isDeletion = kind == Kind.QUICK_DELETION || kind == Kind.BATCHED_DELETION;
            for (int i = random.nextInt(isDeletion ? 8 : 1, 60); i > 0; i--) {
                tick();
            }
            maybeRestartBackup();
            Instant start = made.now.plusMillis(random.nextInt(1, 1_000));
            switch (kind) {
                case RESTART -> restart(remaining.length);
                case SHARD_RESTART -> restart(1);
                case FLUSH -> flush(remaining.length, start);
                case SHARD_FLUSH -> flush(observer instanceof InFolder ? 1 : remaining.length, start);
                case QUICK_DELETION -> delete(start, random.nextInt(1, 60), 1);
                case BATCHED_DELETION -> delete(start, random.nextInt(5, 60), random.nextInt(2_000, 5_000));
                case SLOW_LOSS -> delete(start, random.nextInt(600, maxLossSeconds), 1);
            }

            idle(120);
            maybeRestartBackup();
            idle(120);
            Arrays.fill(remaining, 1);
            return new Loss(kind, start, made.now);
        }

        private void restart(int shards) throws Exception {
            made.now = made.now.plusSeconds(random.nextInt(60));
            for (int i = 0; i < shards; i++) {
                remaining[i] = 0;
                made.shard(i).history += "restarted";
                made.shard(i).snapshot("empty");
            }
            tick();
            maybeRestartBackup();
        }

        private void flush(int shards, Instant time) throws Exception {
            for (int i = 0; i < shards; i++) {
                MadeBackup.Shard shard = made.shard(i);
                observer.see(new Incidents.Flush(
                        i, shard.run, new Position(shard.history, shard.offset), "FLUSHALL", 0, time));
                shard.write("FLUSHALL");
                remaining[i] = 0;
            }
        }

        private void delete(Instant start, int seconds, int batchMillis) throws Exception {
            double share = Math.min(1, random.nextDouble(0.7, 1.1));
            int restartAt = random.nextInt(seconds);
            for (int second = 0; second <= seconds; second++) {
                long batches = Duration.between(start, made.now.plusSeconds(1)).toMillis() / batchMillis + 1;
                Arrays.fill(remaining, 1 - share * Math.min(1, batches * batchMillis / (1_000.0 * seconds)));
                changeBatch();
                tick();
                if (second == restartAt) {
                    maybeRestartBackup();
                }
            }
        }
    }
}
