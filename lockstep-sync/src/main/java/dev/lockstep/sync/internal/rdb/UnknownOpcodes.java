package dev.lockstep.sync.internal.rdb;

/** Explains a byte in a snapshot that stops the reader: what it means, if that is known, and what to do. */
final class UnknownOpcodes {

    private static final String UPGRADE =
            "Upgrade the source to the release, or delete what was made before it, and start the copy again.";

    private UnknownOpcodes() {}

    static String explain(int code, RdbFormat format) {
        return switch (code) {
            case 6 -> "type byte 6, a module's value as release candidates of Redis 4.0 wrote it. " + UPGRADE;
            case 22, 23 ->
                format.isValkey()
                        ? unknown(code, format)
                        : "type byte " + code + ", a hash with field TTLs as release candidates of Redis 7.4 wrote it. "
                                + UPGRADE;
            case 242 ->
                format.isValkey()
                        ? "byte 242, a command within the snapshot. Valkey 9.2 sends these only to a replica that asks for"
                                + " them, and sync does not ask. Connect to the source without a proxy in between."
                        : unknown(code, format);
            case 246 -> "byte 246, a function library as release candidates of Redis 7.0 wrote it. " + UPGRADE;
            default -> unknown(code, format);
        };
    }

    private static String unknown(int code, RdbFormat format) {
        return (code < 240 ? "type byte " : "byte ") + code + ", which is unknown in snapshots of " + format.releases()
                + ". Its length is unknown too, so nothing behind it can be read. Use a version of Lockstep that knows it.";
    }
}
