package dev.lockstep.sync.internal.backup.archive;

import dev.lockstep.format.internal.command.ReplicationUnit;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.command.UnitSource;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.file.VerifiedFile;
import dev.lockstep.format.internal.file.VerifiedServerData;
import dev.lockstep.format.internal.rdb.SnapshotBytes;
import dev.lockstep.sync.internal.transfer.spool.StreamStart;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.SlotRange;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/** Writes the folder of a backup with the product's writers, for a source that the test plays. Its clock moves only when told. */
public final class MadeBackup implements AutoCloseable {

    /** For sh: copies the file $1 into the folder $0. */
    public static final String UPLOAD = "to=\"$0/$1\" && mkdir -p \"${to%/*}\" && cp \"$1\" \"$to\"";

    public static final Instant START = Instant.parse("2026-01-05T10:00:00Z");

    public final Path folder;
    public final BackupArchive archive;
    public final MomentLog log;
    public Instant now;
    private final List<Shard> shards = new ArrayList<>();

    /** One primary. */
    public final class Shard {
        private final int number;
        public ShardSlots slots;
        public String replicationId;
        public long offset;
        public long keys;
        public Path run;
        private RunWriter writer;

        Shard(int number, ShardSlots slots) {
            this.number = number;
            this.slots = slots;
            this.replicationId = "history" + number;
        }

        /** Begins a run whose snapshot has one key with this value. */
        public Shard snapshot(String value) throws Exception {
            return snapshot(value, now);
        }

        /** @param taken when the server began it */
        Shard snapshot(String value, Instant taken) throws Exception {
            finish();
            byte[] rdb = ("REDIS0009" + aux("ctime", "" + taken.getEpochSecond()) + aux("repl-id", replicationId)
                            + aux("repl-offset", "" + offset) + "\u00fe\0\0\1k" + (char) value.length() + value
                            + "\u00ff\0\0\0\0\0\0\0\0")
                    .getBytes(StandardCharsets.ISO_8859_1);
            run = archive.newRunPath(number, now);
            writer = RunWriter.create(
                    run,
                    archive.sessionId(),
                    SnapshotBytes.of(rdb, 0, rdb.length),
                    new StreamStart(replicationId, offset, 0),
                    now);
            return this;
        }

        private static String aux(String name, String value) {
            return "\u00fa" + (char) name.length() + name + (char) value.length() + value;
        }

        /** Continues the newest run. */
        public Shard resume() throws IOException {
            run = FileId.listFiles(folder.resolve(BackupRun.SHARD_PREFIX + number), BackupRun.RUN_PREFIX)
                    .lastEntry()
                    .getValue();
            writer = RunWriter.resume(run, archive.sessionId());
            replicationId = writer.endPosition().replicationId();
            offset = writer.endPosition().offset();
            return this;
        }

        public Shard write(String... words) throws IOException {
            RespCommand command = RespCommand.of(words);
            ReplicationUnit unit = new ReplicationUnit(
                    offset, offset + command.totalBytes(), new RespCommand[] {command}, new int[] {0}, 0, false);
            writer.append(unit, index -> command);
            writer.commit(now, false);
            offset = unit.endOffset();
            return this;
        }

        void finish() throws IOException {
            if (writer != null) {
                writer.finish(now);
                writer.close();
                writer = null;
            }
        }
    }

    /** @param keep null for what the folder remembers */
    public MadeBackup(Path folder, Instant now, Duration keep, int shardCount) throws IOException {
        this.archive = BackupArchive.open(
                folder,
                new BackupArchive.Source("redis://made", "made", identity -> true, Set.of()),
                keep,
                now,
                warning -> {});
        this.folder = archive.folder();
        this.log = new MomentLog(archive);
        this.now = now;
        for (int i = 0; i < shardCount; i++) {
            SlotRange range = new SlotRange(i * 16_384 / shardCount, (i + 1) * 16_384 / shardCount - 1);
            shards.add(new Shard(i, new ShardSlots(List.of(range), List.of())));
        }
    }

    public MadeBackup(Path folder, Instant now) throws IOException {
        this(folder, now, null, 1);
    }

    public Shard shard(int number) {
        return shards.get(number);
    }

    public int shardCount() {
        return shards.size();
    }

    /** Takes a moment, a second after the last. */
    public RecordedMoment moment() throws IOException {
        RecordedMoment moment = unwrittenMoment();
        log.add(moment);
        return moment;
    }

