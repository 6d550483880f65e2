package dev.lockstep.ops;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** What the two jars of the command bundle, and whether it comes with its licences. */
class BundledCodeIT {

    private static final String COMPLETE = "../lockstep-cli/target/lockstep.jar";
    private static final String OPS = "target/lockstep-ops.jar";
    private static final Pattern TEXT = Pattern.compile("[\\w./-]*(/LICENSE|/NOTICE|\\w\\.txt)(\\.txt)?");

    @Tag("long")
    @ParameterizedTest
    @ValueSource(strings = {COMPLETE, OPS})
    void theListOfLicencesHasExactlyTheLibrariesOfTheBillOfMaterials(String file) throws IOException {
        try (FileSystem jar = FileSystems.newFileSystem(Path.of(file))) {
            Set<String> bundled = new TreeSet<>();
            JsonNode bill = new JsonMapper().readTree(Files.readString(jar.getPath("META-INF/sbom/lockstep.cdx.json")));
            bill.get("components").forEach(each -> bundled.add(each.get("group").asString()));
            bundled.remove("dev.lockstep");

            Path list = jar.getPath("META-INF/licenses/libraries/README.txt");
            List<String> rows = Files.readAllLines(list).stream()
                    .filter(line -> line.matches("[a-z][\\w.-]+( \\*)? {2}.*"))
                    .filter(line -> file.equals(COMPLETE) || !line.contains(" * "))
                    .toList();
            assertThat(rows)
                    .as("lockstep-cli/src/licenses/libraries/README.txt")
                    .map(row -> row.substring(0, row.indexOf(' ')))
                    .containsExactlyInAnyOrderElementsOf(bundled);
            assertTextsExist(list, String.join("\n", rows));
            assertThat(Files.readString(jar.getPath("META-INF/LICENSE")))
                    .isEqualTo(Files.readString(Path.of("../LICENSE")));
        }
    }

    @Test
    void theServersOfTheCompleteJarHaveTheirLicences() throws IOException {
        try (FileSystem jar = FileSystems.newFileSystem(Path.of(COMPLETE))) {
            Path list = jar.getPath("META-INF/licenses/servers/README.txt");
            String text = Files.readString(list);
            assertTextsExist(list, text);
            assertThat(servers(jar))
                    .isNotEmpty()
                    .allSatisfy(name -> assertThat(text).contains(name.replaceFirst("(\\d|linux)-[a-z].*", "$1-*")));
        }
    }

    @Test
    void theJarOfThePackagesHasNoServer() throws IOException {
        try (FileSystem jar = FileSystems.newFileSystem(Path.of(OPS))) {
            assertThat(servers(jar)).isEmpty();
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {COMPLETE, OPS})
    void eachJarHasEpollForBothProcessors(String file) throws IOException {
        try (FileSystem jar = FileSystems.newFileSystem(Path.of(file))) {
            for (String processor : List.of("x86_64", "aarch_64")) {
                assertThat(jar.getPath("META-INF/native/libnetty_transport_native_epoll_" + processor + ".so"))
                        .isNotEmptyFile();
            }
        }
    }

    private static void assertTextsExist(Path list, String text) {
        assertThat(TEXT.matcher(text).results().map(MatchResult::group))
                .isNotEmpty()
                .allSatisfy(name -> assertThat(list.resolveSibling(name)).isNotEmptyFile());
    }

    private static List<String> servers(FileSystem jar) throws IOException {
        try (Stream<Path> files = Files.list(jar.getPath(""))) {
            return files.map(Path::toString)
                    .filter(name -> name.startsWith("redis-server") || name.endsWith(".txz"))
                    .toList();
        }
    }
}
