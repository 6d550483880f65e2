package dev.lockstep.examples;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/** The pages that are generated from Javadoc are current. {@code .ci/reference} rewrites them. */
class GeneratedPagesTest {

    private static final Pattern METADATA_PROPERTY = Pattern.compile("\"name\": \"(lockstep\\.[a-z.-]+)\"");
    private static final List<String> MODULES =
            List.of("topology", "client", "nearcache", "readthrough", "spring-boot-starter");
    private static final ParsedSources SOURCES = ParsedSources.of(Repository.mainSources().stream()
            .filter(file ->
                    MODULES.stream().anyMatch(module -> Repository.name(file).startsWith("lockstep-" + module)))
            .filter(file -> Repository.name(file).matches(".*(/config/.*|Properties.java)")
                    || !Repository.name(file).contains("/internal/"))
            .map(Repository::read)
            .toList());

    @Test
    void propertiesPageIsCurrent() throws IOException {
        assertCurrent("properties.md", new PropertiesPage(SOURCES).render());
    }

    @Test
    void optionsPageIsCurrent() throws IOException {
        assertCurrent("options.md", new OptionsPage(SOURCES).render());
    }

    /** Fails when the starter binds a record that the page's generator does not know. */
    @Test
    void propertiesPageCoversSpringsMetadata() {
        List<String> names = METADATA_PROPERTY
                .matcher(Repository.read(
                        "lockstep-spring-boot-starter/target/classes/META-INF/spring-configuration-metadata.json"))
                .results()
                .map(property -> "| `" + property.group(1))
                .toList();

        assertThat(names).contains("| `lockstep.timeout", "| `lockstep.follow.bound");
        assertThat(new PropertiesPage(SOURCES).render()).contains(names);
    }

    private static void assertCurrent(String name, String generated) throws IOException {
        Path page = Repository.ROOT.resolve("docs/reference").resolve(name);
        if (Boolean.getBoolean("lockstep.reference.write")) {
            Files.writeString(page, generated);
        }
        assertThat(Repository.read(page)).as("%s; run .ci/reference", name).isEqualTo(generated);
    }
}