    /** As {@link #moment}, but the folder does not get it. */
    public RecordedMoment unwrittenMoment() {
        now = now.plusSeconds(1);
        return new RecordedMoment(
                now,
                shards.stream()
                        .map(one -> new RecordedMoment.ShardState(
                                new Position(one.replicationId, one.offset), one.slots, one.keys))
                        .toList());
    }

    public void closeFiles() throws IOException {
        log.closeCurrentFile();
        for (Shard shard : shards) {
            shard.writer.commit(now, true);
        }
    }

    /** As a running backup does every few seconds. */
    public void tidy(boolean packs, List<String> after) throws IOException, InterruptedException {
        BackupFolder backup = BackupFolder.open(folder);
        Instant horizon = now.minus(archive.retention());
        Retention.updateHeader(archive, backup, horizon, log.firstOpenFileId());
        new ClosedFileUploader(
                        folder, packs, after, Duration.ofMinutes(1), Clock.fixed(now, ZoneOffset.UTC), warning -> {})
                .compressAndUpload(backup, log.firstOpenFileId());
        Retention.deleteExpired(backup, horizon, Set.of());
    }

    /** A program for {@code --after} that copies each file to the same path in that folder. */
    public static List<String> uploadTo(Path copy) throws IOException {
        return List.of("sh", "-c", UPLOAD, Files.createDirectories(copy).toString());
    }

    /** Ends in good order. */
    public void stop(boolean packs, List<String> after) throws IOException, InterruptedException {
        log.closeCurrentFile();
        for (Shard shard : shards) {
            shard.finish();
        }
        tidy(packs, after);
    }

    public void stop() throws IOException, InterruptedException {
        stop(false, List.of());
    }

    /** Without {@link #stop} before it, this is a kill. */
    @Override
    public void close() throws IOException {
        for (Shard shard : shards) {
            if (shard.writer != null) {
                shard.writer.close();
            }
        }
        archive.close();
    }

    /** One night of {@code backup --once} with a new snapshot. Returns the time of its moment. */
    public static Instant night(Path folder, Instant now, Duration keep, String value) throws Exception {
        try (MadeBackup made = new MadeBackup(folder, now, keep, 1)) {
            made.shard(0).replicationId = value;
            made.shard(0).snapshot(value);
            made.moment();
            made.stop();
            return made.now;
        }
    }

    /**
     * What a load would read: the slots, the snapshot and the commands of each shard.
     *
     * @throws OperatorNeededException where a load would refuse
     */
    public static String data(RestorePoint cut) throws IOException, InterruptedException {
        StringBuilder text = new StringBuilder();
        for (RestorePoint.Shard shard : cut.shards()) {
            text.append(SlotRange.text(shard.slots())).append(':');
            try (VerifiedServerData data = new VerifiedServerData(shard.files())) {
                data.verify(bytes -> {});
                if (data.damage() != null) {
                    throw new OperatorNeededException(data.damage().toString());
                }
                for (VerifiedFile file : data.files()) {
                    byte[] snapshot = file.file().readBytes(0, (int) file.snapshotEnd());
                    text.append(new String(snapshot, StandardCharsets.ISO_8859_1).replaceAll("(?s).*\1k.|[^ -~]", ""));
                    UnitSource stream = file.commands();
                    for (ReplicationUnit unit = stream.next(0); unit != null; unit = stream.next(0)) {
                        for (int i = 0; i < unit.commandCount(); i++) {
                            text.append(' ')
                                    .append(unit.command(i).text(unit.command(i).argCount() - 1));
                        }
                    }
                }
            }
            text.append(';');
        }
        return text.toString();
    }

    public static MomentSelector choice(Path folder) {
        return new MomentSelector(BackupFolder.open(folder), false);
    }

    public static List<Path> files(Path folder, String regex) throws IOException {
        try (Stream<Path> all = Files.walk(folder)) {
            return all.filter(Files::isRegularFile)
                    .filter(file -> PrivateFiles.relativeName(folder, file).matches(regex))
                    .sorted()
                    .toList();
        }
    }

    public static Path copy(Path from, Path to) throws IOException {
        for (Path file : files(from, "[^.].*")) {
            Path there = to.resolve(from.relativize(file));
            Files.createDirectories(there.getParent());
            Files.copy(file, there);
        }
        return to;
    }
}
