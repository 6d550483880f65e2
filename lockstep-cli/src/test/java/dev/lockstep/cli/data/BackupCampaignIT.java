package dev.lockstep.cli.data;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.cli.Child;
import dev.lockstep.cli.Run;
import dev.lockstep.drill.internal.faults.SlotOwners;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.sync.BackupListing;
import dev.lockstep.sync.BackupState;
import dev.lockstep.sync.SyncException;
import dev.lockstep.topology.internal.KeySlot;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collections;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.io.TempDir;

/**
 * A backup of a cluster under full load, with a failover, a killed backup, moved slots and an open slot in a drawn order. Then the
 * cluster is flushed and restored while the backup runs. Its moments are restored, and compared with a {@link WriteHistory}.
 */
@Tag("long")
@EnabledIfSystemProperty(named = "lockstep.backup.seed", matches = "\\d+")
class BackupCampaignIT {
    private static final Duration BOUND = Duration.ofSeconds(90);
    private static final Duration LOAD = Duration.ofSeconds(20);
    private static final int NEAR_MILLIS = 100;
    private static final int DRAWN_SECONDS = 10;
    private static final String SLOW = "?connectTimeout=5000ms";

    /** Add new kinds at the end: a kept seed names in {@code -Dlockstep.fault-kinds} how many there were. */
    private enum Fault {
        FAILOVER,
        KILLED_BACKUP,
        MOVED_SLOTS,
        EXACT_MOMENT,
        OPEN_SLOT
    }

    private final long seed = Long.getLong("lockstep.backup.seed", 0);
    private final Random random = new Random(new SplittableRandom(seed).nextLong());

    @TempDir
    private Path temp;

    private LocalDeployment source;
    private Child backup;
    private long killedAt;
    /** The shard of each list before and after the move of slots. */
    private final List<int[]> shardOfList = new ArrayList<>();

    private long movingAt;
    private long movedAt;
    private OptionalInt openSlot = OptionalInt.empty();

    private Path folder() {
        return temp.resolve("backup");
    }

    private Child startBackup() throws IOException {
        return Child.start(temp, Map.of(), "backup", "--from", source.uri() + SLOW, "--dir", folder().toString());
    }

    private void awaitMomentAfter(Instant time) {
        await().atMost(BOUND)
                .ignoreException(SyncException.class)
                .until(() ->
                        BackupState.of(folder()).latest().filter(time::isBefore).isPresent());
    }

    @AfterEach
    void stop() {
        Optional.ofNullable(backup).ifPresent(Child::close);
        Optional.ofNullable(source).ifPresent(LocalDeployment::close);
    }

    @Test
    void restoredMomentsAreStatesThatTheClusterHad() throws Exception {
        source = LocalRedis.cluster()
                .shards(3)
                .replicas(1)
                .config("repl-backlog-size", "64mb")
                .start();
        backup = startBackup();
        awaitMomentAfter(Instant.now());
        List<Fault> faults = new ArrayList<>(
                List.of(Fault.values()).subList(0, Integer.getInteger("lockstep.fault-kinds", Fault.values().length)));
        Collections.shuffle(faults, random);
        noteShards();
        try (WriteHistory history = new WriteHistory(source.uri() + SLOW)) {
            Instant began = Instant.now();
            for (Fault fault : faults) {
                Thread.sleep(LOAD.toMillis() / (faults.size() + 1));
                cause(fault);
                awaitMomentAfter(Instant.now());
            }
            Thread.sleep(LOAD.toMillis() / (faults.size() + 1));
            int writes = history.stop();
            Instant ended = Instant.now();
            awaitMomentAfter(ended.plusMillis(NEAR_MILLIS));
            BitSet atTheEnd = WriteHistory.read(source);
            flushAndRestore(atTheEnd);
            backup.end("TERM");
            String figures = check(history, atTheEnd, began, ended);
            System.out.printf(
                    Locale.ROOT,
                    "seed %d: %s; %d writes in %d s, %d a second; %s%n",
                    seed,
                    faults,
                    writes,
                    Duration.between(began, ended).toSeconds(),
                    writes * 1000L / Duration.between(began, ended).toMillis(),
                    figures);
        }
    }

