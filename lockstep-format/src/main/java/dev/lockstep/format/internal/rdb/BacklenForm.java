package dev.lockstep.format.internal.rdb;

import dev.lockstep.topology.internal.ServerVersion;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;

/**
 * The form of a listpack's backlens that a server must be sent. A backlen ends each entry with the entry's length, in groups of seven bits.
 *
 * <p>For an entry of exactly 16,383, 2,097,151 or 268,435,455 bytes, most releases write a leading group of zeros. Redis 8.8.0 to 8.8.4 and
 * 8.10.0 to 8.10.3, and Valkey 9.1.0 to 9.1.2, omit it. A server that gets the other form refuses it, or aborts at the first read.
 */
public enum BacklenForm {
    /* The later patch releases of those three read both forms. They get the narrow one too, since a replica may still lack the patch. */

    WIDE(0),
    /** A patched Redis expects the narrow form only under the RDB versions 14 and 15. */
    NARROW_REDIS(14),
    NARROW_VALKEY(0),
    /** The primaries of a cluster disagree, as in the middle of an upgrade. */
    MIXED(0);

    /** No shorter listpack has an entry whose backlen has two forms. */
    static final int MIN_AMBIGUOUS_BYTES = 16_383;

    /** The first byte of an ambiguous backlen in the narrow form. All further bytes have every bit set. */
    private static final int NARROW_START = 0x7f;

    /** The lowest RDB version for a payload with an ambiguous backlen. */
    final int minVersion;

    BacklenForm(int minVersion) {
        this.minVersion = minVersion;
    }

    /** The form that all these servers read. */
    public static BacklenForm of(Collection<ServerVersion> servers) {
        List<BacklenForm> forms =
                servers.stream().map(BacklenForm::of).distinct().toList();
        return forms.size() == 1 ? forms.get(0) : MIXED;
    }

    private static BacklenForm of(ServerVersion server) {
        if (server.isValkey()) {
            return server.atLeast(9, 1) && !server.atLeast(9, 2) ? NARROW_VALKEY : WIDE;
        }
        return server.atLeast(8, 8) && !server.atLeast(8, 11) ? NARROW_REDIS : WIDE;
    }

    static boolean isAmbiguous(long entryBytes) {
        return entryBytes == (1 << 14) - 1 || entryBytes == (1 << 21) - 1 || entryBytes == (1 << 28) - 1;
    }

    /** The length of the stored backlen that begins with this byte, in either form. */
    static int storedBytes(long entryBytes, int firstByte) {
        return groups(entryBytes) + (isAmbiguous(entryBytes) && firstByte != NARROW_START ? 1 : 0);
    }

    private static int groups(long entryBytes) {
        return (Long.SIZE - Long.numberOfLeadingZeros(entryBytes) + 6) / 7;
    }

    /** The backlen of an entry that {@link #isAmbiguous}. */
    byte[] encode(long entryBytes) {
        byte[] backlen = new byte[groups(entryBytes) + (this == WIDE ? 1 : 0)];
        Arrays.fill(backlen, (byte) 0xff);
        backlen[0] = (byte) (this == WIDE ? 0 : NARROW_START);
        return backlen;
    }
}
