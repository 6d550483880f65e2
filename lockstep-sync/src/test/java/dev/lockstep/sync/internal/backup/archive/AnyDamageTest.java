package dev.lockstep.sync.internal.backup.archive;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.sync.FileCheck;
import dev.lockstep.sync.LoadListener;
import dev.lockstep.sync.SyncException;
import dev.lockstep.topology.SlotRange;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.function.Function;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Whatever happens to one file of a backup: verify finds it or it does no harm, and no restore brings other data than the moment's. */
@Tag("long")
@DisabledOnOs(value = OS.WINDOWS, disabledReason = "Requires Linux or macOS: uploads with sh")
class AnyDamageTest {
    private static final long SEED = Long.getLong("lockstep.backup.seed", 1);
    private static final int PLACES = Integer.getInteger("lockstep.backup.places", 1);

    @TempDir
    Path temp;

    @ParameterizedTest
    @CsvSource({"false, false", "true, false", "false, true"})
    void isFoundOrHarmless(boolean packs, boolean isUploaded) throws Exception {
        Map<String, Function<MomentSelector, RestorePoint>> choices = new LinkedHashMap<>();
        Path folder = made(packs, isUploaded, choices);
        Map<String, String> whole = restored(folder, choices);
        assertThat(FileCheck.of(folder, LoadListener.NONE).verdict()).isEqualTo(FileCheck.Verdict.SOUND);
        assertThat(whole).containsOnlyKeys(choices.keySet());
        assertThat(Set.copyOf(whole.values())).hasSizeGreaterThan(6);

        Random random = new Random(SEED);
        for (Path file : MadeBackup.files(folder, "[^.].*")) {
            byte[] bytes = Files.readAllBytes(file);
            Map<String, byte[]> harmed = new LinkedHashMap<>();
            harmed.put("missing", null);
            harmed.put("emptied", new byte[0]);
            harmed.put(
                    "without its last line",
                    Arrays.copyOf(
                            bytes,
                            new String(bytes, StandardCharsets.ISO_8859_1).lastIndexOf('\n', bytes.length - 2) + 1));
            for (int i = 0; i < PLACES; i++) {
                int at = random.nextInt(bytes.length);
                int bit = random.nextInt(8);
                byte[] flipped = bytes.clone();
                flipped[at] ^= (byte) (1 << bit);
                harmed.put("with bit " + bit + " of byte " + at + " flipped", flipped);
                harmed.put("cut at " + at, Arrays.copyOf(bytes, at));
            }
            for (Map.Entry<String, byte[]> harm : harmed.entrySet()) {
                Files.deleteIfExists(file);
                if (harm.getValue() != null) {
                    Files.write(file, harm.getValue());
                }
                Map<String, String> seen = restored(folder, choices);
                String what = "seed " + SEED + ": " + folder.relativize(file) + " " + harm.getKey();
                assertThat(whole).as(what).containsAllEntriesOf(seen);
                assertThat(seen.equals(whole) || !isSound(folder))
                        .as("%s is found", what)
                        .isTrue();
            }
            Files.write(file, bytes);
        }
    }

    /** Two shards with two runs each, an exact moment, and a slot that moves. */
    private Path made(boolean packs, boolean isUploaded, Map<String, Function<MomentSelector, RestorePoint>> choices)
            throws Exception {
        List<String> after = isUploaded ? MadeBackup.uploadTo(temp.resolve("copy")) : List.of();
        try (MadeBackup made = new MadeBackup(temp.resolve("backup"), MadeBackup.START, null, 2)) {
            String[] data = {"first", "second"};
            for (int second = 0; second < 8; second++) {
                for (int shard = 0; shard < 2; shard++) {
                    if (second == 0 || second == 3 + shard) {
                        made.shard(shard).snapshot(data[shard]);
                    }
                    made.shard(shard).write("APPEND", "k", "v" + second + shard);
                    data[shard] += " v" + second + shard;
                }
                if (second == 6) {
                    made.shard(1).slots = new ShardSlots(made.shard(1).slots.owned(), List.of(new SlotRange(7, 7)));
                }
                RecordedMoment moment = made.moment();
                choices.put(moment.time().toString(), choice -> choice.at(moment.time(), 0));
                if (second == 2) {
                    MomentLog.addNamed(made.folder, "marked", moment, null);
                } else if (second == 1 || second == 4) {
                    made.closeFiles();
                    made.tidy(packs, after);
                }
            }
            choices.put("marked", choice -> choice.named("marked", 0));
            choices.put("latest", MomentSelector::latest);
            if (isUploaded) { // the machine is lost while the backup runs
                made.closeFiles();
                made.tidy(packs, after);
                return temp.resolve("copy");
            }
            made.stop(packs, after);
            return made.folder;
        }
    }

    /** Leaves out what is refused. */
    private static Map<String, String> restored(
            Path folder, Map<String, Function<MomentSelector, RestorePoint>> choices) throws Exception {
        Map<String, String> data = new LinkedHashMap<>();
        for (Map.Entry<String, Function<MomentSelector, RestorePoint>> choice : choices.entrySet()) {
            try {
                data.put(choice.getKey(), MadeBackup.data(choice.getValue().apply(MadeBackup.choice(folder))));
            } catch (OperatorNeededException e) {
                assertThat(e).hasMessageContaining(folder.toString());
            }
        }
        return data;
    }

    private static boolean isSound(Path folder) throws InterruptedException {
        try {
            return FileCheck.of(folder, LoadListener.NONE).verdict() == FileCheck.Verdict.SOUND;
        } catch (SyncException e) {
            return false;
        }
    }
}
