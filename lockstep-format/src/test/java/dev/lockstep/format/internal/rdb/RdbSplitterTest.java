package dev.lockstep.format.internal.rdb;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.key.SlotImport;
import dev.lockstep.format.internal.rdb.RdbSplitter.Item;
import dev.lockstep.topology.SlotRange;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

@Timeout(120)
class RdbSplitterTest {

    private static final String REDIS = "REDIS0012";
    private static final int WINDOW = 1024;

    private static RdbSplitter splitter(byte[] snapshot) {
        return new RdbSplitter(new HeldSnapshot(snapshot), WINDOW, true);
    }

    private static void walk(RdbSplitter splitter) throws IOException, InterruptedException {
        while (splitter.next() != Item.END) {
            assertThat(splitter.position()).isGreaterThan(splitter.value().startPosition());
        }
    }

    private static byte[] payload(RdbType type, byte[] value, int version) {
        byte[] body = ByteBuffer.allocate(value.length + 3)
                .order(ByteOrder.LITTLE_ENDIAN)
                .put((byte) type.code)
                .put(value)
                .putShort((short) version)
                .array();
        return ByteBuffer.allocate(body.length + 8)
                .order(ByteOrder.LITTLE_ENDIAN)
                .put(body)
                .putLong(Crc64.update(0, body, 0, body.length))
                .array();
    }

    private static byte[] taken(ByteBuf buf) {
        byte[] bytes = new byte[buf.readableBytes()];
        buf.readBytes(bytes);
        buf.release();
        return bytes;
    }

    private static String format(RdbType type) {
        return type.since().isValkey() ? "VALKEY082" : "REDIS0017";
    }

    @ParameterizedTest
    @EnumSource
    void everyValueIsCutWhereItEnds(RdbType type) throws Exception {
        int[][] shapes = {{0, 0}, {1, 5}, {3, 40}, {7, 100}, {2, 3 * WINDOW}};
        for (int[] shape : shapes) {
            byte[] value = new RdbSamples(type.code, shape[0], shape[1]).value(type);
            RdbBytes out = RdbBytes.of(format(type)).set("before", "1");
            if (type == RdbType.HASH_TEMPLATE_ARRAY_REF) {
                out.raw(new RdbSamples(0, shape[0], shape[1]).template());
            }
            if (type == RdbType.FUNCTION) {
                out.octets(245).raw(value);
            } else {
                out.value(type, "key", value);
            }
            byte[] snapshot = out.set("behind", "2").end();
            for (int most : new int[] {1, 7, WINDOW, Integer.MAX_VALUE}) {
                for (int window : new int[] {64, WINDOW, 1 << 20}) {
                    SnapshotBytes bytes = new HeldSnapshot(snapshot, most, most);
                    cutsOne(new RdbSplitter(bytes, window, true), type, value, window);
                }
            }
        }
    }

    private static void cutsOne(RdbSplitter splitter, RdbType type, byte[] value, int window) throws Exception {
        assertThat(splitter.next()).isEqualTo(Item.KEY);
        assertThat(splitter.next()).isEqualTo(type == RdbType.FUNCTION ? Item.FUNCTION : Item.KEY);
        assertThat(splitter.value().type()).isEqualTo(type);
        assertThat(splitter.value().length()).isEqualTo(value.length);
        RestoreEncoding stamp = new RestoreEncoding(type, 10, null);
        byte[] expected = payload(type, value, 10);
        assertThat(splitter.value().payloadLength()).isEqualTo(expected.length);
        if (value.length > window) {
            assertThat(splitter.value().isInMemory()).isFalse();
            assertThatThrownBy(() -> splitter.value().writePayload(Unpooled.buffer(), stamp))
                    .isInstanceOf(IllegalStateException.class);
        } else if (value.length < window / 4) {
            assertThat(splitter.value().isInMemory()).isTrue();
        }
        if (splitter.value().isInMemory()) {
            ByteBuf small = Unpooled.buffer();
            splitter.value().writePayload(small, stamp);
            assertThat(taken(small)).isEqualTo(expected);
        }
        RestorePayload large = splitter.value().payload(stamp);
        assertThat(large.length()).isEqualTo(expected.length);
        assertThat(splitter.next()).isEqualTo(Item.KEY);
        assertThat(splitter.key().text()).isEqualTo("behind");
        // the payload is read behind the cursor's back
        ByteBuf chunks = Unpooled.directBuffer();
        int before = 0;
        while (large.writeChunk(chunks, 100)) {
            assertThat(chunks.readableBytes() - before).isBetween(1, 101);
            before = chunks.readableBytes();
        }
        assertThat(large.writeChunk(chunks, 100)).isFalse();
        assertThat(taken(chunks)).isEqualTo(expected);
        assertThat(splitter.next()).isEqualTo(Item.END);
        assertThat(splitter.next()).isEqualTo(Item.END);
    }

