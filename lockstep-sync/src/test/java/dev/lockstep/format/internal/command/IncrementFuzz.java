package dev.lockstep.format.internal.command;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.format.internal.failure.DivergenceException;
import dev.lockstep.format.internal.failure.KeyDiffersException;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.SlotsMovedException;
import dev.lockstep.format.internal.file.FuzzTarget;
import dev.lockstep.format.internal.file.VerifiedFile;
import dev.lockstep.format.internal.file.VerifiedServerData;
import dev.lockstep.format.internal.rdb.Loss;
import dev.lockstep.format.internal.rdb.ProvisionalTimes;
import dev.lockstep.format.internal.rdb.RdbFormat;
import dev.lockstep.sync.internal.backup.load.FilePlanner;
import dev.lockstep.sync.internal.backup.load.OfflineChecks;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.zip.GZIPOutputStream;

/** Commands are searched for damage, plain and packed. Then each one before the damage is planned for three targets, as a load does. */
final class IncrementFuzz {

    private static final KeySelection SOME = KeySelection.parse("exclude=m* map-prefix=a=b");

    private IncrementFuzz() {}

    static FuzzTarget increments() {
        return new FuzzTarget(IncrementFuzz::seeds, IncrementFuzz::read);
    }

    private static void read(byte[] input, Path folder) throws Exception {
        try (VerifiedServerData data = FuzzTarget.read(folder.resolve("a.aof"), input)) {
            OfflineChecks.refusal(data);
            FilePlanner cluster = planner(new TargetCapabilities(true, 1), 12, KeySelection.ALL);
            FilePlanner older = planner(new TargetCapabilities(false, 16), 9, SOME);
            VerifiedFile file = data.files().get(0);
            UnitSource stream = file.commands();
            long commands = 0;
            for (ReplicationUnit unit = stream.next(0); unit != null; unit = stream.next(0)) {
                for (int i = 0; i < unit.commandCount(); i++) {
                    plan(cluster, unit, i);
                    plan(older, unit, i);
                }
                commands += unit.commandCount();
            }
            assertThat(commands).isEqualTo(data.commandCount());
            if (input[0] == '*') {
                try (VerifiedServerData packed = FuzzTarget.read(folder.resolve("b.aof"), packed(input))) {
                    assertThat(packed.commandCount()).isEqualTo(commands);
                    assertThat(packed.damage() == null).isEqualTo(data.damage() == null);
                }
            }
        }
    }

    private static FilePlanner planner(TargetCapabilities shape, int format, KeySelection selection) {
        return new FilePlanner(
                shape,
                new RdbFormat(format),
                new AllowedLosses(EnumSet.allOf(Loss.class), warning -> {}),
                selection,
                () -> 1,
                ProvisionalTimes.ofKeys(),
                ProvisionalTimes.ofFields());
    }

    private static void plan(FilePlanner planner, ReplicationUnit unit, int index) throws Exception {
        try {
            planner.check(unit, index);
        } catch (OperatorNeededException
                | KeyDiffersException
                | DivergenceException
                | SlotsMovedException
                | IndexOutOfBoundsException
                | IllegalArgumentException
                | ArithmeticException e) {
            // AofCommandReader refuses each of these with the file and the byte
        }
    }

    private static List<byte[]> seeds() throws IOException {
        List<String> files = new ArrayList<>();
        (ClientCommands.ONE_DATABASE + ClientCommands.SEVERAL_DATABASES + ClientCommands.THE_END)
                .lines()
                .forEach(line -> files.add(command(line.replaceFirst("^\\?", ""))));
        files.add(command("RESTORE k 0 \4\1\1f\1v\14\0" + "\0".repeat(8) + " REPLACE"));
        files.add("#TS:1\r\n" + command("SELECT 1") + command("MULTI") + command("INCR a") + "#OFFSET:9\r\n"
                + command("EXEC") + command("PING") + "\n");
        List<byte[]> seeds = new ArrayList<>();
        files.forEach(file -> seeds.add(file.getBytes(StandardCharsets.ISO_8859_1)));
        seeds.add(packed(seeds.get(seeds.size() - 1)));
        return seeds;
    }

    private static String command(String line) {
        String[] words = line.split(" ", -1);
        StringBuilder text = new StringBuilder("*" + words.length + "\r\n");
        for (String word : words) {
            text.append("$" + word.length() + "\r\n" + word + "\r\n");
        }
        return text.toString();
    }

    private static byte[] packed(byte[] plain) throws IOException {
        ByteArrayOutputStream packed = new ByteArrayOutputStream();
        try (GZIPOutputStream out = new GZIPOutputStream(packed)) {
            out.write(plain);
        }
        return packed.toByteArray();
    }
}
