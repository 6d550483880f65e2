package dev.lockstep.format.internal.rdb;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class RestoreEncodingTest {

    private static List<Integer> refused(int target) {
        List<Integer> codes = new ArrayList<>();
        for (RdbType type : RdbType.values()) {
            if (!RestoreEncoding.of(type, new RdbFormat(target)).isAccepted()) {
                codes.add(type.code);
            }
        }
        return codes;
    }

    @Test
    void aTargetRefusesWhatCameLater() {
        assertThat(refused(9)).containsExactly(28, 23, 245);
        assertThat(refused(13)).containsExactly(28, 23);
        assertThat(refused(14)).containsExactly(23);
        assertThat(refused(80)).containsExactly(28, 23);
        assertThat(refused(81)).containsExactly(28);
    }

    @ParameterizedTest
    @CsvSource({
        "0, 10, 1",
        "5, 10, 8",
        "19, 80, 10",
        "20, 11, 11",
        "20, 80, 11",
        "22, 80, 80",
        "25, 12, 12",
        "26, 13, 13"
    })
    void theStampIsTheOldestThatHasTheType(int code, int target, int stamp) {
        RdbType type = RdbType.of(code, new RdbFormat(code == 22 ? 80 : 13));
        assertThat(type).isNotNull();
        assertThat(RestoreEncoding.of(type, new RdbFormat(target))).isEqualTo(new RestoreEncoding(type, stamp, null));
    }

    @Test
    void aRefusalNamesTheTypeAndWhatItNeeds() {
        assertThat(RestoreEncoding.of(RdbType.ARRAY, new RdbFormat(11)).refusal())
                .isEqualTo("an array (RDB type 28) requires Redis 8.8"
                        + " or later, but the target runs Redis 7.2 or Valkey 7.2 to 8.1 (RDB version 11).");
        assertThat(RestoreEncoding.of(RdbType.ARRAY, new RdbFormat(80)).refusal())
                .contains("Redis 8.8 or later (not Valkey)", "Valkey 9");
        assertThat(RestoreEncoding.of(RdbType.PATH_HASH, new RdbFormat(13)).refusal())
                .contains("requires Valkey 9.2 or later,");
    }

    @Test
    void theTypeByteMeansWhatItsFormSays() {
        assertThat(RdbType.of(22, new RdbFormat(12))).isEqualTo(RdbType.HASH_METADATA_RC);
        assertThat(RdbType.of(22, new RdbFormat(80))).isEqualTo(RdbType.HASH_2);
        assertThat(RdbType.of(24, new RdbFormat(80))).isNull();
        assertThat(RdbType.of(24, new RdbFormat(82))).isEqualTo(RdbType.SET_2);
        assertThat(RdbType.of(24, new RdbFormat(17))).isEqualTo(RdbType.HASH_METADATA);
        assertThat(RdbType.of(6, new RdbFormat(12))).isNull();
        assertThat(RdbType.of(23, new RdbFormat(12))).isEqualTo(RdbType.HASH_LISTPACK_EX_RC);
        assertThat(RdbType.of(99, new RdbFormat(12))).isNull();
    }

    @Test
    void theFormIsToldByAPayload() {
        assertThat(RdbFormat.ofPayload(new byte[] {10, 0, 1, 2, 3, 4, 5, 6, 7, 8}))
                .isEqualTo(new RdbFormat(10));
        assertThat(RdbFormat.ofPayload(new byte[] {9, 9, 0x50, 0, 1, 2, 3, 4, 5, 6, 7, 8}))
                .isEqualTo(new RdbFormat(80));
        assertThatThrownBy(() -> RdbFormat.ofPayload(new byte[9])).isInstanceOf(OperatorNeededException.class);
    }

    @Test
    void aValueIsNeverRewrittenIntoAPackedForm() {
        for (RdbType type : RdbType.values()) {
            assertThat(type.restorableAs())
                    .as("the forms of %s", type)
                    .filteredOn(form -> form != type)
                    .noneMatch(form -> form.name().matches(".*(LISTPACK|ZIP|QUICKLIST|INTSET|TEMPLATE).*"));
        }
    }
}