    private void cause(Fault fault) throws Exception {
        int slot = random.nextInt(KeySlot.COUNT - 200);
        LocalServer primary = source.primary(slot);
        switch (fault) {
            case FAILOVER -> {
                LocalServer replica = source.replicas(primary).get(0);
                primary.kill();
                killedAt = System.currentTimeMillis();
                await().atMost(BOUND).ignoreExceptions().until(() -> source.primary(slot) == replica);
                primary.restart();
                openSlot.ifPresent(this::reopen);
            }
            case KILLED_BACKUP -> {
                backup.end("KILL");
                backup = startBackup();
            }
            case MOVED_SLOTS -> {
                LocalServer other = anotherPrimary(primary);
                int[] owners = SlotOwners.ownerPorts(source.primary(0));
                List<Integer> slots = IntStream.range(slot, slot + 200)
                        .filter(each -> owners[each] == primary.port())
                        .boxed()
                        .toList();
                movingAt = System.currentTimeMillis();
                assertThat(source.moveSlots(primary, other, slots).run()).isTrue();
                movedAt = System.currentTimeMillis();
                noteShards();
            }
            case OPEN_SLOT -> open(slot);
            case EXACT_MOMENT -> {
                Run run = Run.of(
                        "backup", "--from", source.uri() + SLOW, "--dir", folder().toString(), "--moment", "marked");
                assertThat(run.code()).as(run.err()).isZero();
            }
        }
    }

    private void open(int slot) {
        LocalServer owner = source.primary(slot);
        anotherPrimary(owner)
                .command(
                        "CLUSTER", "SETSLOT", "" + slot, "IMPORTING", String.valueOf(owner.command("CLUSTER", "MYID")));
        openSlot = OptionalInt.of(slot);
    }

    private void close(int slot) {
        source.primaries().forEach(one -> one.command("CLUSTER", "SETSLOT", "" + slot, "STABLE"));
    }

    /** A node ignores the new owner of a slot that it imports, and says CLUSTERDOWN until someone closes the slot. */
    private void reopen(int slot) {
        await().atMost(BOUND).ignoreExceptions().until(() -> {
            close(slot);
            int owner = source.primary(slot).port();
            return source.primaries().stream().allMatch(one -> SlotOwners.ownerPorts(one)[slot] == owner);
        });
        open(slot);
    }

    private LocalServer anotherPrimary(LocalServer primary) {
        return source.primaries().stream()
                .filter(one -> one != primary)
                .findFirst()
                .orElseThrow();
    }

    /** The night itself. The latest moment then has the writes of that restore. */
    private void flushAndRestore(BitSet before) {
        openSlot.ifPresent(this::close);
        source.flushAll();
        await().atMost(BOUND)
                .until(() -> BackupListing.of(folder()).incidents().stream().anyMatch(BackupListing.Incident::pinned));
        String name = BackupListing.of(folder()).incidents().stream()
                .filter(BackupListing.Incident::pinned)
                .findFirst()
                .orElseThrow()
                .moment();
        Run run = restore(source, "--until", name);
        assertThat(run.code()).as(run.err()).isZero();
        assertThat(WriteHistory.read(source).equals(before))
                .as("whether the source has its data back")
                .isTrue();
        awaitMomentAfter(Instant.now().plusMillis(NEAR_MILLIS));
    }

    private void noteShards() {
        int[] owners = SlotOwners.ownerPorts(source.primary(0));
        shardOfList.add(IntStream.range(0, WriteHistory.LISTS)
                .map(list -> owners[KeySlot.of(WriteHistory.key(list).getBytes(StandardCharsets.UTF_8))])
                .toArray());
    }

