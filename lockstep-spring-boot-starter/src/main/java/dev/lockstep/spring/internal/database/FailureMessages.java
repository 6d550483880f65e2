package dev.lockstep.spring.internal.database;

import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Merges the messages of caches that failed to open. A message has lines of text, and then blocks to paste: a heading that ends with a
 * colon, and lines that are indented by four spaces. The result has each line once, and one block for each heading.
 */
final class FailureMessages {

    private static final String INDENT = "    ";

    /** Groups: 1 the table of a new index, 2 the table whose identity it becomes. */
    private static final Pattern IDENTITY_INDEX = Pattern.compile(
            " *(?:create unique index concurrently \\S+ on (.+?) \\(|alter table (.+) replica identity using index )");

    private FailureMessages() {}

    static String merge(List<String> messages) {
        Set<String> text = new LinkedHashSet<>();
        Map<String, Map<String, String>> blocks = new LinkedHashMap<>();
        for (String message : messages) {
            List<String> lines = message.lines().toList();
            Map<String, String> block = null; // the lines under the last heading, by keyOf()
            for (int i = 0; i < lines.size(); i++) {
                String line = lines.get(i);
                if (block != null && line.startsWith(INDENT)) {
                    block.put(keyOf(line), line);
                } else if (line.endsWith(":")
                        && i + 1 < lines.size()
                        && lines.get(i + 1).startsWith(INDENT)) {
                    block = blocks.computeIfAbsent(line, any -> new LinkedHashMap<>());
                } else {
                    text.add(line.strip());
                }
            }
        }
        StringBuilder merged = new StringBuilder(String.join("\n", text)).append('\n');
        blocks.forEach((heading, block) -> merged.append(heading)
                .append('\n')
                .append(String.join("\n", block.values()))
                .append('\n'));
        return merged.toString();
    }

    /**
     * A line replaces an earlier one with the same key. A PostgreSQL table has only one replica identity, and the index that a later cache
     * asks for includes the columns of earlier caches. So its two statements replace theirs, in place: before the table is published.
     */
    private static String keyOf(String line) {
        Matcher index = IDENTITY_INDEX.matcher(line);
        if (!index.lookingAt()) {
            return line;
        }
        return index.group(1) == null ? "identity of " + index.group(2) : "index of " + index.group(1);
    }
}
