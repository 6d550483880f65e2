package dev.lockstep.sync.internal.archive;

import dev.lockstep.sync.internal.trouble.OperatorNeededException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * The file that makes a folder a backup: the number of its format, and whose data it holds. Immutable.
 *
 * @param deployment for people, without secrets
 * @param identity by which a later backup recognises the deployment
 */
record FolderHead(String deployment, String identity) {

    static final String FILE = "lockstep-backup";
    private static final int FORMAT = 1;

    static FolderHead read(Path folder) throws IOException {
        Path file = folder.resolve(FILE);
        List<String> lines = new String(Files.readAllBytes(file), StandardCharsets.UTF_8)
                .lines()
                .toList();
        if (lines.isEmpty() || !lines.get(0).matches(FILE + " [1-9]\\d{0,8}")) {
            throw new OperatorNeededException(file + " is damaged; expected the first line '" + FILE + " " + FORMAT
                    + "'. Take that file from another copy of the backup");
        }
        int format = Integer.parseInt(lines.get(0).substring(FILE.length() + 1));
        if (format > FORMAT) {
            throw new OperatorNeededException("The backup in " + folder + " has format " + format
                    + ", and this release of Lockstep reads format " + FORMAT
                    + ". Use the release that wrote it, or a later one");
        }
        return new FolderHead(value(lines, "deployment "), value(lines, "identity "));
    }

    private static String value(List<String> lines, String word) {
        return lines.stream()
                .filter(line -> line.startsWith(word))
                .map(line -> line.substring(word.length()))
                .findFirst()
                .orElse("");
    }

    void write(Path folder) throws IOException {
        PrivateFiles.replace(
                folder.resolve(FILE),
                FILE + " " + FORMAT + "\ndeployment " + deployment + "\nidentity " + identity + "\n");
    }
}
