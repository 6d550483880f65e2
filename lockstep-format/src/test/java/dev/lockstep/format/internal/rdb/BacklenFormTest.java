package dev.lockstep.format.internal.rdb;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.topology.internal.ServerVersion;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

class BacklenFormTest {

    private static final RdbFormat WIDE = new RdbFormat(17);
    private static final RdbFormat NARROW = new RdbFormat(17, BacklenForm.NARROW_REDIS);

    private static byte[] listpack(boolean isNarrow) {
        ListpackBytes listpack = isNarrow ? new ListpackBytes().narrow() : new ListpackBytes();
        for (long number : new long[] {1, -1, 1 << 12, 1 << 15, 1 << 23, 1L << 31}) {
            listpack.number(number);
        }
        return listpack.text(MadeFiles.AMBIGUOUS_ELEMENT)
                .text("a".repeat(200))
                .text(MadeFiles.AMBIGUOUS_ELEMENT)
                .text("b")
                .bytes();
    }

    /** A value of the type, with the listpack wherever the type has one. */
    private static byte[] value(RdbType type, boolean isNarrow) {
        byte[] bytes = listpack(isNarrow);
        byte[] listpack = new RdbBytes().length(bytes.length).raw(bytes).bytes();
        RdbBytes out = new RdbBytes();
        switch (type) {
            case HASH_LISTPACK_EX, SET_LISTPACK_EX -> out.eight(1).raw(listpack);
            // A plain node is an element, even if it looks like a listpack.
            case LIST_QUICKLIST_2 ->
                out.length(2)
                        .length(2)
                        .raw(listpack)
                        .length(1)
                        .length(listpack(true).length)
                        .raw(listpack(true));
            case HASH_TEMPLATE_LISTPACK -> out.length(0).raw(listpack).raw(listpack);
            case HASH_TEMPLATE_ARRAY -> out.length(0).raw(listpack).raw(new byte[10]);
            case STREAM -> out.length(1).string("0".repeat(16)).raw(listpack).raw(new byte[4]);
            default -> out.raw(listpack);
        }
        return out.bytes();
    }

    private static byte[] payload(RdbType type, int version, byte[] value) {
        ByteBuf out = Unpooled.buffer();
        RestorePayload.write(out, new RestoreEncoding(type, version, null), value, 0, value.length);
        return ByteBufUtil.getBytes(out);
    }

    private static byte[] forTarget(byte[] payload, RdbFormat target) {
        return DumpPayload.forTarget(payload, target, Set.of(), warning -> {});
    }

    @ParameterizedTest
    @CsvSource({
        "redis 7.0.15, WIDE",
        "redis 8.6.2;valkey 9.0.3, WIDE",
        "redis 8.8.0;redis 8.8.5;redis 8.10.3, NARROW_REDIS",
        "redis 8.12.0, WIDE",
        "valkey 9.1.2;valkey 9.1.3, NARROW_VALKEY",
        "valkey 9.2.0, WIDE",
        "redis 8.6.2;redis 8.8.0, MIXED"
    })
    void theReleasesOfThePrimariesDecide(String releases, BacklenForm form) {
        assertThat(BacklenForm.of(Stream.of(releases.split(";", -1))
                        .map(ServerVersion::parse)
                        .toList()))
                .isEqualTo(form);
    }

    @ParameterizedTest
    @EnumSource(
            names = {
                "HASH_LISTPACK",
                "ZSET_LISTPACK",
                "SET_LISTPACK",
                "HASH_LISTPACK_EX",
                "SET_LISTPACK_EX",
                "LIST_QUICKLIST_2",
                "HASH_TEMPLATE_LISTPACK",
                "HASH_TEMPLATE_ARRAY",
                "STREAM"
            })
    void eachTargetGetsItsForm(RdbType type) {
        int since = type.since().version();
        byte[] wide = payload(type, since, value(type, false));
        // A patched Redis 8.8 accepts the narrow form only from version 14 on.
        byte[] narrow = payload(type, Math.max(14, since), value(type, true));

        assertThat(forTarget(wide, NARROW)).isEqualTo(narrow);
        assertThat(forTarget(narrow, WIDE)).isEqualTo(wide);
        assertThat(forTarget(payload(type, since, value(type, true)), NARROW)).isEqualTo(narrow);
        assertThat(forTarget(wide, WIDE)).isSameAs(wide);
    }

