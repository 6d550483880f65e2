package dev.lockstep.format.internal.file;

import dev.lockstep.format.internal.failure.OperatorNeededException;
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

/** Finds the RDB and AOF files at a path given by the user, grouped by server. */
public final class FileSearch {

    /** Enough for {@code node-1/data/appendonlydir}. */
    private static final int MAX_DEPTH = 3;

    private final Consumer<String> warnings;
    private final Consumer<String> missingShards;

    /**
     * @param warnings receives a message for each skipped file
     * @param missingShards receives a message for each shard that a folder's {@code nodes.json} lists without a file
     */
    public FileSearch(Consumer<String> warnings, Consumer<String> missingShards) {
        this.warnings = warnings;
        this.missingShards = missingShards;
    }

    /** @throws OperatorNeededException if there are none */
    public List<ServerFiles> find(Path path) {
        try {
            BasicFileAttributes attributes = Files.readAttributes(path, BasicFileAttributes.class);
            if (attributes.isOther()) {
                throw new OperatorNeededException(path
                        + " is a pipe or a device; a regular file is required, because the input is read twice. Save the"
                        + " input to a file first");
            }
            List<ServerFiles> servers =
                    attributes.isDirectory() ? searchFolder(path, MAX_DEPTH) : List.of(fromFile(path));
            if (servers.isEmpty()) {
                throw new OperatorNeededException(path + " contains no .rdb, .aof or .manifest file."
                        + " If the file has another name, specify its full path");
            }
            return servers;
        } catch (IOException e) {
            String file = e instanceof FileSystemException fileError ? fileError.getFile() : null;
            throw DataFile.unreadable(file == null ? path : Path.of(file), e);
        }
    }

    private static ServerFiles fromFile(Path file) {
        if (hasSuffix(file, ".incr.aof")) {
            throw new OperatorNeededException(
                    file + " is an incremental AOF file, which is incomplete without its base file."
                            + " Specify its directory or its manifest");
        }
        return hasSuffix(file, ".manifest") ? ServerFiles.ofManifest(file) : ServerFiles.ofFile(file);
    }

    /** Takes a folder's AOF data, which is more recent, or else its snapshots. Without either, it searches the subfolders. */
    private List<ServerFiles> searchFolder(Path folder, int depth) throws IOException {
        List<Path> entries = list(folder);
        // This entry marks a Lockstep backup, whose subfolders must not be mistaken for separate servers.
        if (entries.contains(folder.resolve("lockstep-backup"))) {
            throw new OperatorNeededException(folder + " is a Lockstep backup. To load it, specify the backup"
                    + " directory itself, not a parent directory");
        }
        List<Path> manifests = filesWithSuffix(entries, ".manifest");
        // Beside a manifest, an .rdb file is the base of the AOF, and no snapshot of its own.
        List<Path> snapshots = manifests.isEmpty() ? filesWithSuffix(entries, ".rdb") : List.of();
        List<Path> aofSources = manifests.isEmpty() ? findAofSources(entries, !snapshots.isEmpty()) : manifests;
        if (!aofSources.isEmpty() && !snapshots.isEmpty()) {
            warnings.accept(snapshots.get(0) + " is ignored, because " + aofSources.get(0)
                    + " takes precedence. If the server ran without appendonly, specify the RDB file itself");
        }
        List<ServerFiles> servers = new ArrayList<>();
        for (Path file : aofSources.isEmpty() ? snapshots : aofSources) {
            servers.add(fromFile(file));
        }
        if (servers.isEmpty() && depth > 0) {
            for (Path subfolder : entries.stream().filter(Files::isDirectory).toList()) {
                servers.addAll(searchFolder(subfolder, depth - 1));
            }
        }
        for (Path nodes : filesWithSuffix(entries, NodesJson.FILE_NAME)) {
            NodesJson.describeMissingShards(nodes, servers).forEach(missingShards);
        }
        return servers;
    }

    /** For a server's data folder: the manifests in its subfolders, or else its single AOF files of servers before 7.0. */
    private static List<Path> findAofSources(List<Path> entries, boolean hasSnapshots) throws IOException {
        List<Path> singleFiles = filesWithSuffix(entries, ".aof");
        if (!hasSnapshots && singleFiles.isEmpty()) {
            return List.of(); // not a data folder
        }
        List<Path> manifests = new ArrayList<>();
        for (Path entry : entries) {
            // An unreadable appendonlydir is listed anyway, so that the search fails and does not take older data.
            if (Files.isDirectory(entry)
                    && (Files.isReadable(entry) || lowerCaseName(entry).equals("appendonlydir"))) {
                manifests.addAll(filesWithSuffix(list(entry), ".manifest"));
            }
        }
        return manifests.isEmpty() ? singleFiles : manifests;
    }

    /** Lists a folder without hidden files, the temp-* files that a server has not finished, and lost+found, which only root may read. */
    private static List<Path> list(Path folder) throws IOException {
        try (Stream<Path> files = Files.list(folder)) {
            return files.filter(file -> !lowerCaseName(file).matches("\\..*|temp-.*|lost\\+found"))
                    .sorted()
                    .toList();
        }
    }

    /** Skips a {@code .gz} file whose uncompressed version is also present. */
    private static List<Path> filesWithSuffix(List<Path> files, String suffix) {
        return files.stream()
                .filter(file -> hasSuffix(file, suffix) && Files.isRegularFile(file))
                .filter(file ->
                        files.stream().noneMatch(plain -> lowerCaseName(file).equals(lowerCaseName(plain) + ".gz")))
                .toList();
    }

    private static boolean hasSuffix(Path file, String suffix) {
        return lowerCaseName(file).endsWith(suffix) || lowerCaseName(file).endsWith(suffix + ".gz");
    }

    private static String lowerCaseName(Path file) {
        return String.valueOf(file.getFileName()).toLowerCase(Locale.ROOT);
    }
}
