package dev.lockstep.sync.internal.backup.recorder;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.sync.BackupListing;
import dev.lockstep.sync.BackupListing.Incident;
import dev.lockstep.sync.LossCandidate;
import dev.lockstep.sync.internal.backup.archive.BackupFolder;
import dev.lockstep.sync.internal.backup.archive.MadeBackup;
import dev.lockstep.sync.internal.backup.archive.RecordedMoment;
import dev.lockstep.topology.Position;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Comparator;
import java.util.Deque;
import java.util.EnumSet;
import java.util.List;
import java.util.SplittableRandom;
import java.util.function.Function;
import java.util.stream.Collectors;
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
        STAGED_DELETION,
        SCAN,
        SLOW_LOSS
    }

    /** @param isDistinct whether the counts show its start: it has an even rate, little noise, and no batch within seconds */
    private record Loss(Kind kind, Instant start, Instant end, int seconds, boolean isDistinct) {}

    private record Candidate(Instant reportedAt, LossCandidate kind, Instant time) {}

    static IntStream seeds() {
        IntStream regressions = IntStream.of(382, 547, 794);
        return IntStream.concat(
                IntStream.rangeClosed(1, Integer.getInteger("lockstep.loss-seeds", 2 * Kind.values().length)),
                regressions);
    }

    @ParameterizedTest(name = "seed {0}")
    @MethodSource("seeds")
    void theNamedMomentsPrecedeEachLoss(int seed, @TempDir Path folder) throws Exception {
        play(seed, folder, InMemory::new, 2 * DAY);
    }

    /** Minutes instead of days, because writing the moments is slow. */
    @ParameterizedTest(name = "seed {0}")
    @ValueSource(ints = {1, 2, 3, 6, 7, 9})
    void theListingOfAFolderHasThem(int seed, @TempDir Path folder) throws Exception {
        play(seed, folder, InFolder::new, HOUR / 4);
        assertThat(BackupListing.of(folder).incidents())
                .extracting(Incident::moment)
                .doesNotHaveDuplicates();
    }

    private static void play(int seed, Path folder, Function<MadeBackup, Observer> observers, int maxSeconds)
            throws Exception {
        List<Candidate> listed;
        boolean halvesDaily;
        SplittableRandom random = new SplittableRandom(seed);
        Kind[] kinds = Kind.values();
        List<Loss> losses = new ArrayList<>();
        try (MadeBackup made = new MadeBackup(folder, MadeBackup.START, null, random.nextBoolean() ? 1 : 3)) {
            Observer observer = observers.apply(made);
            Source source = new Source(made, observer, random, 600 + maxSeconds / 8);
            halvesDaily = source.amplitude > 0.28;
            source.idle(random.nextInt(HOUR / 6, maxSeconds));
            losses.add(source.lose(kinds[seed % kinds.length]));
            source.idle(HOUR / 6 + random.nextInt(maxSeconds / 4));
            losses.add(source.lose(kinds[random.nextInt(kinds.length)]));
            listed = observer.listed();
        }

        assertThat(listed)
                .as("no false alarm beside %s", losses)
                .filteredOn(one -> losses.stream().noneMatch(loss -> isDuring(one, loss)))
                .allMatch(one -> halvesDaily && one.kind != LossCandidate.LAST);
        for (Loss loss : losses) {
            Collection<List<Candidate>> reports = listed.stream()
                    .filter(one -> isDuring(one, loss))
                    .sorted(Comparator.comparing(Candidate::time))
                    .collect(Collectors.groupingBy(Candidate::reportedAt))
                    .values();
            // The daily decline may reach half of the peak during a loss, and has its own report.
            assertThat(reports).as("%s", loss).anySatisfy(named -> check(loss, named));
            if (loss.isDistinct
                    && loss.seconds < 60
                    && !halvesDaily
                    && !EnumSet.of(Kind.SHARD_RESTART, Kind.SHARD_FLUSH).contains(loss.kind)) {
                assertThat(reports).as("%s", loss).hasSize(1);
            }
        }
    }

    private static boolean isDuring(Candidate candidate, Loss loss) {
        return !candidate.reportedAt.isBefore(loss.start) && !candidate.reportedAt.isAfter(loss.end);
    }

    private static void check(Loss loss, List<Candidate> named) {
        if (loss.isDistinct && loss.seconds < 60) {
            assertThat(named)
                    .filteredOn(one -> one.kind == LossCandidate.LAST)
                    .isNotEmpty()
                    .allSatisfy(one -> assertThat(one.time).isBetween(loss.start.minusSeconds(2), loss.start));
            return;
        }
        Instant earliest = named.get(0).time;
        Candidate latest = named.get(named.size() - 1);
        // A batch that expires in the second before a deletion looks like its first second.
        assertThat(loss.start).isBetween(earliest, latest.time.plusSeconds(latest.kind == LossCandidate.LAST ? 3 : 1));
        if (loss.kind != Kind.SLOW_LOSS) {
            // A batch that expired in the minutes before may have been a first stage.
            assertThat(Duration.between(earliest, latest.time)).isLessThan(Duration.ofMinutes(30));
            assertThat(latest.time).isBefore(loss.start.plusSeconds(15 + loss.seconds / (loss.isDistinct ? 10 : 1)));
        }
    }

    /** The part of a backup that is under test. */
    private interface Observer {
        /** As after a kill: the new process knows only what was stored. */
        void start() throws IOException;

        void tick() throws IOException;

        default void see(IncidentTracker.Flush flush) {}

        List<Candidate> listed();
    }

    private static final class InFolder implements Observer {
        private final MadeBackup made;
        private IncidentTracker incidents;
        private Instant flushedAt = Instant.EPOCH;

        InFolder(MadeBackup made) {
            this.made = made;
        }

        @Override
        public void start() throws IOException {
            incidents = new IncidentTracker(BackupFolder.open(made.folder));
        }

        @Override
        public void tick() throws IOException {
            incidents.onMoment(made.moment());
            if (incidents.hasUnnamedLoss() || made.now.isBefore(flushedAt.plusSeconds(5))) {
                incidents.recordDueIncidents(BackupFolder.open(made.folder), made.now, warning -> {});
            }
        }

        @Override
        public void see(IncidentTracker.Flush flush) {
            incidents.onFlush(flush);
            flushedAt = flush.time();
        }

        @Override
        public List<Candidate> listed() {
            return BackupListing.of(made.folder).incidents().stream()
                    .map(one -> new Candidate(one.time(), one.candidate(), one.momentTime()))
                    .toList();
        }
    }

    /** The detector alone, which sees a flush only by its effect. */
    private static final class InMemory implements Observer {
        private final MadeBackup made;
        private final Deque<RecordedMoment> lastDay = new ArrayDeque<>();
        private final List<KeyCountDropDetector.Loss> losses = new ArrayList<>();
        private Instant reportedUntil = Instant.MIN;
        private KeyCountDropDetector detector;

        InMemory(MadeBackup made) {
            this.made = made;
        }

        @Override
        public void start() {
            Instant until = reportedUntil;
            detector = new KeyCountDropDetector(loss -> {
                if (losses.stream().noneMatch(known -> loss.isCoveredBy(known.time()))) {
                    losses.add(loss);
                    reportedUntil = loss.lostMostKeys() ? loss.time() : reportedUntil;
                }
            });
            Instant recent = made.now.minus(IncidentTracker.FULL_REPLAY_WINDOW);
            lastDay.stream()
                    .filter(moment -> moment.time().isAfter(recent)
                            || moment.time().getEpochSecond() % IncidentTracker.REPLAY_STRIDE == 0)
                    .forEach(moment -> detector.replay(moment, until));
        }

        @Override
        public void tick() {
            lastDay.add(made.unwrittenMoment());
            while (lastDay.getFirst().time().isBefore(made.now.minus(KeyCountDropDetector.WINDOW))) {
                lastDay.remove();
            }
            detector.add(lastDay.getLast());
        }

        @Override
        public List<Candidate> listed() {
            List<Candidate> listed = new ArrayList<>();
            for (KeyCountDropDetector.Loss loss : losses) {
                loss.candidates()
                        .forEach((kind, sample) -> listed.add(new Candidate(loss.time(), kind, sample.time())));
            }
            return listed;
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
            amplitude = random.nextDouble(0.45);
            phase = random.nextDouble(2 * Math.PI);
            noise = random.nextDouble(random.nextBoolean() ? 0.001 : 0.01);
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
                // Long before a loss, the moments that a new process would replay are enough.
                if (seconds - i <= IncidentTracker.FULL_REPLAY_WINDOW.toSeconds()
                        || (made.now.getEpochSecond() + 1) % IncidentTracker.REPLAY_STRIDE == 0) {
                    tick();
                } else {
                    made.now = made.now.plusSeconds(1);
                }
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
            batch = random.nextBoolean() ? batch : random.nextDouble(0.01, 0.05);
            idle(60);
            int secondsSinceExpiry = random.nextInt(1, random.nextBoolean() ? 8 : 60);
            batch = 0;
            for (int i = 0; i < secondsSinceExpiry; i++) {
                tick();
            }
            maybeRestartBackup();
            Instant start = made.now.plusMillis(random.nextInt(1, 1_000));
            int seconds = switch (kind) {
                case QUICK_DELETION -> random.nextInt(1, 60);
                case BATCHED_DELETION -> random.nextInt(5, 60);
                case STAGED_DELETION -> random.nextInt(7, 280);
                case SCAN -> random.nextInt(60, 600);
                case SLOW_LOSS -> random.nextInt(600, maxLossSeconds);
                default -> 0;
            };
            double unevenness = random.nextBoolean() ? 0 : random.nextDouble(-0.7, 0.7);
            switch (kind) {
                case RESTART -> restart(remaining.length);
                case SHARD_RESTART -> restart(1);
                case FLUSH -> flush(remaining.length, start);
                case SHARD_FLUSH -> flush(observer instanceof InFolder ? 1 : remaining.length, start);
                case QUICK_DELETION, SCAN, SLOW_LOSS -> delete(start, seconds, 1, unevenness);
                case BATCHED_DELETION -> delete(start, seconds, random.nextInt(2_000, 5_000), unevenness);
                case STAGED_DELETION -> {
                    Arrays.fill(remaining, 1 - 8 * noise - random.nextDouble(0.01, 0.2));
                    idle(seconds);
                    Arrays.fill(remaining, 0);
                }
            }
            boolean isQuiet = secondsSinceExpiry >= 8 && noise <= 0.001;
            boolean isDistinct = switch (kind) {
                case RESTART, SHARD_RESTART -> true;
                case FLUSH, SHARD_FLUSH -> isQuiet || observer instanceof InFolder;
                case STAGED_DELETION -> false;
                default -> isQuiet && unevenness == 0;
            };

            idle(120);
            maybeRestartBackup();
            idle(120);
            Arrays.fill(remaining, 1);
            return new Loss(kind, start, made.now, seconds, isDistinct);
        }

        private void restart(int shards) throws Exception {
            made.now = made.now.plusSeconds(random.nextInt(60));
            for (int i = 0; i < shards; i++) {
                remaining[i] = 0;
                made.shard(i).replicationId += "restarted";
                made.shard(i).snapshot("empty");
            }
            tick();
            maybeRestartBackup();
        }

        private void flush(int shards, Instant time) throws Exception {
            for (int i = 0; i < shards; i++) {
                MadeBackup.Shard shard = made.shard(i);
                observer.see(new IncidentTracker.Flush(
                        i, shard.run, new Position(shard.replicationId, shard.offset), "FLUSHALL", 0, time, time));
                shard.write("FLUSHALL");
                remaining[i] = 0;
            }
        }

        /** @param unevenness the share by which the rate swings around its mean */
        private void delete(Instant start, int seconds, int batchMillis, double unevenness) throws Exception {
            double radians = Math.PI * random.nextInt(1, 8);
            double share = Math.min(1, random.nextDouble(0.7, 1.1));
            int restartAt = random.nextInt(seconds);
            for (int second = 0; second <= seconds; second++) {
                long batches = Duration.between(start, made.now.plusSeconds(1)).toMillis() / batchMillis + 1;
                double progress = Math.min(1, batches * batchMillis / (1_000.0 * seconds));
                Arrays.fill(remaining, 1 - share * (progress + unevenness * Math.sin(radians * progress) / radians));
                changeBatch();
                tick();
                if (second == restartAt) {
                    maybeRestartBackup();
                }
            }
        }
    }
}