    @Test
    void anOlderTargetGetsAnOlderForm() throws Exception {
        RdbFormat old = new RdbFormat(10);
        byte[] listpack = new ListpackBytes().text("a").number(-70_000).bytes();
        byte[] id = new byte[16];
        RdbBytes head = new RdbBytes().length(1).length(16).raw(id).string("listpack");
        for (int i = 1; i <= 8; i++) {
            head.length(i);
        }
        head.length(2)
                .string("g1")
                .length(1)
                .length(2)
                .length(-1)
                .length(1)
                .raw(id)
                .eight(9)
                .length(3);
        RdbBytes newer = new RdbBytes().raw(head.bytes()).length(2);
        newer.string("alice")
                .eight(10)
                .eight(-1)
                .length(1)
                .raw(id)
                .string("bob")
                .eight(11)
                .eight(12)
                .length(0);
        newer.string("g2").length(1).length(2).length(0).length(0);
        newer.length(1).string("carol").eight(13).eight(14).length(0);
        RdbBytes older = new RdbBytes().raw(head.bytes()).length(2);
        older.string("alice")
                .eight(10)
                .length(1)
                .raw(id)
                .string("bob")
                .eight(11)
                .length(0);
        older.string("g2").length(1).length(2).length(0).length(0);
        older.length(1).string("carol").eight(13).length(0);
        String member = "x".repeat(2 * WINDOW);
        byte[] large = new ListpackBytes().text(member).bytes();
        RdbSplitter splitter = splitter(RdbBytes.of("REDIS0011")
                .octets(20)
                .string("set")
                .length(listpack.length)
                .raw(listpack)
                .value(RdbType.STREAM_3, "stream", newer.bytes())
                .value(RdbType.STREAM_3, "again", newer.bytes())
                .octets(20)
                .string("large")
                .length(large.length)
                .raw(large)
                .octets(20)
                .string("broken")
                .string("no listpack")
                .end());
        splitter.next();
        RawValue value = splitter.value();
        byte[] plain = new RdbBytes().length(2).string("a").string("-70000").bytes();
        assertThat(value.conversion(old, Set.of()).bytes()).isEqualTo(payload(RdbType.SET, plain, 1));
        for (int i = 0; i < 2; i++) {
            splitter.next();
            assertThat(value.conversion(old, Set.of()).bytes()).isEqualTo(payload(RdbType.STREAM_2, older.bytes(), 10));
        }
        splitter.next();
        assertThat(value.isInMemory()).isFalse();
        assertThat(value.conversion(old, Set.of()).bytes())
                .isEqualTo(payload(
                        RdbType.SET, new RdbBytes().length(1).string(member).bytes(), 1));
        splitter.next();
        assertThatThrownBy(() -> value.conversion(old, Set.of()))
                .isInstanceOf(OperatorNeededException.class)
                .hasMessageContaining("in the value of the key 'broken'");
    }