    @Test
    void aTargetOfMixedReleasesRefusesOnlyAmbiguousValues() {
        RdbFormat mixed = new RdbFormat(13, BacklenForm.MIXED);
        byte[] other =
                new ListpackBytes().text(MadeFiles.AMBIGUOUS_ELEMENT + "x").bytes();
        byte[] unambiguous = payload(
                RdbType.SET_LISTPACK,
                11,
                new RdbBytes().length(other.length).raw(other).bytes());

        assertThat(forTarget(unambiguous, mixed)).isSameAs(unambiguous);
        assertThatThrownBy(() ->
                        forTarget(payload(RdbType.SET_LISTPACK, 11, value(RdbType.SET_LISTPACK, false)), mixed))
                .isInstanceOf(OperatorNeededException.class)
                .hasMessageContainingAll("Finish the target's upgrade", "--exclude");
    }

    @Test
    void aCursorReadsBothForms() {
        for (boolean isNarrow : new boolean[] {false, true}) {
            List<Integer> lengths = new ArrayList<>();
            for (PackedCursor cursor = PackedCursor.listpack(listpack(isNarrow)); cursor.hasNext(); ) {
                lengths.add(cursor.next().length);
            }
            assertThat(lengths).endsWith(16_378, 200, 16_378, 1);
        }
    }

    /** The result is checked as it is written, since the longest does not fit into every heap. */
    @ParameterizedTest
    @CsvSource({
        "16383, 7fff, 00ffff",
        "16383, 00ffff, 7fff",
        "2097151, 7fffff, 00ffffff",
        "2097151, 00ffffff, 7fffff",
        "268435455, 7fffffff, 00ffffffff",
        "268435455, 00ffffffff, 7fffffff"
    })
    void aCompressedListpackOfAnyLengthIsRewritten(int entryBytes, String stored, String wanted) throws Exception {
        byte[] payload = payload(RdbType.SET_LISTPACK, 14, compressedListpack(entryBytes, stored));
        ConvertedValue value = DumpPayload.convert(payload, wanted.startsWith("00") ? WIDE : NARROW, Set.of());

        ByteBuffer others = ByteBuffer.allocate(100);
        long[] letters = {0};
        value.writeTo((data, length) -> {
            for (int i = 0; i < length; i++) {
                if (data[i] == 'x' && letters[0] < entryBytes - 5) {
                    letters[0]++;
                } else {
                    others.put(data[i]);
                }
            }
        });

        byte[] head = head(entryBytes, wanted);
        byte[] tail = tail(wanted);
        assertThat(value.length()).isEqualTo(letters[0] + others.position());
        assertThat(Arrays.copyOf(others.array(), others.position() - RestorePayload.FOOTER_BYTES))
                .isEqualTo(new RdbBytes()
                        .octets(RdbType.SET_LISTPACK.code)
                        .length(head.length + entryBytes - 5 + tail.length)
                        .raw(head)
                        .raw(tail)
                        .bytes());
    }

    /** The header of a listpack of two entries, and that of its first entry. */
    private static byte[] head(int entryBytes, String backlen) {
        return new RdbBytes()
                .four(6 + entryBytes + tail(backlen).length)
                .octets(2, 0, 0xf0)
                .four(entryBytes - 5)
                .bytes();
    }

    /** The backlen, the number 7, and the end. */
    private static byte[] tail(String backlen) {
        return HexFormat.of().parseHex(backlen + "0701ff");
    }

    private static byte[] compressedListpack(int entryBytes, String backlen) {
        byte[] head = head(entryBytes, backlen);
        byte[] tail = tail(backlen);
        RdbBytes lzf = new RdbBytes().octets(head.length).raw(head).text("x");
        int left = entryBytes - 6;
        for (; left >= 264; left -= 264) {
            lzf.octets(7 << 5, 255, 0);
        }
        for (; left > 0; left--) {
            lzf.octets(0, 'x');
        }
        byte[] bytes = lzf.octets(tail.length - 1).raw(tail).bytes();
        return new RdbBytes()
                .octets(0xc3)
                .length(bytes.length)
                .length(head.length + entryBytes - 5 + tail.length)
                .raw(bytes)
                .bytes();
    }
}
