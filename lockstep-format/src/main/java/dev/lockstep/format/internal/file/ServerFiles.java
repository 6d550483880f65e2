package dev.lockstep.format.internal.file;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The RDB and AOF files that together hold the data of one server.
 *
 * @param name the single file or the manifest, for messages
 * @param parts the files, in load order
 * @param slots the slots whose keys are loaded; null for all. In a backup, a migrating slot belongs to two shards
 * @param importing those slots that the server did not own yet. If the owner has the same key, the owner's wins
 * @param secretNames the server's {@code rename-command} names; the files use the standard names
 */
public record ServerFiles(
        Path name, List<Part> parts, @Nullable BitSet slots, BitSet importing, Set<String> secretNames) {

    public ServerFiles(Path name, List<Part> parts, @Nullable BitSet slots) {
        this(name, parts, slots, new BitSet(), Set.of());
    }

    /**
     * One file: a snapshot, commands, or a snapshot followed by commands.
     *
     * @param path its path, possibly without the {@code .gz} suffix
     * @param length how many uncompressed bytes to use; {@link #WHOLE} for all
     * @param sha256 the expected hash of the whole uncompressed file; null if unknown
     */
    public record Part(Path path, long length, @Nullable String sha256) {
        public static final long WHOLE = Long.MAX_VALUE;
    }

    public static ServerFiles ofFile(Path file) {
        return new ServerFiles(file, List.of(new Part(file, Part.WHOLE, null)), null);
    }

    /** @throws OperatorNeededException if the manifest cannot be read */
    static ServerFiles ofManifest(Path manifest) {
        List<Part> parts = new ArrayList<>();
        for (Manifest.Entry entry : Manifest.read(manifest).entries()) {
            String sha256 = entry.attributes().get("sha256");
            parts.add(new Part(manifest.resolveSibling(entry.file()), Part.WHOLE, sha256));
        }
        return new ServerFiles(manifest, List.copyOf(parts), null);
    }
}