    @Test
    void keysComePlainWithTheirTimes() throws Exception {
        RdbSplitter splitter = splitter(RdbBytes.of(REDIS)
                .selectDb(3)
                .octets(252)
                .eight(1_700_000_000_123L)
                .octets(248)
                .length(500)
                .set("{a}b", "v")
                .octets(253)
                .four(1_700_000_000)
                .octets(249, 255)
                .octets(0)
                .compressed('k', 300)
                .string("v")
                .selectDb(12)
                .octets(0)
                .int32(-2_000_000_000)
                .string("v")
                .octets(0)
                .int16(-300)
                .string("v")
                .octets(0)
                .int8(0)
                .string("v")
                .end());
        assertThat(splitter.next()).isEqualTo(Item.KEY);
        assertThat(splitter.key().text()).isEqualTo("{a}b");
        assertThat(splitter.db()).isEqualTo(3);
        assertThat(splitter.expireAtMillis()).isEqualTo(1_700_000_000_123L);
        splitter.next();
        assertThat(splitter.key().copy()).isEqualTo("k".repeat(300).getBytes(UTF_8));
        assertThat(splitter.expireAtMillis()).isEqualTo(1_700_000_000_000L);
        splitter.next();
        assertThat(splitter.key().text()).isEqualTo("-2000000000");
        assertThat(splitter.db()).isEqualTo(12);
        assertThat(splitter.expireAtMillis()).isEqualTo(-1);
        splitter.next();
        assertThat(splitter.key().text()).isEqualTo("-300");
        splitter.next();
        assertThat(splitter.key().text()).isEqualTo("0");
        assertThat(splitter.next()).isEqualTo(Item.END);
    }

    @Test
    void theSnapshotTellsOfItself() throws Exception {
        byte[] snapshot = RdbBytes.of(REDIS)
                .note("redis-ver", "8.0.2")
                .octets(250)
                .string("repl-stream-db")
                .int8(2)
                .note("repl-id", "f".repeat(40))
                .octets(250)
                .string("lua")
                .string("s".repeat(5 * WINDOW))
                .note("repl-offset", "123456789012")
                .selectDb(0)
                .octets(251)
                .length(100)
                .length(7)
                .octets(244)
                .length(16383)
                .length(60)
                .length(5)
                .set("a", "1")
                .selectDb(1)
                .octets(251)
                .length(20)
                .length(1)
                .set("b", "1")
                .end();
        RdbSplitter splitter = splitter(snapshot);
        SnapshotMetadata facts = splitter.facts();
        assertThatThrownBy(facts::format).isInstanceOf(IllegalStateException.class);
        splitter.next();
        assertThat(facts.format()).isEqualTo(new RdbFormat(12));
        assertThat(facts.number("lua", -1)).as("too long to be kept").isEqualTo(-1);
        assertThat(facts.number("repl-stream-db", -1)).isEqualTo(2);
        assertThat(facts.number("repl-offset", -1)).isEqualTo(123456789012L);
        assertThat(facts.number("nothing", -1)).isEqualTo(-1);
        assertThatThrownBy(() -> facts.number("redis-ver", -1))
                .isInstanceOf(OperatorNeededException.class)
                .hasMessageContaining("8.0.2");
        assertThat(splitter.key().text()).isEqualTo("a");
        splitter.next();
        assertThat(splitter.key().text()).isEqualTo("b");
        splitter.next();
        assertThat(splitter.position()).isEqualTo(snapshot.length);
    }

    @Test
    void smallStringsComePlain() throws Exception {
        RdbSplitter splitter = splitter(RdbBytes.of(REDIS)
                .set("raw", "hello")
                .octets(0)
                .string("number")
                .int32(Integer.MIN_VALUE)
                .octets(0)
                .string("packed")
                .compressed('z', 600)
                .set("large", "x".repeat(2 * WINDOW))
                .value(RdbType.LIST, "list", new RdbSamples(1, 2, 3).value(RdbType.LIST))
                .octets(0)
                .string("bomb")
                .octets(0xc3)
                .length(2)
                .length(1L << 40)
                .octets(0, 'x')
                .octets(0)
                .string("broken")
                .octets(0xc3)
                .length(2)
                .length(2)
                .octets(0, 'x')
                .end());
        splitter.next();
        assertThat(plain(splitter, 5)).isEqualTo("hello");
        assertThat(plain(splitter, 4)).isNull();
        splitter.next();
        assertThat(plain(splitter, 100)).isEqualTo("-2147483648");
        splitter.next();
        assertThat(plain(splitter, 600)).isEqualTo("z".repeat(600));
        assertThat(splitter.key().text()).isEqualTo("packed");
        assertThat(plain(splitter, 599)).isNull();
        for (String key : new String[] {"large", "list", "bomb"}) {
            splitter.next();
            assertThat(splitter.key().text()).isEqualTo(key);
            assertThat(splitter.value().decodeString(1 << 30)).isNull();
        }
        splitter.next();
        assertThatThrownBy(() -> splitter.value().decodeString(100))
                .isInstanceOf(OperatorNeededException.class)
                .hasMessageContaining("'broken'")
                .hasMessageContaining("declared length of 2 bytes");
    }

