package dev.lockstep.sync.internal.transfer.spool;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import io.netty.buffer.Unpooled;
import java.io.IOException;
import java.lang.ref.WeakReference;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** What a spool holds, what it finds of that when it is opened again, and which process may use it. */
class SpoolTest {

    private static final String OLD = "a".repeat(40);
    private static final String NEW = "b".repeat(40);
    private static final SpoolLimits LIMITS = new SpoolLimits(100_000, 1000);

    @TempDir
    Path folder;

    private static void append(Generation generation, String text) throws IOException {
        generation.append(Unpooled.copiedBuffer(text, StandardCharsets.US_ASCII), 1_000);
    }

    private static SnapshotFile snapshot(Generation generation) {
        SnapshotFile snapshot = generation.snapshot();
        assertThat(snapshot).isNotNull();
        return snapshot;
    }

    private static Generation copy(Spool spool, String replicationId, String content) throws IOException {
        Generation generation = spool.beginCopy(replicationId, 100);
        snapshot(generation).append(Unpooled.copiedBuffer(content, StandardCharsets.US_ASCII));
        generation.markSnapshotComplete();
        return generation;
    }

    private static String read(SnapshotFile snapshot) throws Exception {
        StringBuilder text = new StringBuilder();
        ByteBuffer some = ByteBuffer.allocate(3);
        while (snapshot.read(text.length(), some) >= 0) {
            text.append(new String(some.array(), 0, some.position(), StandardCharsets.US_ASCII));
            some.clear();
        }
        return text.toString();
    }

    private static String stream(Generation generation) throws Exception {
        ByteBuffer some = ByteBuffer.allocate(1000);
        int count = generation.stream().read(generation.startOffset(), some, 0);
        return new String(some.array(), 0, count, StandardCharsets.US_ASCII);
    }

    private static Generation current(Spool spool) {
        Generation current = spool.current();
        assertThat(current)
                .as("current one; findings %s", spool.recoveryWarnings())
                .isNotNull();
        return current;
    }

    @Test
    void aCopyIsFoundAgainAsItWas() throws Exception {
        try (Spool spool = Spool.open(folder, LIMITS)) {
            assertThat(spool.current()).isNull();
            Generation generation = copy(spool, OLD, "REDIS0011");
            append(generation, "stream");
            assertThat(spool.usedBytes()).isEqualTo(9 + 8 + 6);
        }
        try (Spool spool = Spool.open(folder, LIMITS)) {
            Generation found = current(spool);
            assertThat(spool.recoveryWarnings()).isEmpty();
            assertThat(found.canContinue()).isTrue();
            assertThat(found.origin()).isEqualTo(new StreamStart(OLD, 100, 0));
            assertThat(found.endOffset()).isEqualTo(106);
            assertThat(read(snapshot(found))).isEqualTo("REDIS0011");
            assertThat(stream(found)).isEqualTo("stream");
            assertThat(spool.usedBytes()).isEqualTo(9 + 8 + 6);
            found.releaseSnapshot();
            assertThat(found.snapshot()).isNull();
            assertThat(spool.usedBytes()).isEqualTo(8 + 6);
        }
        try (Spool spool = Spool.open(folder, LIMITS)) {
            assertThat(current(spool).snapshot()).isNull();
            assertThat(current(spool).canContinue()).isTrue();
            assertThat(stream(current(spool))).isEqualTo("stream");
        }
    }

    @Test
    void readableBytesHaveAnArrivalTime() throws Exception {
        try (Spool spool = Spool.open(folder, LIMITS)) {
            Generation generation = copy(spool, OLD, "REDIS0011");
            generation.arrivals().onConnected(100, 100, 1_000);
            append(generation, "x");
            FutureTask<Void> writer = new FutureTask<>(() -> {
                for (int i = 0; i < 5_000; i++) {
                    append(generation, "x");
                }
                return null;
            });
            new Thread(writer).start();

            boolean isAlwaysKnown = true;
            while (!writer.isDone()) {
                isAlwaysKnown &= generation
                        .arrivals()
                        .partAt(generation.endOffset())
                        .arrivalMillis()
                        .isPresent();
            }
            writer.get();

            assertThat(isAlwaysKnown).isTrue();
        }
    }

