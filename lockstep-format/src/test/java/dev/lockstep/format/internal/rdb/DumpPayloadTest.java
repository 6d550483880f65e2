package dev.lockstep.format.internal.rdb;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

class DumpPayloadTest {

    private static final RdbFormat REDIS_7_0 = new RdbFormat(10);

    private static byte[] payload(RdbType type, int version, byte[] value) {
        ByteBuf out = Unpooled.buffer();
        RestorePayload.write(out, new RestoreEncoding(type, version, null), value, 0, value.length);
        return ByteBufUtil.getBytes(out);
    }

    private static byte[] lossless(byte[] payload, RdbFormat target) {
        return DumpPayload.forTarget(payload, target, Set.of(), warning -> {});
    }

    private static byte[] string(int version) {
        return payload(RdbType.STRING, version, new RdbBytes().string("value").bytes());
    }

    private static byte[] withoutChecksum(byte[] payload) {
        byte[] without = payload.clone();
        Arrays.fill(without, payload.length - Long.BYTES, payload.length, (byte) 0);
        return without;
    }

    @Test
    void whatTheTargetTakesIsLeftAsItIs() {
        byte[] payload = string(10);
        assertThat(lossless(payload, REDIS_7_0)).isSameAs(payload);
    }

    @Test
    void aVersionBeyondTheTargetsIsReplacedWithItsChecksum() {
        assertThat(lossless(string(12), REDIS_7_0)).isEqualTo(string(1));
        assertThat(lossless(string(12), new RdbFormat(80))).isEqualTo(string(1));
    }

    @Test
    void aChecksumThatIsMissingIsPutIn() {
        assertThat(lossless(withoutChecksum(string(10)), REDIS_7_0)).isEqualTo(string(1));
    }

    @Test
    void aTypeThatTheTargetDoesNotKnowIsWrittenInItsOlderForm() {
        byte[] listpack = new ListpackBytes().text("a").number(7).bytes();
        byte[] small = payload(
                RdbType.SET_LISTPACK,
                11,
                new RdbBytes().length(listpack.length).raw(listpack).bytes());
        byte[] plain = lossless(small, REDIS_7_0);
        assertThat(plain[0]).isEqualTo((byte) RdbType.SET.code);
        assertThat(lossless(plain, REDIS_7_0)).isSameAs(plain);
    }

    @Test
    void whatCannotCrossIsSaid() {
        byte[] fields = payload(
                RdbType.HASH_2,
                80,
                new RdbBytes().length(1).string("f").string("v").eight(5).bytes());
        assertThatThrownBy(() -> lossless(fields, REDIS_7_0))
                .isInstanceOf(OperatorNeededException.class)
                .hasMessageContainingAll("field TTLs", "Redis 7.0", "--lose field-expiry", "--exclude");
        byte[] unknown = string(12);
        unknown[0] = 99;
        assertThatThrownBy(() -> lossless(withoutChecksum(unknown), REDIS_7_0))
                .isInstanceOf(OperatorNeededException.class)
                .hasMessageContaining("unknown value type 99");
    }

    @Test
    void aTimeThatRedisCannotKeepIsRefused() {
        byte[] late = payload(
                RdbType.HASH_2,
                80,
                new RdbBytes().length(1).string("f").string("v").eight(1L << 48).bytes());
        assertThatThrownBy(() -> lossless(late, new RdbFormat(12)))
                .hasMessageContainingAll("expires at Unix time " + (1L << 48), "--exclude");
    }

    private static byte[] marked(int version, int... marks) {
        byte[] body = new RdbBytes()
                .octets(marks)
                .octets(0)
                .string("value")
                .octets(version, 0)
                .bytes();
        return new RdbBytes()
                .raw(body)
                .eight(Crc64.update(0, body, 0, body.length))
                .bytes();
    }

    @Test
    void marksBeforeTheTypeAreKeptWhereTheTargetReadsThem() {
        List<String> warnings = new ArrayList<>();
        assertThat(DumpPayload.forTarget(marked(18, 241), new RdbFormat(17), Set.of(), warnings::add))
                .isEqualTo(marked(17, 241));
        assertThat(warnings).isEmpty();
        assertThat(DumpPayload.forTarget(marked(17, 241), REDIS_7_0, Set.of(), warnings::add))
                .isEqualTo(string(1));
        assertThat(warnings).singleElement().asString().contains("BLESS");
        byte[] both = marked(17, 241, 243, 1, 9, 9, 9, 9, 2, 5, 0);
        assertThat(lossless(both, RdbFormat.REDIS_8_8)).isEqualTo(marked(13, 243, 1, 9, 9, 9, 9, 2, 5, 0));
        assertThatThrownBy(() -> lossless(both, REDIS_7_0)).hasMessageContainingAll("module metadata", "--exclude");
    }

    @Test
    void membersKeepTheirTimesBetweenTheForks() {
        byte[] ofRedis = payload(
                RdbType.SET_METADATA,
                17,
                new RdbBytes()
                        .eight(500)
                        .length(2)
                        .length(0)
                        .string("a")
                        .octets(0x81, 0, 0, 0, 0, 0, 0, 0, 1)
                        .string("b")
                        .bytes());
        byte[] ofValkey = payload(
                RdbType.SET_2,
                82,
                new RdbBytes()
                        .length(2)
                        .string("a")
                        .eight(-1)
                        .string("b")
                        .eight(500)
                        .bytes());
        assertThat(lossless(ofRedis, new RdbFormat(82))).isEqualTo(ofValkey);
        assertThat(lossless(ofValkey, new RdbFormat(17))).isEqualTo(ofRedis);
    }

    @Test
    void librariesAreRefusedByATargetWithoutFunctions() {
        byte[] library =
                payload(RdbType.FUNCTION, 10, new RdbBytes().string("code").bytes());
        assertThatThrownBy(() -> lossless(library, new RdbFormat(9)))
                .hasMessageContainingAll("Redis 7.0", "FUNCTION DELETE");
    }

    @Test
    void whatIsDamagedIsRefused() {
        byte[] damaged = string(12);
        damaged[2] ^= 1;
        assertThatThrownBy(() -> lossless(damaged, REDIS_7_0))
                .isInstanceOf(OperatorNeededException.class)
                .hasMessageContaining("corrupt");
        assertThatThrownBy(() -> lossless(new byte[4], REDIS_7_0))
                .isInstanceOf(OperatorNeededException.class)
                .hasMessageContaining("4 bytes");
    }
}