    private static String plain(RdbSplitter splitter, int atMost) {
        RdbString plain = splitter.value().decodeString(atMost);
        return plain == null ? null : plain.text();
    }

    /** No memory holds it: zeros between what the snapshot begins and ends with. */
    private record Vast(byte[] head, long zeros, byte[] tail) implements SnapshotBytes {
        @Override
        public int read(long position, ByteBuffer into) {
            long behind = position - head.length - zeros;
            if (behind >= tail.length) {
                return -1;
            }
            byte[] from = position < head.length ? head : behind >= 0 ? tail : new byte[into.remaining()];
            int at = (int) (position < head.length ? position : Math.max(behind, 0));
            long there = position < head.length || behind >= 0 ? from.length - at : -behind;
            int length = (int) Math.min(there, into.remaining());
            into.put(from, at, length);
            return length;
        }
    }

    @Test
    void aValueMayBeLargerThanAnArray() throws Exception {
        long size = 5_000_000_000L;
        byte[] head = RdbBytes.of(REDIS).octets(0).string("vast").length(size).bytes();
        byte[] tail = new RdbBytes().set("behind", "2").endWithoutChecksum();
        SnapshotBytes snapshot = new Vast(head, size, tail);
        RdbSplitter splitter = new RdbSplitter(snapshot, 1 << 20, false);
        splitter.next();
        RestoreEncoding stamp = new RestoreEncoding(RdbType.STRING, 10, null);
        assertThat(splitter.value().length()).isEqualTo(size + 9);
        assertThat(splitter.position()).isEqualTo(head.length + size);
        assertThat(splitter.value().isInMemory()).isFalse();
        assertThat(splitter.value().decodeString(Integer.MAX_VALUE)).isNull();
        RestorePayload payload = splitter.value().payload(stamp);
        assertThat(payload.length()).isEqualTo(size + 20);
        ByteBuf out = Unpooled.directBuffer();
        assertThat(payload.writeChunk(out, 1000)).isTrue();
        assertThat(out.readableBytes()).isEqualTo(1 + 9);
        out.release();
        assertThat(splitter.next()).isEqualTo(Item.KEY);
        assertThat(splitter.key().text()).isEqualTo("behind");
        assertThat(splitter.next()).isEqualTo(Item.END);
    }

    @Test
    void theChecksumIsCompared() throws Exception {
        byte[] good = new RdbSamples(1, 3, 5 * WINDOW).snapshot(new RdbFormat(12), true);
        walk(splitter(good));
        byte[] bad = good.clone();
        int at = new String(bad, UTF_8).indexOf("key-SET");
        bad[at] ^= 1;
        assertThatThrownBy(() -> walk(splitter(bad)))
                .isInstanceOf(OperatorNeededException.class)
                .hasMessageContaining("checksum mismatch at byte " + (bad.length - 8))
                .hasMessageContaining("the keys copied from it cannot be trusted");
        walk(new RdbSplitter(new HeldSnapshot(bad), WINDOW, false));
        walk(splitter(new RdbSamples(1, 3, 5).snapshot(new RdbFormat(12), false)));
    }

