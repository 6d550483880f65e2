package dev.lockstep.format.internal.command;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.format.internal.failure.SlotsMovedException;
import dev.lockstep.format.internal.key.SlotImport;
import dev.lockstep.topology.SlotRange;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The markers are in the forms of Valkey 9.1 and Redis 8.8. The key "b" is in slot 3300. */
class OpenImportsTest {

    private static final SlotImport JOB = new SlotImport("job", "id", List.of(new SlotRange(3300, 3301)));

    private static SlotMigrationEvent event(String text) {
        return SlotMigrationEvent.of(CommandText.words("CLUSTER SYNCSLOTS " + text));
    }

    @ParameterizedTest
    @CsvSource({
        "ESTABLISH SOURCE id NAME job SLOTSRANGE 3300 3301, FINISH STATE SUCCESS NAME job, IMPORT_SUCCEEDED",
        "ESTABLISH SOURCE id NAME job SLOTSRANGE 3300 3301, FINISH STATE FAILED NAME job MESSAGE why, IMPORT_FAILED",
        "CONF ASM-TASK job:id:to:import:connecting:3300-3301, CONF ASM-TASK job:id:to:import:completed:3300-3301, IMPORT_SUCCEEDED",
        "CONF ASM-TASK job:id:to:import:connecting:3300-3301, CONF ASM-TASK job:id:to:import:failed:3300-3301, IMPORT_FAILED"
    })
    void anImportHasItsSlotsCommandsBetweenItsMarkers(String start, String end, SlotMigrationEvent.Kind outcome) {
        OpenImports imports = new OpenImports(List.of(), 0);
        imports.apply(event(start));
        imports.apply(event("ACK"));
        assertThat(imports.contains(CommandText.words("RPUSH b x"))).isTrue();
        assertThat(imports.contains(CommandText.words("RPUSH a x"))).isFalse();

        assertThat(event(end).kind()).isEqualTo(outcome);
        assertThat(imports.apply(event(end))).isEqualTo(JOB);
        assertThat(imports.contains(CommandText.words("RPUSH b x"))).isFalse();
    }

    @Test
    void theDatabaseMustNotChangeDuringAnImport() {
        OpenImports imports = new OpenImports(List.of(JOB), 2);
        imports.checkDatabase(ReplicationUnit.empty(0, 1, 2));

        assertThatThrownBy(() -> imports.checkDatabase(ReplicationUnit.empty(1, 2, 0)))
                .isInstanceOf(SlotsMovedException.class);

        OpenImports resumed = new OpenImports(List.of(), 2);
        resumed.checkDatabase(ReplicationUnit.empty(1, 2, 0));
        assertThatThrownBy(() -> resumed.apply(event("FINISH STATE SUCCESS NAME job")))
                .isInstanceOf(SlotsMovedException.class);
    }

    @Test
    void theLengthOfAnExportsLastMarkerFollowsFromItsFirst() {
        String marker = "CLUSTER SYNCSLOTS CONF ASM-TASK job:id:to:migrate:%s:0-9";
        ByteBuf encoded = Unpooled.buffer();
        CommandText.words(marker.formatted("completed")).writeTo(encoded);

        assertThat(SlotMigrationEvent.successMarkerBytes(CommandText.words(marker.formatted("wait-rdbchannel"))))
                .isEqualTo(encoded.readableBytes());
    }
}
