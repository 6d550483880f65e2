package dev.lockstep.format.internal.rdb;

/** Explains a byte in a snapshot that stops the reader: what it means, if that is known, and what to do. */
final class UnknownOpcodes {

    private static final String UPGRADE =
            "Stable releases do not read it either. Delete that data on a server of the release candidate, and take a new snapshot.";

    private UnknownOpcodes() {}

    static String explain(int code, RdbFormat format) {
        return switch (code) {
            case 6 -> "type byte 6, a module value written by a release candidate of Redis 4.0. " + UPGRADE;
            case 242 ->
                format.supports(EmbeddedCommand.SINCE)
                        ? "opcode 242, a command embedded in the snapshot. Lockstep does not request these from a source, but a"
                                + " proxy may have. Connect to the source directly."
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