    @Test
    void theReasonOfAFailureHasNoAdviceForARunningSource() {
        byte[] good = RdbBytes.of("REDIS0012").set("a", "1").end();
        byte[] badChecksum = good.clone();
        badChecksum[good.length - 1] ^= 1;

        assertThat(reason("HTTP/1.1 200 OK".getBytes(UTF_8)))
                .isEqualTo("the snapshot begins with 'HTTP/1.1 '; expected REDIS or VALKEY and a version.");
        assertThat(reason(Arrays.copyOf(good, 9)))
                .isEqualTo("unexpected end of the snapshot at byte 9. The damage is before the first key");
        assertThat(reason(RdbBytes.of("REDIS0012").octets(243).end()))
                .startsWith("the entry at byte 9, before the first key, has opcode 243");
        assertThat(reason(badChecksum))
                .isEqualTo("the checksum at the end of the snapshot does not match, so any value may be wrong");
    }

    private String reason(byte[] snapshot) {
        return catchThrowableOfType(OperatorNeededException.class, () -> walk(splitter(snapshot)))
                .reason();
    }

    @Test
    void formsBeforeTheFifthHaveNoChecksum() throws Exception {
        walk(splitter(RdbBytes.of("REDIS0004").set("a", "1").octets(255).bytes()));
        walk(splitter(new RdbSamples(1, 2, 5).snapshot(new RdbFormat(9), true)));
    }

    @Test
    void aLaterFormIsReadAsLongAsItHasNothingNew() throws Exception {
        walk(splitter(RdbBytes.of("REDIS0014").set("a", "1").end()));
        walk(splitter(RdbBytes.of("VALKEY081").set("a", "1").end()));
        // As a build of Redis 8.8 sent it.
        byte[] link = Objects.requireNonNull(getClass().getResourceAsStream("/redis-8.8.psync"))
                .readAllBytes();
        int from = new String(link, StandardCharsets.ISO_8859_1).indexOf("REDIS0014");
        walk(splitter(Arrays.copyOfRange(link, from, link.length)));
    }

    @ParameterizedTest
    @CsvSource({
        "HTTP/1.1 200 OK, not an RDB snapshot",
        "REDIS00x2, not an RDB snapshot",
        "REDIS0080, REDIS0001 to REDIS0079",
        "REDIS0000, REDIS0001 to REDIS0079",
        "VALKEY011, VALKEY080 and later"
    })
    void otherBeginningsAreRefused(String beginning, String reported) {
        assertThatThrownBy(() -> walk(splitter(RdbBytes.of(beginning).end())))
                .isInstanceOf(OperatorNeededException.class)
                .hasMessageContaining(reported)
                .hasMessageContaining(beginning.substring(0, 9));
    }

    @ParameterizedTest
    @CsvSource({
        "REDIS0012, 99, type byte 99",
        "REDIS0012, 6, a release candidate of Redis 4.0",
        "REDIS0013, 28, unknown in snapshots of Redis 8.6",
        "VALKEY080, 23, unknown in snapshots of Valkey 9",
        "VALKEY081, 24, unknown in snapshots of Valkey 9.2",
        "VALKEY082, 28, unknown in snapshots of Valkey 10",
        "REDIS0015, 33, unknown in snapshots of Redis 8.10"
    })
    void anUnknownTypeStopsWithItsKey(String magic, int code, String reported) {
        byte[] snapshot = RdbBytes.of(magic)
                .set("before", "1")
                .selectDb(7)
                .octets(code)
                .string("k\ny'")
                .string("value")
                .end();
        assertThatThrownBy(() -> walk(splitter(snapshot)))
                .isInstanceOf(OperatorNeededException.class)
                .hasMessageContaining("snapshot at byte 21,")
                .hasMessageContaining("'k\\x0ay\\x27' (database 7)")
                .hasMessageContaining(reported)
                .hasMessageNotContaining("value'");
    }

    @ParameterizedTest
    @CsvSource({
        "REDIS0012, 243, opcode 243",
        "REDIS0014, 242, opcode 242",
        "VALKEY082, 241, opcode 241",
        "REDIS0012, 246, a release candidate of Redis 7.0",
        "VALKEY081, 242, a command embedded in the snapshot"
    })
    void anUnknownOperationStops(String magic, int code, String reported) {
        byte[] snapshot =
                RdbBytes.of(magic).set("before", "1").octets(code).length(3).end();
        assertThatThrownBy(() -> walk(splitter(snapshot)))
                .isInstanceOf(OperatorNeededException.class)
                .hasMessageContaining("snapshot at byte 19, after the key 'before' (database 0)")
                .hasMessageContaining(reported);
    }

