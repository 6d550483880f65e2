package dev.lockstep.sync.internal.file;

import dev.lockstep.sync.internal.failure.OperatorNeededException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Map;

/** Tells by its first bytes what a file holds. */
final class FileKind {

    private static final String UNPACK = "; expected a plain file, or one packed by gzip. Unpack it first";
    private static final int TAR_MAGIC = 257;

    /** The first bytes of the files that people mistake for a server's. */
    private static final Map<String, String> OTHERS = Map.of(
            "VCS", "is a packed file of Valkey 9.2 or later. Have a server load it, and save it without that packing",
            "PK\3\4", "is a zip archive" + UNPACK,
            "BZh", "is packed by bzip2" + UNPACK,
            "\u00fd7zXZ", "is packed by xz" + UNPACK,
            "(\u00b5/\u00fd", "is packed by zstd" + UNPACK,
            "\4\"M\30", "is packed by lz4" + UNPACK);

    private FileKind() {}

    /**
     * Whether it begins with a snapshot. If not, it is to be read as commands.
     *
     * @param alone whether no manifest lists it
     * @throws OperatorNeededException if it is alone, and is neither
     */
    static boolean isSnapshot(DataFile file, boolean alone) throws IOException {
        byte[] bytes = file.bytes(0, TAR_MAGIC + 5);
        String head = new String(bytes, StandardCharsets.ISO_8859_1);
        if (head.startsWith("REDIS") || head.startsWith("VALKEY")) {
            return true;
        }
        boolean namedSnapshot = String.valueOf(file.path()).matches("(?is).*\\.rdb(\\.gz)?");
        if (head.startsWith("*") || head.startsWith("#") || (!alone && !head.startsWith("VCS"))) {
            // A base that was cut to nothing must not pass for a file without commands.
            return !alone && namedSnapshot;
        }
        String what = OTHERS.entrySet().stream()
                .filter(other -> head.startsWith(other.getKey()))
                .map(Map.Entry::getValue)
                .findFirst()
                .orElse(
                        head.startsWith("ustar", TAR_MAGIC)
                                ? "is a tar archive" + UNPACK
                                : (head.isEmpty() ? "is empty" : "is no file of a server")
                                        + "; expected REDIS or VALKEY at its beginning, or a command. Check the path");
        throw new OperatorNeededException(file.path() + " " + what);
    }
}
