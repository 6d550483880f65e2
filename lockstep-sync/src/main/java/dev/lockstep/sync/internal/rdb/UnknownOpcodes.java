package dev.lockstep.sync.internal.rdb;

/** Explains a byte in a snapshot that stops the reader: what it means, if that is known, and what to do. */
final class UnknownOpcodes {

    private static final String UPGRADE =
            "Upgrade the source to a stable version, or delete the data written by the release candidate."
                    + " Then restart the sync.";

    private UnknownOpcodes() {}

    static String explain(int code, RdbFormat format) {
        return switch (code) {
            case 6 -> "type byte 6, a module value written by a release candidate of Redis 4.0. " + UPGRADE;
            case 22, 23 ->
                format.isValkey()
                        ? unknown(code, format)
                        : "type byte " + code + ", a hash with field TTLs written by a release candidate of Redis 7.4. "
                                + UPGRADE;
            case 242 ->
                format.isValkey()
                        ? "opcode 242, a command embedded in the snapshot. Sync does not support or request embedded"
                                + " commands; a proxy may have requested them. Connect to the source directly."
                        : unknown(code, format);
            case 246 -> "opcode 246, a function library written by a release candidate of Redis 7.0. " + UPGRADE;
            default -> unknown(code, format);
        };
    }

    private static String unknown(int code, RdbFormat format) {
        return (code < 240 ? "type byte " : "opcode ") + code + ", which is unknown in snapshots of "
                + format.releases()
                + ". Upgrade Lockstep to a version that supports this server.";
    }
}