    @Test
    void aSnapshotNamesItsRunningImports() throws Exception {
        byte[] snapshot = RdbBytes.of("VALKEY080")
                .octets(243, 1, 'j')
                .length(1)
                .length(7)
                .length(300)
                .set("key", "1")
                .end();

        assertThat(RdbSplitter.factsOf(SnapshotBytes.of(snapshot, 0, snapshot.length))
                        .slotImports())
                .containsExactly(new SlotImport("j", "", List.of(new SlotRange(7, 300))));
    }

    @Test
    void everyTruncationIsToldAsOne() {
        byte[] whole = new RdbSamples(5, 2, 9).snapshot(new RdbFormat(13), true);
        for (int length = 0; length < whole.length; length++) {
            byte[] cut = Arrays.copyOf(whole, length);
            assertThatThrownBy(() -> walk(new RdbSplitter(new HeldSnapshot(cut), 64, true)))
                    .isInstanceOf(OperatorNeededException.class)
                    .hasMessageContaining("end of the snapshot at byte " + length)
                    .hasMessageContaining("If a new attempt fails at the same position");
        }
    }

    @ParameterizedTest
    @ValueSource(longs = {4 * WINDOW, 1L << 31, Long.MAX_VALUE, -1})
    void aNameWhoseLengthLiesIsDamage(long length) {
        byte[] room = new byte[3 * WINDOW];
        byte[] raw = RdbBytes.of(REDIS).octets(0).length(length).raw(room).end();
        byte[] packed = RdbBytes.of(REDIS)
                .octets(0, 0xc3)
                .length(length)
                .length(3)
                .raw(room)
                .end();
        byte[] unpacked = RdbBytes.of(REDIS)
                .octets(0, 0xc3)
                .length(2)
                .length(length)
                .octets(0, 'x')
                .raw(room)
                .end();
        for (byte[] snapshot : new byte[][] {raw, packed, unpacked}) {
            assertThatThrownBy(() -> walk(splitter(snapshot)))
                    .isInstanceOf(OperatorNeededException.class)
                    .hasMessageContainingAll("truncated or corrupt", "before the first key");
        }
    }

    @ParameterizedTest
    @ValueSource(longs = {1L << 31, 1L << 62, Long.MAX_VALUE, -1, Long.MIN_VALUE})
    void aLengthThatLiesEndsTheWalk(long length) {
        for (RdbType type : RdbType.values()) {
            RdbBytes out = RdbBytes.of(format(type)).octets(type.code);
            if (type != RdbType.FUNCTION) {
                out.string("key");
            }
            switch (type) {
                case HASH_METADATA, HASH_LISTPACK_EX, SET_METADATA, SET_LISTPACK_EX -> out.eight(0);
                case BITMAP -> out.length(1);
                case MODULE_2 -> out.length(1).length(5);
                default -> {}
            }
            byte[] snapshot = out.length(length).raw(new byte[100]).end();
            assertThatThrownBy(() -> walk(splitter(snapshot)))
                    .as(type.toString())
                    .isInstanceOf(OperatorNeededException.class);
        }
    }

    @Test
    void damageIsToldWithTheKeyAndWithoutTheValue() {
        byte[] snapshot = RdbBytes.of(REDIS)
                .selectDb(2)
                .octets(1)
                .string("list")
                .length(2)
                .string("secret")
                .octets(0xc7)
                .end();
        assertThatThrownBy(() -> walk(splitter(snapshot)))
                .isInstanceOf(OperatorNeededException.class)
                .hasMessageContaining("invalid string encoding 199 at byte 25")
                .hasMessageContaining("in the value of the key 'list' (database 2), a list (RDB type 1)")
                .hasMessageNotContaining("secret");
    }
}
