package dev.lockstep.watch.internal.web;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Checks the page's sources for what needs no browser. {@code .ci/parts/page} checks the rest. */
class PageWordsTest {

    private static final Path PAGE = Path.of("src/main/resources/dev/lockstep/watch/page");

    @Test
    void both_languages_have_the_same_keys_and_blanks() throws IOException {
        assertThat(blanks("words-zh.js")).isNotEmpty().isEqualTo(blanks("words-en.js"));
    }

    @Test
    void each_key_that_a_script_names_has_words() throws IOException {
        assertThat(blanks("words-en.js").keySet()).containsAll(found("say\\('([^']+)'", sources(PAGE)));
    }

    @Test
    void each_cause_of_a_loss_has_words() throws IOException {
        String loss = Files.readString(Path.of("src/main/java/dev/lockstep/watch/internal/model/Loss.java"));

        assertThat(found("'cause\\.([^']+)'", Files.readString(PAGE.resolve("words-en.js"))))
                .isEqualTo(found("static final String (?!CODE)\\w+ = \"([a-z-]+)\"", loss));
    }

    @Test
    void no_script_turns_text_into_markup() throws IOException {
        assertThat(found("((?:inner|outer|Adjacent|set)HTML|document\\.write|DOMParser)", sources(PAGE)))
                .isEmpty();
    }

    private static Map<String, Set<String>> blanks(String table) throws IOException {
        Map<String, Set<String>> blanks = new TreeMap<>();
        Pattern.compile("(?m)^ +'([^']+)':(.*)")
                .matcher(Files.readString(PAGE.resolve(table)))
                .results()
                .forEach(row -> blanks.put(row.group(1), found("\\{(\\w+)}", row.group(2))));
        return blanks;
    }

    private static Set<String> found(String pattern, String text) {
        Set<String> found = new TreeSet<>();
        Pattern.compile(pattern).matcher(text).results().forEach(match -> found.add(match.group(1)));
        return found;
    }

    private static String sources(Path folder) throws IOException {
        StringBuilder text = new StringBuilder();
        try (Stream<Path> walk = Files.walk(folder)) {
            List<Path> files = walk.filter(Files::isRegularFile).toList();
            for (Path file : files) {
                text.append(Files.readString(file));
            }
        }
        return text.toString();
    }
}
