package dev.lockstep.sync.internal.file;

import dev.lockstep.sync.internal.failure.OperatorNeededException;
import java.nio.file.Path;
import java.util.BitSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The files that together hold the data of one server.
 *
 * @param name the file or the manifest, for messages
 * @param parts in the order in which a server loads them
 * @param slots of the keys that count; null if all do. Shards of a backup share the slots that were moving
 * @param importing those of its slots that it did not own yet. A key that their owner has too is taken from the owner
 * @param secretNames that its server had for commands, which the files have under their true names
 */
public record ServerFiles(
        Path name, List<Part> parts, @Nullable BitSet slots, BitSet importing, Set<String> secretNames) {

    public ServerFiles(Path name, List<Part> parts, @Nullable BitSet slots) {
        this(name, parts, slots, new BitSet(), Set.of());
    }

    /**
     * A snapshot, commands, or a snapshot with commands after it.
     *
     * @param path where it is, or its name without {@code .gz}
     * @param length how many of its unpacked bytes count; {@link #WHOLE} if all do
     * @param sha256 of all its unpacked bytes; null if none was noted
     */
    public record Part(Path path, long length, @Nullable String sha256) {
        public static final long WHOLE = Long.MAX_VALUE;
    }

    static ServerFiles ofFile(Path file) {
        return new ServerFiles(file, List.of(new Part(file, Part.WHOLE, null)), null);
    }

    /** @throws OperatorNeededException if the manifest cannot be read */
    static ServerFiles ofManifest(Path manifest) {
        return new ServerFiles(
                manifest,
                Manifest.read(manifest).entries().stream()
                        .map(entry -> new Part(
                                manifest.resolveSibling(entry.file()),
                                Part.WHOLE,
                                entry.pairs().get("sha256")))
                        .toList(),
                null);
    }
}
