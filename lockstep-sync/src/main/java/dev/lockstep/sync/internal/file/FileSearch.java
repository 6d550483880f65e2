package dev.lockstep.sync.internal.file;

import dev.lockstep.sync.internal.failure.OperatorNeededException;
import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.function.Consumer;
import java.util.stream.Stream;

/** Finds the files of servers at a path that a user has named. */
public final class FileSearch {

    /** Enough for {@code node-1/data/appendonlydir}. */
    private static final int DEPTH = 3;

    private final Consumer<String> warnings;
    private final Consumer<String> missing;

    /**
     * @param warnings learns of the files that are passed over
     * @param missing learns of the shards that a folder lists, but has no file of
     */
    public FileSearch(Consumer<String> warnings, Consumer<String> missing) {
        this.warnings = warnings;
        this.missing = missing;
    }

    /** @throws OperatorNeededException if there are none */
    public List<ServerFiles> at(Path path) {
        try {
            BasicFileAttributes kind = Files.readAttributes(path, BasicFileAttributes.class);
            if (kind.isOther()) {
                throw new OperatorNeededException(path
                        + " is a pipe or a device; expected a file, which can be read twice. Save its bytes first");
            }
            List<ServerFiles> found = kind.isDirectory() ? inFolder(path, DEPTH) : List.of(named(path));
            if (found.isEmpty()) {
                throw new OperatorNeededException(path + " has no file that ends with .rdb, .aof or .manifest."
                        + " If the file has another name, name the file itself");
            }
            return found;
        } catch (IOException e) {
            throw DataFile.unreadable(
                    e instanceof FileSystemException at && at.getFile() != null ? Path.of(at.getFile()) : path, e);
        }
    }

    private static ServerFiles named(Path file) {
        if (ends(file, ".incr.aof")) {
            throw new OperatorNeededException(file + " is an increment, which holds only the changes after its base."
                    + " Name its folder, or its manifest");
        }
        return ends(file, ".manifest") ? ServerFiles.ofManifest(file) : ServerFiles.ofFile(file);
    }

    /** Prefers the append-only files to a snapshot beside them, as a server does: they are more recent. */
    private List<ServerFiles> inFolder(Path folder, int depth) throws IOException {
        List<Path> all = list(folder);
        if (all.contains(folder.resolve("lockstep-backup"))) { // its runs are not shards
            throw new OperatorNeededException(folder + " is a backup. Name that folder itself");
        }
        List<Path> logs = new ArrayList<>(ending(all, ".manifest"));
        List<Path> snapshots = logs.isEmpty() ? ending(all, ".rdb") : List.of();
        List<Path> oldLogs = ending(all, ".aof");
        if (logs.isEmpty() && !(snapshots.isEmpty() && oldLogs.isEmpty())) {
            for (Path inner : all) {
                if (Files.isDirectory(inner)
                        && (Files.isReadable(inner) || name(inner).equals("appendonlydir"))) {
                    logs.addAll(ending(list(inner), ".manifest"));
                }
            }
            logs.addAll(logs.isEmpty() ? oldLogs : List.of());
        }
        if (!logs.isEmpty() && !snapshots.isEmpty()) {
            warnings.accept(snapshots.get(0) + " is not loaded, because " + logs.get(0)
                    + " is beside it. If the server ran without appendonly, name the snapshot itself");
        }
        List<ServerFiles> found = new ArrayList<>();
        for (Path file : logs.isEmpty() ? snapshots : logs) {
            found.add(named(file));
        }
        if (found.isEmpty() && depth > 0) {
            for (Path inner : all.stream().filter(Files::isDirectory).toList()) {
                found.addAll(inFolder(inner, depth - 1));
            }
        }
        for (Path nodes : ending(all, NodesJson.FILE)) {
            NodesJson.lacking(nodes, found).forEach(missing);
        }
        return found;
    }

    /** Leaves out hidden files, a server's unfinished ones, and the folder that only root may read on a volume. */
    private static List<Path> list(Path folder) throws IOException {
        try (Stream<Path> files = Files.list(folder)) {
            return files.filter(file -> !name(file).matches("\\..*|temp-.*|lost\\+found"))
                    .sorted()
                    .toList();
        }
    }

    /** A packed file beside its plain form is the same data. */
    private static List<Path> ending(List<Path> files, String suffix) {
        return files.stream()
                .filter(file -> ends(file, suffix) && Files.isRegularFile(file))
                .filter(file -> files.stream().noneMatch(plain -> name(file).equals(name(plain) + ".gz")))
                .toList();
    }

    private static boolean ends(Path file, String suffix) {
        return name(file).endsWith(suffix) || name(file).endsWith(suffix + ".gz");
    }

    private static String name(Path file) {
        return String.valueOf(file.getFileName()).toLowerCase(Locale.ROOT);
    }
}
