package dev.lockstep.format.internal.file;

import dev.lockstep.format.internal.failure.OperatorNeededException;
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
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The list of the files of an append-only folder, as servers write it since Redis 7.0. A line is {@code file NAME seq N type T}, where T is
 * {@code b} (base), {@code i} (increment) or {@code h} (history). A token may be quoted.
 *
 * @param entries the base first, if there is one, and then the increments in their order
 */
public record Manifest(List<Entry> entries) {

    private static final int INITIAL_READ_BYTES = 64 << 10;
    private static final int MAX_FILE_BYTES = 16 << 20;
    /** Groups: 1 a double-quoted token, 2 a single-quoted token, 3 a bare token. */
    private static final Pattern TOKEN = Pattern.compile("\"((?:[^\"\\\\]|\\\\.)*+)\"|'([^']*)'|(\\S+)");

    private static final Pattern ESCAPE = Pattern.compile("\\\\(?:x(\\p{XDigit}{2})|(.))");

    /** @param attributes all name-value pairs of the line, such as {@code seq} and {@code startoffset} */
    public record Entry(String file, boolean isBase, Map<String, String> attributes) {}

    /** @throws OperatorNeededException if it cannot be read, or is no manifest */
    public static Manifest read(Path path) {
        try (DataFile file = DataFile.open(path)) {
            byte[] bytes = file.readBytes(0, INITIAL_READ_BYTES); // spares most manifests the large buffer
            return parse(path, bytes.length < INITIAL_READ_BYTES ? bytes : file.readBytes(0, MAX_FILE_BYTES));
        } catch (IOException e) {
            throw DataFile.unreadable(path, e);
        }
    }

    /** @throws OperatorNeededException if it is no manifest */
    public static Manifest parse(Path path, byte[] bytes) {
        List<Entry> entries = new ArrayList<>();
        Set<String> files = new HashSet<>();
        int lineNumber = 0;
        for (String line : decode(bytes).lines().map(String::strip).toList()) {
            lineNumber++;
            if (line.isEmpty() || line.startsWith("#")) {
                continue;
            }
            Map<String, String> attributes = parseAttributes(line);
            String file = attributes.getOrDefault("file", "");
            String type = attributes.getOrDefault("type", "").toLowerCase(Locale.ROOT);
            if (file.isEmpty() || !type.matches("[bhi]")) {
                throw invalidLine(path, lineNumber, "is not of the form 'file NAME seq N type b|h|i'");
            }
            if (file.matches("(?s).*[/\\\\\\x00].*|\\.\\.?")) { // a slash, a backslash, a NUL, "." or ".."
                throw invalidLine(path, lineNumber, "contains a path; expected a file name in the same directory");
            }
            boolean isBase = type.equals("b");
            if (files.contains(file) || (isBase && !entries.isEmpty() && entries.get(0).isBase)) {
                throw invalidLine(path, lineNumber, "lists a file twice, or a second base file");
            }
            if (!type.equals("h")) { // history files have been replaced by an AOF rewrite
                files.add(file);
                entries.add(isBase ? 0 : entries.size(), new Entry(file, isBase, attributes));
            }
        }
        if (entries.isEmpty()) {
            throw new OperatorNeededException(
                    path + " lists no base or incremental AOF file. Use another copy of the directory");
        }
        return new Manifest(List.copyOf(entries));
    }

    /** An editor may have saved it with a byte order mark. */
    private static String decode(byte[] bytes) {
        // The UTF-16 byte order mark is FE FF or FF FE.
        boolean isUtf16 = bytes.length > 1 && (bytes[0] ^ bytes[1]) == 1 && (bytes[0] & 0xfe) == 0xfe;
        return new String(bytes, isUtf16 ? StandardCharsets.UTF_16 : StandardCharsets.UTF_8)
                .replaceFirst("^\uFEFF", "");
    }

    private static Map<String, String> parseAttributes(String line) {
        List<String> tokens = TOKEN.matcher(line)
                .results()
                .map(token -> token.group(1) != null
                        ? unescaped(token.group(1))
                        : token.group(token.group(2) != null ? 2 : 3))
                .toList();
        Map<String, String> attributes = new HashMap<>();
        for (int i = 0; tokens.size() % 2 == 0 && i < tokens.size(); i += 2) {
            attributes.put(tokens.get(i).toLowerCase(Locale.ROOT), tokens.get(i + 1));
        }
        return Map.copyOf(attributes);
    }

    /** A server writes each byte beyond ASCII as {@code \xHH}. So the escapes are replaced in Latin-1, where a character is a byte. */
    private static String unescaped(String quoted) {
        String bytes = ESCAPE.matcher(new String(quoted.getBytes(StandardCharsets.UTF_8), StandardCharsets.ISO_8859_1))
                .replaceAll(escape -> Matcher.quoteReplacement(characterOf(escape)));
        return new String(bytes.getBytes(StandardCharsets.ISO_8859_1), StandardCharsets.UTF_8);
    }

    private static String characterOf(MatchResult escape) {
        if (escape.group(1) != null) {
            return Character.toString(Integer.parseInt(escape.group(1), 16));
        }
        return escape.group(2).equals("t") ? "\t" : escape.group(2);
    }

    private static OperatorNeededException invalidLine(Path path, int line, String problem) {
        return new OperatorNeededException(
                "Line " + line + " of " + path + " " + problem + ". Fix it, or use another copy of the directory");
    }
}
