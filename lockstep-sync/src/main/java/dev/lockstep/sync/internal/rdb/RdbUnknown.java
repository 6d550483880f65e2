package dev.lockstep.sync.internal.rdb;

/** Explains a byte in a snapshot that stops the reader: what it means, if that is known, and what to do. */
final class RdbUnknown {

    private static final String UPGRADE =
            "Upgrade the source to the release, or delete what was made before it, and start the copy again.";

    private RdbUnknown() {}

    static String of(int code, RdbFormat format) {
        return switch (code) {
            case 6 -> "type byte 6, a module's value as release candidates of Redis 4.0 wrote it. " + UPGRADE;
            case 22, 23 ->
                "type byte " + code + ", "
                        + (format.isValkey()
                                ? "which Valkey keeps for later. "
                                : "a hash with field TTLs as release candidates of Redis 7.4 wrote it. ")
                        + UPGRADE;
            case 243 ->
                format.isValkey()
                        ? "byte 243, slots that are being imported. Wait until CLUSTER GETSLOTMIGRATIONS shows none under"
                                + " way, and start the copy again."
                        : "byte 243, notes of a module on the key behind it, which RESTORE cannot carry everywhere. Unload"
                                + " the module at the source, or copy without it.";
            case 246 -> "byte 246, a function library as release candidates of Redis 7.0 wrote it. " + UPGRADE;
            default ->
                (code < 240 ? "type byte " : "byte ") + code + ", which is unknown in snapshots of "
                        + format.servers()
                        + ". Its length is unknown too, so nothing behind it can be read. Use a version of"
                        + " Lockstep that knows it.";
        };
    }
}