    @Test
    void aSnapshotIsReadWhileItArrives() throws Exception {
        try (Spool spool = Spool.open(folder, LIMITS)) {
            Generation generation = spool.beginCopy(OLD, 100);
            SnapshotFile arriving = snapshot(generation);
            arriving.append(Unpooled.copiedBuffer("abc", StandardCharsets.US_ASCII));
            ByteBuffer some = ByteBuffer.allocate(10);
            assertThat(arriving.read(1, some)).isEqualTo(2);
            assertThat(arriving.length()).isEqualTo(-1);
            assertThat(generation.canContinue()).isFalse();
            arriving.setExpectedLength(5);
            assertThat(arriving.length()).isEqualTo(5);
            Thread.currentThread().interrupt();
            assertThatThrownBy(() -> arriving.read(0, some)).isInstanceOf(InterruptedException.class);
            arriving.append(Unpooled.copiedBuffer("de", StandardCharsets.US_ASCII));
            generation.markSnapshotComplete();
            assertThat(read(arriving)).isEqualTo("abcde");
            assertThat(generation.canContinue()).isTrue();
            generation.discard("of the test");
            assertThatThrownBy(() -> arriving.read(0, ByteBuffer.allocate(1))).hasMessageContaining("of the test");
        }
    }

    @Test
    void aSnapshotThatDidNotArriveIsGivenUp() throws Exception {
        try (Spool spool = Spool.open(folder, LIMITS)) {
            append(copy(spool, OLD, "whole"), "stream");
        }
        try (Spool spool = Spool.open(folder, LIMITS)) {
            Generation before = current(spool);
            Generation partial = spool.beginCopy(NEW, 500);
            snapshot(partial).append(Unpooled.copiedBuffer("par", StandardCharsets.US_ASCII));
            assertThat(stream(before)).as("what was before is readable").isEqualTo("stream");
            assertThat(read(snapshot(before))).isEqualTo("whole");
        }
        try (Spool spool = Spool.open(folder, LIMITS)) {
            assertThat(current(spool).replicationId()).isEqualTo(OLD);
            assertThat(spool.recoveryWarnings())
                    .singleElement()
                    .asString()
                    .contains("generation-000002")
                    .contains("is incomplete");
            assertThat(spool.usedBytes()).isEqualTo(5 + 8 + 6);
            assertThat(copy(spool, NEW, "new").origin().replicationId()).isEqualTo(NEW);
        }
        try (Spool spool = Spool.open(folder, LIMITS)) {
            assertThat(current(spool).replicationId()).isEqualTo(NEW);
            assertThat(spool.usedBytes()).isEqualTo(3);
        }
    }

    @Test
    void aSuccessorDiscardsOnlyWhatIsOfNoUse() throws Exception {
        try (Spool spool = Spool.open(folder, LIMITS)) {
            Generation partial = spool.beginCopy(OLD, 1);
            Generation whole = copy(spool, OLD, "whole");
            assertThatThrownBy(() -> snapshot(partial).read(0, ByteBuffer.allocate(1)))
                    .hasMessageContaining("was discarded");
            Generation next = copy(spool, NEW, "next");
            assertThat(read(snapshot(whole))).isEqualTo("whole");
            assertThat(spool.current()).isSameAs(next);
            whole.discard("the target has it");
            await().atMost(10, TimeUnit.SECONDS).until(() -> spool.usedBytes() == 4);
            assertThat(folder.resolve("generation-000002")).doesNotExist();
        }
    }

    @Test
    void aDiscardedGenerationIsReleased() throws Exception {
        try (Spool spool = Spool.open(folder, LIMITS)) {
            WeakReference<Generation> first = new WeakReference<>(copy(spool, OLD, "first"));
            current(spool).discard("the target has it");
            copy(spool, NEW, "next");

            await().atMost(30, TimeUnit.SECONDS).until(() -> {
                System.gc();
                return first.get() == null;
            });
        }
    }

