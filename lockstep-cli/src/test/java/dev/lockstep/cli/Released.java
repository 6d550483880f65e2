package dev.lockstep.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.SerializationFeature;
import tools.jackson.databind.json.JsonMapper;

/**
 * What the commands of released versions printed and how they ended: scripts rely on it. With {@code -Dlockstep.release=0.2.0}
 * the present ones are recorded as those of 0.2.0.
 */
public final class Released {

    static final Path FOLDER = Path.of("src/test/resources/released");

    /** Such as a role or a verdict: a script compares it. All else is a measurement, an address, or meant for people. */
    private static final Pattern WORD = Pattern.compile("[A-Za-z_-]+");

    /** The folder of one run of a test, which says nothing to later ones. */
    private static final Pattern TEMPORARY =
            Pattern.compile(Pattern.quote(Path.of(System.getProperty("java.io.tmpdir")) + "/") + "[\\w-]+");

    private static final JsonMapper JSON =
            JsonMapper.builder().enable(SerializationFeature.INDENT_OUTPUT).build();

    private Released() {}

    /** The versions, oldest first. */
    static List<Path> versions() throws IOException {
        try (Stream<Path> files = Files.list(FOLDER)) {
            return files.filter(Files::isDirectory).sorted().toList();
        }
    }

    /** The folder of the version that is being released; null in every other build. */
    static Path recording() throws IOException {
        String version = System.getProperty("lockstep.release", "");
        return version.isEmpty() ? null : Files.createDirectories(FOLDER.resolve(version));
    }

    /**
     * Fails unless the command ended with the recorded exit code, and its last line has every recorded field.
     *
     * @param varying fields whose value is another one each time, or null: {@code kind}, or {@code events.kind} for those of events
     */
    public static void holds(String name, Run run, String... varying) throws IOException {
        holds(name, Map.of("exitCode", run.code(), "out", JSON.readTree(last(run.out()))), varying);
    }

    /** As above, of a command whose exit code varies, or that has not ended yet. */
    public static void holds(String name, String out, String... varying) throws IOException {
        holds(name, Map.of("out", JSON.readTree(out)), varying);
    }

    /** Fails unless a reply to {@code /metrics} has every recorded meter, with its type and the same labels. */
    public static void hasMeters(String name, String reply) throws IOException {
        Set<String> now = new TreeSet<>();
        String type = "";
        for (String line : reply.lines().toList()) {
            if (line.startsWith("# TYPE ")) {
                type = line.substring(line.lastIndexOf(' '));
            } else if (line.startsWith("lockstep_")) {
                // Only the values of phase are the same in every run.
                now.add(line.substring(0, line.lastIndexOf(' ')).replaceAll("(?<!phase)=\"[^\"]*\"", "") + type);
            }
        }
        Path recording = recording();
        if (recording != null) {
            Files.write(recording.resolve(name + ".txt"), now);
        }
        for (Path version : versions()) {
            Path file = version.resolve(name + ".txt");
            if (Files.exists(file)) {
                assertThat(now)
                        .as("What dashboards and alerts read, recorded in %s. Keep each meter with its labels", file)
                        .containsAll(Files.readAllLines(file));
            }
        }
    }

    private static String last(String out) {
        return out.lines().reduce("", (earlier, later) -> later);
    }

    private static void holds(String name, Map<String, Object> seen, String... varying) throws IOException {
        JsonNode now = JSON.valueToTree(new TreeMap<>(seen));
        Path recording = recording();
        if (recording != null) {
            Files.writeString(
                    recording.resolve(name + ".json"),
                    TEMPORARY.matcher(JSON.writeValueAsString(now)).replaceAll("/DIR") + "\n");
        }
        for (Path version : versions()) {
            Path file = version.resolve(name + ".json");
            if (Files.exists(file)) {
                List<String> broken = new ArrayList<>();
                compare("", JSON.readTree(Files.readString(file)), now, Set.of(varying), broken);
                assertThat(broken)
                        .as(
                                "What scripts written for %s read, recorded in %s. Keep each field with its type and its"
                                        + " meaning; what is new gets a name of its own",
                                version.getFileName(), file)
                        .isEmpty();
            }
        }
    }

    private static void compare(String path, JsonNode then, JsonNode now, Set<String> varying, List<String> broken) {
        boolean varies = varying.stream()
                .anyMatch(name -> path.replaceAll("\\[\\d+]\\.", ".").endsWith("." + name));
        if (now == null) {
            broken.add(path + " is gone");
        } else if (then.isNull() || (varies && now.isNull())) {
            return;
        } else if (then.getNodeType() != now.getNodeType()) {
            broken.add(path + " was " + then + " and is " + now);
        } else if (varies) {
            return;
        } else if (then.isObject()) {
            then.propertyNames()
                    .forEach(name -> compare(path + "." + name, then.get(name), now.get(name), varying, broken));
        } else if (then.isArray()) {
            for (int i = 0; i < Math.max(Math.min(then.size(), now.size()), Math.min(then.size(), 1)); i++) {
                compare(path + "[" + i + "]", then.get(i), now.get(i), varying, broken);
            }
        } else if (isCompared(path, then) && !then.equals(now)) {
            broken.add(path + " was " + then + " and is " + now);
        }
    }

    private static boolean isCompared(String path, JsonNode value) {
        return value.isBoolean()
                || (value.isString() && WORD.matcher(value.asString()).matches())
                || path.endsWith(".exitCode")
                || path.endsWith(".schemaVersion");
    }
}
