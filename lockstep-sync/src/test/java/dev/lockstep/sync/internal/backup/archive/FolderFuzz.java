package dev.lockstep.sync.internal.backup.archive;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.format.internal.file.FuzzTarget;
import dev.lockstep.sync.LossCandidate;
import dev.lockstep.sync.internal.transfer.spool.Spool;
import dev.lockstep.topology.SlotRange;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Collectors;

/** One file of a small backup is replaced. The folder is then listed, checked, salvaged and cut at its moments. */
final class FolderFuzz {
    private static final String SMALL_FILES =
            "lockstep-backup|moments/.*|exact/.*|.*/index-.*|.*/run|.*/run-1/.*manifest";

    private FolderFuzz() {}

    /** With them the head and the indexes, and those of format 1. */
    static FuzzTarget moments() {
        return target(SMALL_FILES);
    }

    static FuzzTarget openIncrements() {
        return target(".*incr.aof");
    }

    /** An input's first byte chooses the file. */
    private static FuzzTarget target(String names) {
        return new FuzzTarget(() -> seeds(names), (input, folder) -> read(input, folder, names));
    }

    private static List<byte[]> seeds(String names) throws Exception {
        Path folder = Files.createTempDirectory("lockstep-fuzz");
        try {
            List<byte[]> seeds = new ArrayList<>();
            for (Path file : made(folder, names)) {
                String text = Files.readString(file, StandardCharsets.ISO_8859_1);
                String withoutChecksum = text.replaceAll("(?m)^crc32c .*\n| \\p{XDigit}{8}(?=\n)", "");
                seeds.add(((char) seeds.size() + withoutChecksum).getBytes(StandardCharsets.ISO_8859_1));
            }
            return seeds;
        } finally {
            Spool.remove(folder);
        }
    }

    /** Two backups, one of each format, unless they are there already. */
    private static List<Path> made(Path folder, String names) throws Exception {
        if (Files.notExists(folder.resolve("new"))) {
            try (MadeBackup made = new MadeBackup(folder.resolve("new"), MadeBackup.START, null, 2)) {
                made.shard(0).snapshot("a").write("SET", "key", "1");
                made.shard(1).snapshot("b");
                MomentLog.addNamed(
                        made.folder,
                        "marked",
                        made.moment(),
                        new RecordedIncident(made.now, "Lost", true, LossCandidate.LAST));
                made.closeFiles();
                made.shard(0).write("SET", "key", "2").write("DEL", "key");
                made.moment();
                made.shard(1).slots = new ShardSlots(made.shard(1).slots.owned(), List.of(new SlotRange(7, 7)));
                made.moment();
                made.tidy(false, List.of());
            }
            Path old = MadeBackup.copy(
                    Path.of(FolderFuzz.class.getResource("/backup-format-1").toURI()), folder.resolve("old"));
            Path manifest = RunFile.manifestPath(old.resolve("shard-0/run-1"));
            Files.writeString(manifest, Files.readString(manifest).replaceFirst(" endoffset 258.*", ""));
        }
        return MadeBackup.files(folder, "(new|old)/(" + names + ")");
    }

    private static void read(byte[] input, Path folder, String names) throws Exception {
        if (input.length == 0) {
            return;
        }
        List<Path> files = made(folder, names);
        Path file = files.get((input[0] & 0xff) % files.size());
        byte[] sound = Files.readAllBytes(file);
        Path backup = folder.resolve(folder.relativize(file).getName(0));
        try {
            Files.write(
                    file,
                    signed(
                            Arrays.copyOfRange(input, 1, input.length),
                            backup.relativize(file).toString(),
                            backup.endsWith("new")));
            use(backup);
        } finally {
            Files.write(file, sound);
        }
    }

    /** A fuzzer does not guess checksums, and would get no further than those. */
    private static byte[] signed(byte[] bytes, String file, boolean hasSums) {
        if (!hasSums || file.endsWith(".aof")) {
            return bytes;
        }
        List<String> lines = new String(bytes, StandardCharsets.UTF_8).lines().toList();
        String text = String.join("\n", lines) + "\n";
        return (file.matches("(moments|exact)/.*")
                        ? lines.stream()
                                .map(line -> ChecksummedText.withChecksum(line) + "\n")
                                .collect(Collectors.joining())
                        : text + "crc32c " + ChecksummedText.checksum(text) + "\n")
                .getBytes(StandardCharsets.UTF_8);
    }

    private static void use(Path folder) throws IOException {
        BackupFolder backup = BackupFolder.open(folder);
        backup.gaps();
        backup.checkAndListFiles((file, damage) -> assertThat(damage).contains(folder.toString()), warning -> {});
        assertThat(backup.damage()).allMatch(damage -> damage.contains(folder.toString()));
        MomentSelector choice = new MomentSelector(backup, true);
        choice.latest();
        for (BackupFolder.Period period : backup.periods()) {
            choice.at(period.first().time(), 1);
        }
        for (BackupFolder.NamedMoment named : backup.namedMoments()) {
            choice.named(named.name(), 1);
        }
    }
}
