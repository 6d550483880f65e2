package dev.lockstep.examples;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.StringReader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.text.MessageFormat;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** The resource bundles match the code and each other. */
class MessagesTest {

    private static final Pattern USE = Pattern.compile("Message\\s*\\.of\\(\\s*(?:\"([^\"]+)\"(?=\\s*[,)]))?");
    private static final Pattern PLACEHOLDER = Pattern.compile("\\{(\\d+)");
    /** These are looked up by the name of an enum constant, or by the code of a finding. */
    private static final Pattern COMPUTED = Pattern.compile("topology\\.separator\\..*|doctor\\.explain\\..*");

    private static Map<String, String> templates(String file) throws IOException {
        Map<String, String> templates = new TreeMap<>();
        try (Stream<Path> modules = Files.list(Repository.ROOT)) {
            for (Path module : modules.toList()) {
                String name = module.getFileName().toString().replace("lockstep-", "");
                Path bundle = module.resolve("src/main/resources/dev/lockstep/" + name + "/" + file);
                if (Files.exists(bundle)) {
                    Properties properties = new Properties();
                    properties.load(new StringReader(Repository.read(bundle)));
                    for (String id : properties.stringPropertyNames()) {
                        assertThat(id).startsWith(name + ".");
                        templates.put(id, properties.getProperty(id));
                    }
                    assertThat(Repository.read(bundle).lines().filter(line -> line.startsWith(name + ".")))
                            .as("lines with an ID in %s", bundle)
                            .hasSize(properties.size());
                }
            }
        }
        return templates;
    }

    private static Set<String> placeholders(String template) {
        return new TreeSet<>(PLACEHOLDER
                .matcher(template)
                .results()
                .map(each -> each.group(1))
                .toList());
    }

    /** Counts the arguments of a call after its first one, which ends at {@code from}. */
    private static int furtherArguments(String source, int from) {
        int commas = 0;
        int depth = 0;
        for (int i = from; depth >= 0; i++) {
            char c = source.charAt(i);
            if (c == '"' || c == '\'') {
                do {
                    i += source.charAt(i) == '\\' ? 2 : 1;
                } while (source.charAt(i) != c);
            } else if (source.startsWith("//", i)) {
                i = source.indexOf('\n', i);
            } else if ("({".indexOf(c) >= 0) {
                depth++;
            } else if (")}".indexOf(c) >= 0) {
                depth--;
            } else if (c == ',' && depth == 0) {
                commas++;
            }
        }
        return commas;
    }

    @Test
    void everyMessageHasATemplateForItsArgumentsAndEveryTemplateIsUsed() throws IOException {
        Map<String, String> english = templates("messages.properties");
        Set<String> unused = new TreeSet<>(english.keySet());
        List<String> problems = new ArrayList<>();
        for (Path file : Repository.mainSources()) {
            String source = Repository.read(file);
            for (Matcher use = USE.matcher(source); use.find(); ) {
                String id = use.group(1);
                if (id == null) {
                    if (!source.startsWith("\"doctor.explain.", use.end())) {
                        problems.add(Repository.name(file) + " has an ID that is not a literal");
                    }
                } else if (!english.containsKey(id)) {
                    problems.add(id + " has no template");
                } else if (placeholders(english.get(id)).size() != furtherArguments(source, use.end())) {
                    problems.add(id + " has other arguments than its template in " + Repository.name(file));
                }
                unused.removeIf(each -> each.equals(id));
            }
        }
        assertThat(problems).isEmpty();
        assertThat(unused).allMatch(COMPUTED.asMatchPredicate());
    }

    @Test
    void everyTemplateIsTranslatedWithTheSameArguments() throws IOException {
        Map<String, String> english = templates("messages.properties");
        Map<String, String> chinese = templates("messages_zh.properties");
        english.keySet().removeIf(id -> id.startsWith("doctor.explain.")); // only the command shows these

        assertThat(chinese.keySet()).containsExactlyElementsOf(english.keySet());
        english.forEach((id, template) -> {
            assertThat(placeholders(chinese.get(id))).as(id).isEqualTo(placeholders(template));
            for (String each : List.of(template, chinese.get(id))) {
                assertThat(new MessageFormat(each.replace("'", "''")).getFormatsByArgumentIndex())
                        .as(id)
                        .hasSameSizeAs(placeholders(each));
                // MessageFormat parses such a choice a second time, and drops its apostrophes.
                assertThat(each).as(id).doesNotContainPattern("\\{\\d+,choice,[^}]*\\{");
            }
        });
    }
}
