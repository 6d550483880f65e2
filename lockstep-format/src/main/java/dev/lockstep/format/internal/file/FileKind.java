package dev.lockstep.format.internal.file;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Map;

/** Detects from its magic bytes whether a file is an RDB snapshot, an AOF file, or an unsupported format. */
final class FileKind {

    private static final String UNPACK_HINT = "; only uncompressed and gzip files are supported. Extract it first";
    private static final int TAR_MAGIC_OFFSET = 257;

    /** The first bytes of the files that people mistake for a server's. */
    private static final Map<String, String> ERRORS_BY_MAGIC = Map.of(
            "VCS", "is a compressed RDB file from Valkey 9.2 or later. Load it into a server, and save it uncompressed",
            "PK\3\4", "is a zip archive" + UNPACK_HINT,
            "BZh", "is compressed with bzip2" + UNPACK_HINT,
            "\u00fd7zXZ", "is compressed with xz" + UNPACK_HINT,
            "(\u00b5/\u00fd", "is compressed with zstd" + UNPACK_HINT,
            "\4\"M\30", "is compressed with lz4" + UNPACK_HINT);

    private FileKind() {}

    /**
     * Whether the file starts with an RDB snapshot. If not, it is to be read as AOF commands.
     *
     * @param standalone whether no manifest lists the file
     * @throws OperatorNeededException if a standalone file is neither
     */
    static boolean isSnapshot(DataFile file, boolean standalone) throws IOException {
        byte[] bytes = file.readBytes(0, TAR_MAGIC_OFFSET + 5);
        String head = new String(bytes, StandardCharsets.ISO_8859_1);
        if (head.startsWith("REDIS") || head.startsWith("VALKEY")) {
            return true;
        }
        if (head.startsWith("*") || head.startsWith("#") || (!standalone && !head.startsWith("VCS"))) {
            // A listed .rdb file counts as a (damaged) snapshot even without the magic bytes. Otherwise a file
            // truncated to zero bytes would pass as an empty AOF file.
            return !standalone && hasRdbExtension(file.path());
        }
        throw new OperatorNeededException(file.path() + " " + describeOtherFormat(head));
    }

    static boolean hasRdbExtension(Path file) {
        return file.toString().matches("(?is).*\\.rdb(\\.gz)?");
    }

    private static String describeOtherFormat(String head) {
        for (Map.Entry<String, String> error : ERRORS_BY_MAGIC.entrySet()) {
            if (head.startsWith(error.getKey())) {
                return error.getValue();
            }
        }
        if (head.startsWith("ustar", TAR_MAGIC_OFFSET)) {
            return "is a tar archive" + UNPACK_HINT;
        }
        return (head.isEmpty() ? "is empty" : "is not an RDB or AOF file")
                + "; expected it to start with REDIS, VALKEY or a command. Check the path";
    }
}
