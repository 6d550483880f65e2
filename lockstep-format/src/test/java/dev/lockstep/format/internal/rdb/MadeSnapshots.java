package dev.lockstep.format.internal.rdb;

import java.util.Arrays;

/** Keys of releases that tests cannot start, made by their layouts. Each method gives the bytes behind a snapshot's magic. */
public final class MadeSnapshots {

    /** The first day of 2100. */
    public static final long LATER = 4_102_444_800_000L;

    public static final int BITMAP_BYTES = 4 * 8192 + 3;

    private MadeSnapshots() {}

    private static RdbBytes packed(RdbBytes out, ListpackBytes listpack) {
        byte[] bytes = listpack.bytes();
        return out.length(bytes.length).raw(bytes);
    }

    private static RdbBytes key(RdbBytes out, int type, String name) {
        return out.octets(type).string(name);
    }

    /** The hashes h29, h29-names, h30, h31 and h32, each with a = x and bb = 7. */
    public static byte[] templates() {
        RdbBytes out = new RdbBytes();
        out.octets(242).length(4).length(1).string("other");
        out.octets(242).length(5).length(2).string("a").string("bb");
        ListpackBytes values = new ListpackBytes().number(5).text("x").number(7);
        ListpackBytes names = new ListpackBytes().text("a").text("bb");
        packed(packed(key(out, 29, "h29").length(0), names), values);
        packed(key(out, 29, "h29-names").length(1).length(2).string("a").string("bb"), values);
        packed(key(out, 30, "h30"), values);
        packed(key(out, 31, "h31").length(0), names).string("x").int8(7);
        key(out, 32, "h32").length(5).string("x").int8(7);
        return out.bytes();
    }

    /** The string "blessed", which expires {@link #LATER}. */
    public static byte[] blessed() {
        return new RdbBytes()
                .octets(252)
                .eight(LATER)
                .octets(241)
                .set("blessed", "v")
                .bytes();
    }

    /** The key "bits": 1 and 300 in a list, 65,536 + 8 to 11 in a run, and every eighth from 3 * 65,536 on and the one behind. */
    public static byte[] bitmap() {
        byte[] dense = new byte[8192];
        Arrays.fill(dense, (byte) 3);
        byte[] roaring = new RdbBytes()
                .eight(1)
                .four(0)
                .four(12_347 | 2 << 16)
                .octets(0b010)
                .four(1 << 16)
                .four(1 | 3 << 16)
                .four(3 | (2 * 8192 - 1) << 16)
                .four(1 | 300 << 16)
                .octets(1, 0, 8, 0, 3, 0)
                .raw(dense)
                .bytes();
        return key(new RdbBytes(), 33, "bits")
                .length(BITMAP_BYTES)
                .length(roaring.length)
                .raw(roaring)
                .bytes();
    }

    /** The set k of type 34, 35 or Valkey's 24, whose member a stays and whose member b expires. */
    private static RdbBytes set(int type) {
        RdbBytes out = key(new RdbBytes(), type, "k");
        return switch (type) {
            case 34 ->
                packed(
                        out.eight(LATER),
                        new ListpackBytes().text("b").number(LATER).text("a").number(0));
            case 35 ->
                out.eight(LATER).length(2).length(0).string("a").length(1).string("b");
            default -> out.length(2).string("a").eight(-1).string("b").eight(LATER);
        };
    }

    /** The key k with a type or an opcode that no server of the tests can hold as it is. */
    public static byte[] key(int code) {
        RdbBytes out = new RdbBytes();
        switch (code) {
            case 23 ->
                key(out, 23, "k").length(1).string("/a").length(1).string("f").string("v");
            case 28 -> {
                key(out, 28, "k").length(4).length(1).length(9);
                out.length(0).length(0).string("text").length(1).length(1).eight(7);
                out.length(2).length(2).eight(0).length(1L << 40).length(3).string("s");
            }
            case 243 ->
                out.octets(243)
                        .length(1)
                        .four(77)
                        .length(5)
                        .string("note")
                        .length(0)
                        .set("k", "v");
            default -> out = set(code);
        }
        return out.bytes();
    }
}
