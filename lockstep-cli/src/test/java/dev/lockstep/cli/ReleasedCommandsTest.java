package dev.lockstep.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;

/** What scripts may type, and how it ends, as far as no server is needed: all of it stays. */
class ReleasedCommandsTest {
    private static final String NEEDS = " needs ";

    @TempDir
    private Path temp;

    /** A line for everything that can be relied on. */
    private static TreeSet<String> options() {
        TreeSet<String> lines = new TreeSet<>();
        List<CommandLine> commands = new ArrayList<>(List.of(Main.commandLine()));
        commands.addAll(commands.get(0).getSubcommands().values());
        for (CommandLine command : commands) {
            CommandSpec spec = command.getCommandSpec();
            for (OptionSpec option : spec.options()) {
                for (String name : option.names()) {
                    describe(spec.name() + " ", name, option, lines);
                }
            }
            spec.positionalParameters()
                    .forEach(each -> describe(spec.name() + " ", "argument " + each.index(), each, lines));
        }
        return lines;
    }

    private static void describe(String command, String name, ArgSpec argument, TreeSet<String> lines) {
        for (int values = 0; values <= Math.min(2, argument.arity().max()); values++) {
            if (values >= argument.arity().min()) {
                lines.add(command + name + " takes " + values);
            }
        }
        if (argument.isMultiValue()) {
            lines.add(command + name + " may be repeated");
        }
        if (argument.required()) {
            lines.add(command + NEEDS.strip() + " " + name);
        }
        Object usual = argument.initialValue();
        if (usual instanceof String || usual instanceof Path || usual instanceof Duration || usual instanceof Enum<?>) {
            lines.add(command + name + " is " + usual + " if not given");
        }
    }

    @Test
    void everyOptionIsStillThereAndNoneIsNeededThatWasNot() throws IOException {
        Path recording = Released.recording();
        if (recording != null) {
            Files.write(recording.resolve("options.txt"), options());
        }
        TreeSet<String> now = options();
        for (Path version : Released.versions()) {
            List<String> then = Files.readAllLines(version.resolve("options.txt"));
            assertThat(then.stream().filter(line -> !line.contains(NEEDS) && !now.contains(line)))
                    .as(
                            "What scripts written for %s type. Keep the option (hidden, if there is a better one), and"
                                    + " let it do what it did",
                            version.getFileName())
                    .isEmpty();
            assertThat(now.stream()
                            .filter(line -> line.contains(NEEDS) && !then.contains(line))
                            .filter(line -> then.stream().anyMatch(old -> old.startsWith(line.split(" ")[0] + " "))))
                    .as("What scripts written for %s do not give. Let it have a default", version.getFileName())
                    .isEmpty();
        }
    }

    /** In {@code commands.txt} lines are added, never changed. There nobody listens at PORT, and DIR has a password file. */
    @Tag("long")
    @Test
    @DisabledOnOs(value = OS.WINDOWS, disabledReason = "Requires Linux or macOS: POSIX file modes")
    void everyCommandLineEndsAsItDid() throws IOException {
        Path secret = Files.writeString(temp.resolve("secret"), "s3cret\n");
        Files.setPosixFilePermissions(secret, PosixFilePermissions.fromString("rw-------"));
        List<String> broken = new ArrayList<>();
        try (Socket nobodyListens = new Socket()) {
            nobodyListens.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
            String port = String.valueOf(nobodyListens.getLocalPort());
            for (String line : Files.readAllLines(Released.FOLDER.resolve("commands.txt"))) {
                String[] words = line.replace("PORT", port)
                        .replace("DIR", temp.toString())
                        .split(" ");
                Run run = Run.of(Arrays.copyOfRange(words, 1, words.length));
                if (run.code() != Integer.parseInt(words[0])) {
                    broken.add(line + "\n  now ends with " + run.code() + ": " + run.err());
                }
            }
        }
        assertThat(broken)
                .as("Command lines of scripts, and the exit codes that they know. Let each mean what it meant")
                .isEmpty();
    }

    /** A campaign that already has all its results, so that no server is started. */
    @Test
    void aCampaignOfAReleasedVersionIsGoneOnWith() throws IOException {
        Path results = Released.FOLDER.resolve("471e93b/results.tsv");
        Path copy = Files.copy(results, temp.resolve("results.tsv"));
        String line =
                "drill --campaign 2 --seed 1 --duration 8s --faults pause-replica --rate 200 --threads 4 --json --out "
                        + temp;
        Released.holds("drill-campaign", Run.of(line.split(" ")));
        assertThat(copy).hasSameTextualContentAs(results);
    }

    @Test
    void everyRecordingIsHeldAgainstARun() throws IOException {
        StringBuilder tests = new StringBuilder();
        try (Stream<Path> files = Files.walk(Path.of("src/test/java/dev/lockstep/cli"))) {
            for (Path file : files.filter(Files::isRegularFile).toList()) {
                tests.append(Files.readString(file));
            }
        }
        for (Path version : Released.versions()) {
            try (Stream<Path> files = Files.list(version)) {
                assertThat(files.map(file -> file.getFileName().toString())
                                .filter(name -> name.endsWith(".json") || name.endsWith("-meters.txt"))
                                .filter(name -> !Pattern.compile(
                                                "Released\\.\\w+\\(\\s*\"" + name.replaceFirst("\\..*", "\""))
                                        .matcher(tests)
                                        .find()))
                        .as("recordings of %s that no test asks for", version.getFileName())
                        .isEmpty();
            }
        }
    }
}
