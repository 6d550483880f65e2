package dev.lockstep.sync.internal.shard;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.sync.internal.command.CommandStream;
import dev.lockstep.sync.internal.command.CommandText;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.command.Unit;
import dev.lockstep.sync.internal.key.OwnKeys;
import dev.lockstep.sync.internal.outlet.CopyRecord;
import dev.lockstep.sync.internal.outlet.ShardRecord;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.spool.Generation;
import dev.lockstep.sync.internal.spool.Spool;
import dev.lockstep.sync.internal.spool.SpoolLimits;
import java.io.IOException;
import java.net.URISyntaxException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What an earlier release left in a target and in its spool folder when it was killed is gone on with. */
class StoredByEarlierReleasesTest {

    private static Path stored(String name) throws URISyntaxException {
        return Path.of(Objects.requireNonNull(StoredByEarlierReleasesTest.class.getResource("/stored/471e93b/" + name))
                .toURI());
    }

    private static CopyRecord memory() throws IOException, URISyntaxException {
        return CopyRecord.of(
                new Reply.Many(Files.readAllLines(stored("lanes.txt")).stream()
                        .<Reply>map(line -> new Reply.Bulk(line.getBytes(StandardCharsets.US_ASCII)))
                        .toList()),
                OwnKeys.UNNAMED);
    }

    @Test
    void theFirstFormatIsReadWhole(@TempDir Path folder) throws Exception {
        Path copy = Files.createDirectory(folder.resolve("generation-000001"));
        try (Stream<Path> files = Files.list(stored("generation-000001"))) {
            for (Path file : files.toList()) {
                Files.copy(file, copy.resolve(file.getFileName()));
            }
        }
        CopyRecord memory = memory();
        assertThat(memory.isBegun()).isTrue();
        assertThat(memory.selection()).isEqualTo(Selection.ALL.toString());
        ShardRecord record = memory.lanes().get(0);
        try (Spool spool = Spool.open(folder, SpoolLimits.of(1 << 20))) {
            assertThat(spool.findings()).isEmpty();
            Generation generation = Objects.requireNonNull(spool.current());
            assertThat(generation.id()).isEqualTo(record.snapshot());
            boolean follows = generation.contains(record.history(), record.offset());
            assertThat(ResumeDecision.of(record, new ResumeDecision.Arrived(follows, null, false), true))
                    .isEqualTo(ResumeDecision.FOLLOW);
            CommandStream stream =
                    new CommandStream(generation.stream(), record.offset(), record.database(), CommandStream.MAX_BULK);
            StringBuilder commands = new StringBuilder();
            for (Unit unit = stream.next(0); unit != null; unit = stream.next(0)) {
                for (int i = 0; i < unit.count(); i++) {
                    commands.append(CommandText.text(unit.command(i))).append(';');
                }
            }
            assertThat(commands).containsIgnoringCase("INCR n;");
        }
    }
}