    private String check(WriteHistory history, BitSet atTheEnd, Instant began, Instant ended) {
        BitSet lost = history.lostBy(atTheEnd);
        assertThat(lost.stream())
                .as("only the failover loses writes")
                .allMatch(number -> history.sentAt(number) <= killedAt);
        Run verified = Run.of("verify", folder().toString());
        assertThat(verified.out()).as(verified.err()).matches("(?s)(SOUND|GAPS).*");
        try (LocalDeployment one =
                        LocalRedis.standalone().config("appendonly", "no").start();
                LocalDeployment two = LocalRedis.cluster()
                        .shards(2)
                        .replicas(0)
                        .config("appendonly", "no")
                        .start()) {
            for (LocalDeployment target : List.of(one, two)) {
                assertThat(restore(target, "--until", "latest").code()).isZero();
                assertThat(WriteHistory.read(target).equals(atTheEnd))
                        .as("whether the end is equal")
                        .isTrue();

                assertThat(restore(target, "--until", "marked").out())
                        .contains("Restore point: 'marked'", "consistent across all shards");
                WriteHistory.Span span = history.span(WriteHistory.read(target), list -> true, lost);
                assertThat(span.from()).as("the exact moment").isPositive().isLessThanOrEqualTo(span.to());
            }
            return lost.cardinality() + " lost by the failover; "
                    + checkSeconds(history, lost, began, ended, List.of(one, two));
        }
    }

    private String checkSeconds(
            WriteHistory history, BitSet lost, Instant began, Instant ended, List<LocalDeployment> targets) {
        List<Long> seconds = new ArrayList<>(LongStream.range(began.getEpochSecond() + 1, ended.getEpochSecond())
                .boxed()
                .toList());
        Collections.shuffle(seconds, random);
        seconds.sort(Comparator.comparing(second -> !isInMove(second * 1000))); // those are the hardest
        int restored = 0;
        int inGaps = 0;
        int late = 0;
        long furthest = 0;
        for (Iterator<Long> each = seconds.iterator(); each.hasNext() && restored < DRAWN_SECONDS; ) {
            long second = each.next();
            LocalDeployment target = targets.get(restored % targets.size());
            Run run = restore(target, "--until", Long.toString(second));
            if (run.code() != 0) {
                assertThat(run.err())
                        .containsAnyOf("in a gap", "recording was delayed")
                        .contains("the nearest earlier one", "the nearest later one");
                if (run.err().contains("in a gap")) {
                    inGaps++;
                } else {
                    late++;
                }
                continue;
            }
            assertThat(run.out()).containsAnyOf("to within a few milliseconds", "consistent across all shards");
            BitSet numbers = WriteHistory.read(target);
            int[] shards = shardsAt(second * 1000);
            for (int shard : IntStream.of(shards).distinct().toArray()) {
                WriteHistory.Span span = history.span(numbers, list -> shards[list] == shard, lost);
                long away = Math.max(span.from() - second * 1000, second * 1000 - span.to());
                assertThat(span.from()).as("shard %d at %d", shard, second).isLessThanOrEqualTo(span.to());
                assertThat(away)
                        .as("shard %d at %d: %s", shard, second, run.out())
                        .isLessThanOrEqualTo(NEAR_MILLIS);
                furthest = Math.max(furthest, away);
            }
            restored++;
        }
        assertThat(restored).isEqualTo(DRAWN_SECONDS);
        return inGaps + " drawn seconds in gaps, " + late + " with a late moment; the others at most " + furthest
                + " ms away";
    }

    private boolean isInMove(long millis) {
        return millis >= movingAt && millis < movedAt + NEAR_MILLIS;
    }

    /** A list that may be on either of two shards counts as a shard of its own. */
    private int[] shardsAt(long millis) {
        int[] before = shardOfList.get(0);
        int[] after = shardOfList.get(shardOfList.size() - 1);
        if (isInMove(millis)) {
            return IntStream.range(0, before.length)
                    .map(list -> before[list] == after[list] ? before[list] : -1 - list)
                    .toArray();
        }
        return millis < movedAt ? before : after;
    }

    private Run restore(LocalDeployment target, String... more) {
        return Run.of(Stream.concat(
                        Stream.of("restore", folder().toString(), "--to", target.uri() + SLOW, "--existing", "wipe"),
                        Stream.of(more))
                .toArray(String[]::new));
    }
}
