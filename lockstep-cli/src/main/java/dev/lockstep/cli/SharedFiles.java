package dev.lockstep.cli;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.OffsetDateTime;
import java.util.ArrayList;
import java.util.List;
import java.util.zip.GZIPOutputStream;
import picocli.AutoComplete;
import picocli.CommandLine;

/** Writes the folder {@code share} of the packages: man pages, and completion for bash and zsh. The build runs it. */
final class SharedFiles {

    private SharedFiles() {}

    /** @param arguments the folder, the version, and the time of the release */
    public static void main(String[] arguments) throws IOException {
        Path share = Path.of(arguments[0]);
        ManPages pages =
                new ManPages(arguments[1], OffsetDateTime.parse(arguments[2]).toLocalDate());
        CommandLine lockstep = Main.commandLine();
        List<CommandLine> commands = new ArrayList<>(lockstep.getSubcommands().values());
        commands.add(lockstep);
        for (CommandLine command : commands) {
            Path file = resolveAndCreateParents(share, "man/man1/" + ManPages.name(command) + ".1.gz");
            try (OutputStream out = new GZIPOutputStream(Files.newOutputStream(file))) {
                out.write(pages.render(command).getBytes(UTF_8));
            }
        }
        Files.writeString(
                resolveAndCreateParents(share, "bash-completion/completions/lockstep"),
                AutoComplete.bash("lockstep", lockstep));
        Files.writeString(
                resolveAndCreateParents(share, "zsh/site-functions/_lockstep"), ZshCompletion.generate(lockstep));
    }

    private static Path resolveAndCreateParents(Path share, String name) throws IOException {
        Path file = share.resolve(name);
        Files.createDirectories(file.getParent());
        return file;
    }
}
