package dev.lockstep.format.internal.rdb;

import static dev.lockstep.format.internal.rdb.MadeSnapshots.LATER;

/** Whole RDB files of releases that tests cannot start, made by the layouts in their sources. */
public final class MadeFiles {

    /** With its header, an entry of 16,383 bytes. */
    public static final String AMBIGUOUS_ELEMENT = "x".repeat(16_378);

    private MadeFiles() {}

    /** Redis 8.8.0's list "list" and hash "hash", which both have a, {@link #AMBIGUOUS_ELEMENT}, b and c. */
    public static byte[] narrowListpacks() {
        byte[] listpack = new ListpackBytes()
                .narrow()
                .text("a")
                .text(AMBIGUOUS_ELEMENT)
                .text("b")
                .text("c")
                .bytes();
        RdbBytes out = RdbBytes.of("REDIS0014");
        out.octets(18)
                .string("list")
                .length(1)
                .length(2)
                .length(listpack.length)
                .raw(listpack);
        return out.octets(16)
                .string("hash")
                .length(listpack.length)
                .raw(listpack)
                .end();
    }

    /** The hashes h22 and h23 of Redis 7.4-rc1. Each has a = x, which expires {@link MadeSnapshots#LATER}, and b = y. */
    public static byte[] releaseCandidateHashes() {
        RdbBytes out = RdbBytes.of("REDIS0012").octets(22).string("h22").length(2);
        out.length(LATER).string("a").string("x").length(0).string("b").string("y");
        byte[] listpack = new ListpackBytes()
                .text("a")
                .text("x")
                .number(LATER)
                .text("b")
                .text("y")
                .number(0)
                .bytes();
        return out.octets(23)
                .string("h23")
                .length(listpack.length)
                .raw(listpack)
                .end();
    }

    /**
     * The file of a Valkey 9.2 replica after a forkless sync. In the end, database 0 has counter = 3, again = new, and expiring = ab, which
     * expires {@link MadeSnapshots#LATER}. Database 1 has only late = 1.
     */
    public static byte[] forklessSync() {
        RdbBytes out = RdbBytes.of("VALKEY081").note("valkey-ver", "9.2.2");
        out.selectDb(0).set("counter", "1").set("gone", "1").selectDb(1).set("flushed", "1");
        command(out.selectDb(0), "INCR counter");
        command(out, "DEL again");
        command(out, "MULTI");
        out.set("again", "new").octets(252).eight(LATER).set("expiring", "a");
        command(out, "APPEND expiring b");
        command(out, "INCR counter");
        command(out, "EXEC");
        command(out.selectDb(1), "FLUSHDB");
        out.set("late", "1");
        command(out.selectDb(0), "DEL gone");
        return out.end();
    }

    private static void command(RdbBytes out, String line) {
        String[] words = line.split(" ", -1);
        out.octets(242).text("*" + words.length + "\r\n");
        for (String word : words) {
            out.text("$" + word.length() + "\r\n" + word + "\r\n");
        }
    }

    /** The keys "before" and "after", and between them one whose name is the letter n, so many times. */
    public static byte[] longName(int length) {
        RdbBytes out = RdbBytes.of("REDIS0009").set("before", "1");
        return out.octets(0)
                .compressed('n', length)
                .string("1")
                .set("after", "1")
                .end();
    }

    /** A key of a type that no release has. */
    public static byte[] unknownType(int code) {
        return RdbBytes.of("REDIS0012").octets(code).string("k").string("v").end();
    }
}
