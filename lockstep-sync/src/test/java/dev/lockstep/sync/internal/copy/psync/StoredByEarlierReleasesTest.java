package dev.lockstep.sync.internal.copy.psync;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.format.internal.command.CommandStream;
import dev.lockstep.format.internal.command.CommandText;
import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.command.ReplicationUnit;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.format.internal.key.SlotImport;
import dev.lockstep.sync.internal.transfer.server.DeploymentIdentity;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.spool.Generation;
import dev.lockstep.sync.internal.transfer.spool.Spool;
import dev.lockstep.sync.internal.transfer.spool.SpoolLimits;
import dev.lockstep.sync.internal.transfer.state.CopyRecord;
import dev.lockstep.sync.internal.transfer.state.CopyRegistry;
import dev.lockstep.sync.internal.transfer.state.ShardRecord;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.SlotRange;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What an earlier release left in a target and in its spool folder when it was killed is gone on with. */
class StoredByEarlierReleasesTest {

    private static final Path STORED = Path.of("src/test/resources/stored");

    /** The file has the fields and values of a hash, one on each line. */
    private static Reply hash(String file) throws IOException {
        return new Reply.Many(Files.readAllLines(STORED.resolve(file)).stream()
                .<Reply>map(line -> new Reply.Bulk(line.getBytes(StandardCharsets.US_ASCII)))
                .toList());
    }

    @Test
    void theFirstFormatIsReadWhole(@TempDir Path folder) throws Exception {
        CopyRecord stored = CopyRecord.parse(hash("471e93b/lanes.txt"), MetadataKeys.UNNAMED);
        assertThat(stored.selection()).isEqualTo(KeySelection.ALL.toString());
        assertFollowsItsSpool(stored, "471e93b", folder);
    }

    @Test
    void theSecondFormatIsReadWhole(@TempDir Path folder) throws Exception {
        MetadataKeys own = MetadataKeys.named("shop");
        CopyRecord stored = CopyRecord.parse(hash("df8f11e3/lanes.txt"), own);
        assertThat(stored.source())
                .isEqualTo(new DeploymentIdentity(Deployment.Mode.STANDALONE, "", Set.of("127.0.0.1:48243")));
        KeySelection selection = KeySelection.parse(Objects.requireNonNull(stored.selection()));
        assertThat(selection.databases()).containsExactlyInAnyOrder(0, 1);
        assertThat(selection.databaseAtTarget(1)).isEqualTo(2);
        assertThat(selection.nameAtTarget(new byte[] {'n'})).asString().isEqualTo("shop:n");
        assertThat(selection).as("a copy resumes only with the same text").hasToString(stored.selection());
        assertFollowsItsSpool(stored, "df8f11e3", folder);

        CopyRegistry.Listing copies = CopyRegistry.Listing.of(hash("df8f11e3/register.txt"), null);
        assertThat(copies.hasUnnamed()).isFalse();
        assertThat(copies.rejectionReason(new KeySelection(
                        selection.databases(), selection.filter(), selection.mapping(), MetadataKeys.named("other"))))
                .contains("could write the same keys as the sync 'shop'");
    }

    @Test
    void theThirdFormatHasTheShardsOfAllMembers() throws IOException {
        CopyRecord stored = CopyRecord.parse(hash("9335e109/lanes.txt"), MetadataKeys.UNNAMED);
        assertThat(stored.isStarted()).isTrue();
        assertThat(stored.selection()).isEqualTo(KeySelection.ALL.toString());
        assertThat(stored.shards())
                .allMatch(shard -> shard.phase() == ShardRecord.Phase.LIVE)
                .flatMap(ShardRecord::slots)
                .containsExactlyInAnyOrder(
                        new SlotRange(0, 5460), new SlotRange(5461, 10922), new SlotRange(10923, 16383));
    }

    @Test
    void aRunningImportIsRead() throws IOException {
        CopyRecord stored = CopyRecord.parse(hash("5d82b455/lanes.txt"), MetadataKeys.UNNAMED);
        assertThat(stored.shards())
                .flatMap(ShardRecord::imports)
                .flatMap(SlotImport::slots)
                .containsExactly(new SlotRange(12291, 12291));
    }

    private static void assertFollowsItsSpool(CopyRecord stored, String release, Path folder) throws Exception {
        Path copy = Files.createDirectory(folder.resolve("generation-000001"));
        try (Stream<Path> files = Files.list(STORED.resolve(release).resolve("generation-000001"))) {
            for (Path file : files.toList()) {
                Files.copy(file, copy.resolve(file.getFileName()));
            }
        }
        assertThat(stored.isStarted()).isTrue();
        ShardRecord record = stored.shards().get(0);
        try (Spool spool = Spool.open(folder, SpoolLimits.of(1 << 20))) {
            assertThat(spool.recoveryWarnings()).isEmpty();
            Generation generation = Objects.requireNonNull(spool.current());
            assertThat(generation.id()).isEqualTo(record.snapshotId());
            boolean follows = generation.contains(record.replicationId(), record.offset());
            assertThat(ResumeDecision.of(record, new ResumeDecision.SpoolState(follows, null, false), true))
                    .isEqualTo(ResumeDecision.CONTINUE_STREAM);
            CommandStream stream = new CommandStream(
                    generation.stream(), record.offset(), record.database(), CommandStream.MAX_BULK_BYTES);
            StringBuilder commands = new StringBuilder();
            for (ReplicationUnit unit = stream.next(0); unit != null; unit = stream.next(0)) {
                for (int i = 0; i < unit.commandCount(); i++) {
                    commands.append(CommandText.text(unit.command(i))).append(';');
                }
            }
            assertThat(commands).containsIgnoringCase("INCR n;");
        }
    }
}