    @Test
    void aDiscardedGenerationWritesNoRecord() throws Exception {
        Path its = folder.resolve("generation");
        Spool.Shared noHousekeeping = new Spool.Shared(new SpoolSpace(100_000), 1000, 1000, task -> {});
        Generation generation = Generation.create(its, new StreamStart(OLD, 100, 0), false, noHousekeeping);
        generation.discard("of the test");

        assertThatThrownBy(() -> generation.switchReplicationId(NEW)).isInstanceOf(IOException.class);
        assertThat(SpoolRecord.read(its).replicationId()).isEqualTo(OLD);
    }

    @Test
    void theStreamPassesThroughHistories() throws Exception {
        try (Spool spool = Spool.open(folder, LIMITS)) {
            Generation generation = spool.beginStream(new StreamStart(OLD, 100, 3));
            assertThat(generation.snapshot()).isNull();
            append(generation, "1234567890");
            generation.switchReplicationId(NEW);
            generation.switchReplicationId(NEW);
            append(generation, "12345");
        }
        try (Spool spool = Spool.open(folder, LIMITS)) {
            Generation found = current(spool);
            assertThat(found.origin().database()).isEqualTo(3);
            assertThat(found.replicationId()).isEqualTo(NEW);
            assertThat(found.contains(OLD, 99)).isFalse();
            assertThat(found.contains(OLD, 100)).isTrue();
            assertThat(found.contains(OLD, 110)).isTrue();
            assertThat(found.contains(OLD, 111)).isFalse();
            assertThat(found.contains(NEW, 109)).isFalse();
            assertThat(found.contains(NEW, 110)).isTrue();
            assertThat(found.contains(NEW, 115)).isTrue();
            assertThat(found.contains(NEW, 116)).isFalse();
            assertThat(found.contains("c".repeat(40), 110)).isFalse();
        }
    }

    @Test
    void aDamagedRecordIsNotBelieved() throws Exception {
        try (Spool spool = Spool.open(folder, LIMITS)) {
            spool.beginStream(new StreamStart(OLD, 100, 3));
        }
        Path record = folder.resolve("generation-000001").resolve("record");
        byte[] sound = Files.readAllBytes(record);
        for (int at = 0; at < sound.length; at++) {
            byte[] damaged = sound.clone();
            damaged[at] ^= 1;
            Files.write(record, damaged);
            assertThatThrownBy(() -> SpoolRecord.read(record.getParent()))
                    .as("byte %s", at)
                    .isInstanceOf(IOException.class);
        }
        try (Spool spool = Spool.open(folder, LIMITS)) {
            assertThat(spool.current()).isNull();
            assertThat(spool.recoveryWarnings()).singleElement().asString().contains("corrupt");
        }
    }

    @Test
    void allFilesShareTheLimit() throws Exception {
        try (Spool spool = Spool.open(folder, new SpoolLimits(100, 1000))) {
            Generation generation = spool.beginCopy(OLD, 100);
            assertThatThrownBy(() -> snapshot(generation).setExpectedLength(101))
                    .isInstanceOf(SpoolFullException.class);
            snapshot(generation).append(Unpooled.wrappedBuffer(new byte[60]));
            assertThatThrownBy(() -> snapshot(generation).append(Unpooled.wrappedBuffer(new byte[41])))
                    .isInstanceOf(SpoolFullException.class)
                    .hasMessageContaining("60 of 100 bytes used");
            generation.markSnapshotComplete();
            append(generation, "x".repeat(24));
            assertThat(spool.usedBytes()).isEqualTo(92);
            assertThat(spool.hasRoom()).isFalse();
            assertThatThrownBy(() -> append(generation, "x".repeat(5))).isInstanceOf(SpoolFullException.class);
            generation.releaseSnapshot();
            assertThat(spool.hasRoom()).isTrue();
            append(generation, "x".repeat(5));
            assertThat(generation.endOffset()).isEqualTo(129);
        }
    }

    @Test
    void anInterruptedCloseReleasesTheFolder() throws Exception {
        Spool spool = Spool.open(folder, LIMITS);
        append(copy(spool, OLD, "snapshot"), "stream");

        Thread.currentThread().interrupt();
        spool.close();

        assertThat(Thread.interrupted()).isTrue();
        try (Spool reopened = Spool.open(folder, LIMITS)) {
            assertThat(reopened.current()).extracting(Generation::endOffset).isEqualTo(106L);
        }
    }

