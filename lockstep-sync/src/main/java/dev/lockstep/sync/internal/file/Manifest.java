package dev.lockstep.sync.internal.file;

import dev.lockstep.sync.internal.failure.OperatorNeededException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The list of the files of an append-only folder, as servers write it since Redis 7.0.
 *
 * @param entries the base first, if there is one, and then the increments in their order
 */
public record Manifest(List<Entry> entries) {

    private static final int MOST_BYTES = 16 << 20;
    private static final Pattern WORD = Pattern.compile("\"((?:[^\"\\\\]|\\\\.)*+)\"|'([^']*)'|(\\S+)");
    private static final Pattern ESCAPE = Pattern.compile("\\\\(?:x(\\p{XDigit}{2})|(.))");

    /** @param pairs all of its line, such as {@code seq} and {@code startoffset} */
    public record Entry(String file, boolean isBase, Map<String, String> pairs) {}

    /** @throws OperatorNeededException if it cannot be read, or is no manifest */
    public static Manifest read(Path path) {
        try (DataFile file = DataFile.open(path)) {
            byte[] bytes = file.bytes(0, 64 << 10);
            return parse(path, bytes.length < 64 << 10 ? bytes : file.bytes(0, MOST_BYTES));
        } catch (IOException e) {
            throw DataFile.unreadable(path, e);
        }
    }

    /** @throws OperatorNeededException if it is no manifest */
    public static Manifest parse(Path path, byte[] bytes) {
        List<Entry> entries = new ArrayList<>();
        Set<String> files = new HashSet<>();
        int number = 0;
        for (String line : text(bytes).lines().map(String::strip).toList()) {
            number++;
            if (line.isEmpty() || line.startsWith("#")) {
                continue;
            }
            Map<String, String> pairs = pairs(line);
            String file = pairs.getOrDefault("file", "");
            String type = pairs.getOrDefault("type", "").toLowerCase(Locale.ROOT);
            if (file.isEmpty() || !type.matches("[bhi]")) {
                throw wrong(path, number, "is not of the form 'file NAME seq N type b|h|i'");
            }
            if (file.matches("(?s).*[/\\\\\\x00].*|\\.\\.?")) {
                throw wrong(path, number, "has a path; expected the name of a file in the same folder");
            }
            if (files.contains(file) || (type.equals("b") && !entries.isEmpty() && entries.get(0).isBase)) {
                throw wrong(path, number, "repeats a file, or names a second base");
            }
            if (!type.equals("h")) { // a rewrite has replaced those of the history
                files.add(file);
                entries.add(type.equals("b") ? 0 : entries.size(), new Entry(file, type.equals("b"), pairs));
            }
        }
        if (entries.isEmpty()) {
            throw new OperatorNeededException(
                    path + " names no file; expected a base or an increment. Take another copy of the folder");
        }
        return new Manifest(List.copyOf(entries));
    }

    /** An editor may have saved it with a byte order mark. */
    private static String text(byte[] bytes) {
        boolean wide = bytes.length > 1 && (bytes[0] ^ bytes[1]) == 1 && (bytes[0] & 0xfe) == 0xfe;
        return new String(bytes, wide ? StandardCharsets.UTF_16 : StandardCharsets.UTF_8).replaceFirst("^\uFEFF", "");
    }

    private static Map<String, String> pairs(String line) {
        List<String> words = WORD.matcher(line)
                .results()
                .map(word ->
                        word.group(1) != null ? unescaped(word.group(1)) : word.group(word.group(2) != null ? 2 : 3))
                .toList();
        Map<String, String> pairs = new HashMap<>();
        for (int i = 0; words.size() % 2 == 0 && i < words.size(); i += 2) {
            pairs.put(words.get(i).toLowerCase(Locale.ROOT), words.get(i + 1));
        }
        return Map.copyOf(pairs);
    }

    /** A server writes each byte beyond ASCII as {@code \xHH}. */
    private static String unescaped(String quoted) {
        String bytes = ESCAPE.matcher(new String(quoted.getBytes(StandardCharsets.UTF_8), StandardCharsets.ISO_8859_1))
                .replaceAll(escape -> Matcher.quoteReplacement(
                        escape.group(1) != null
                                ? Character.toString(Integer.parseInt(escape.group(1), 16))
                                : escape.group(2).equals("t") ? "\t" : escape.group(2)));
        return new String(bytes.getBytes(StandardCharsets.ISO_8859_1), StandardCharsets.UTF_8);
    }

    private static OperatorNeededException wrong(Path path, int line, String what) {
        return new OperatorNeededException(
                "Line " + line + " of " + path + " " + what + ". Correct it, or take another copy of the folder");
    }
}