    @Test
    void onlyOneMayHaveIt() throws Exception {
        String pid = Long.toString(ProcessHandle.current().pid());
        try (Spool spool = Spool.open(folder, LIMITS)) {
            assertThat(spool.limitBytes()).isEqualTo(100_000);
            assertThatThrownBy(() -> Spool.open(folder, LIMITS))
                    .isInstanceOf(OperatorNeededException.class)
                    .hasMessageContaining("in use by process " + pid);
            Process other = new ProcessBuilder(List.of(
                            Path.of(System.getProperty("java.home"), "bin", "java")
                                    .toString(),
                            "-cp",
                            System.getProperty("java.class.path"),
                            SpoolTest.class.getName(),
                            folder.toString()))
                    .redirectErrorStream(true)
                    .start();
            String said = new String(other.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
            assertThat(other.waitFor()).isEqualTo(3);
            assertThat(said).contains("in use by process " + pid);
        }
        Spool.open(folder, LIMITS).close();
    }

    /** The second process of {@link #onlyOneMayHaveIt}. */
    public static void main(String[] arguments) {
        try (Spool spool = Spool.open(Path.of(arguments[0]), LIMITS)) {
            System.out.println("It got " + spool);
        } catch (OperatorNeededException e) {
            System.out.println(e.getMessage());
            System.exit(3);
        }
    }

    @Test
    void aFolderThatCannotBeUsed() throws Exception {
        Path file = folder.resolve("file");
        Files.writeString(file, "x");
        assertThatThrownBy(() -> Spool.open(file, LIMITS))
                .isInstanceOf(OperatorNeededException.class)
                .hasMessageContaining(file.toString());
    }

    @Test
    @DisabledOnOs(value = OS.WINDOWS, disabledReason = "Requires Linux or macOS: POSIX file modes")
    void onlyItsOwnerCanReadIt() throws IOException {
        Path created = folder.resolve("spool");
        try (Spool spool = Spool.open(created.resolve("shard"), LIMITS)) {
            Generation generation = copy(spool, OLD, "REDIS0011");
            append(generation, "x".repeat(1000));
            append(generation, "in the next segment");
        }
        try (Stream<Path> all = Files.walk(created)) {
            assertThat(all)
                    .hasSizeGreaterThan(2)
                    .allSatisfy(path -> assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(path)))
                            .as("%s", path)
                            .endsWith("------"));
        }
    }

    @Test
    void whatIsAppliedIsFreedByTheSecondRelease() throws IOException {
        try (Spool spool = Spool.open(folder, SpoolLimits.of(8L << 30))) {
            Generation generation = spool.beginStream(new StreamStart(OLD, 0, 0));
            generation.append(Unpooled.wrappedBuffer(new byte[30 << 20]), 1_000);

            generation.release(generation.endOffset());
            assertThat(generation.contains(OLD, 0))
                    .as("a failover of the target may lose its last record")
                    .isTrue();
            generation.release(generation.endOffset());
            assertThat(spool.usedBytes()).isLessThan(9 << 20);
        }
    }

    @Test
    void aFailedWriteFreesAllThatIsApplied() throws IOException {
        try (Spool spool = Spool.open(folder, LIMITS)) {
            Generation generation = spool.beginStream(new StreamStart(OLD, 0, 0));
            append(generation, "x".repeat(60_000));
            generation.release(60_000);

            assertThatThrownBy(() -> append(generation, "y".repeat(60_000))).isInstanceOf(SpoolFullException.class);
            assertThat(spool.usedBytes()).isZero();
        }
    }

    @Test
    void aBusySourceKeepsTheWholeMargin() throws IOException {
        try (Spool spool = Spool.open(folder, SpoolLimits.of(8L << 30))) {
            Generation generation = spool.beginStream(new StreamStart(OLD, 0, 0));
            for (int i = 0; i < 80; i++) {
                generation.append(Unpooled.wrappedBuffer(new byte[1 << 20]), 1_000);
                generation.release(generation.endOffset());
            }
            assertThat(spool.usedBytes()).isBetween(64L << 20, 69L << 20);
        }
    }
}
