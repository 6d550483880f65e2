package dev.lockstep.cli.shared;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.StringWriter;
import java.nio.charset.CharacterCodingException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;
import java.util.function.UnaryOperator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.snakeyaml.engine.v2.api.LoadSettings;
import org.snakeyaml.engine.v2.api.YamlUnicodeReader;
import org.snakeyaml.engine.v2.api.lowlevel.Compose;
import org.snakeyaml.engine.v2.common.ScalarStyle;
import org.snakeyaml.engine.v2.exceptions.Mark;
import org.snakeyaml.engine.v2.exceptions.MarkedYamlEngineException;
import org.snakeyaml.engine.v2.exceptions.ScannerException;
import org.snakeyaml.engine.v2.exceptions.YamlEngineException;
import org.snakeyaml.engine.v2.nodes.MappingNode;
import org.snakeyaml.engine.v2.nodes.Node;
import org.snakeyaml.engine.v2.nodes.NodeTuple;
import org.snakeyaml.engine.v2.nodes.ScalarNode;
import org.snakeyaml.engine.v2.nodes.SequenceNode;

/**
 * Parses the YAML file of {@code --config}: keys, each with a value or a list. Values stay raw text. Unusual whitespace from pasted text is
 * normalized first. No error message quotes a value, as it may be a secret.
 */
final class ConfigFile {
    private static final int MAX_BYTES = 1 << 20;
    private static final String QUOTING_ADVICE =
            "Quote values that contain ': ' or ' #', end with ':', or start with a special character such as *";

    /** Full-width punctuation, which Chinese input methods produce in place of YAML's. */
    private static final Pattern FULL_WIDTH = Pattern.compile("(?m)^[^#\n]*?([，、；：【】])");

    /** Tabs, and the no-break, ideographic and zero-width spaces that come with text from a web page or a chat. */
    private static final String BLANK = "[\\h\\u200B\\u2060\\uFEFF]";

    /** The indentation, key or dash before a value, and tabs at the end of a line. The YAML parser rejects tabs in these places. */
    private static final Pattern MARGIN = Pattern.compile("(?m)^[ \t]*+(?:[\\w-]++:|-)?[ \t]*+|\t++(?= *+(?:#|$))");

    /** A single-quoted or double-quoted YAML string. */
    private static final String QUOTED = "(?:(?:'[^']*+')++|\"(?:[^\"\\\\]++|\\\\(?s:.))*+\")";
    /** Quoted text inside a list. Here and in the patterns below, an underscore stands for {@link #BLANK}. */
    private static final String QUOTED_ITEM = "(?<=_|[,\\[\n])" + QUOTED;

    /**
     * Matches one entry. The groups are the {@code indent}, the {@code key} with its colon (or a list's dash), the {@code gap} after that,
     * and the value. The value is either {@code delimited} (a list in brackets, or quoted text) or {@code plain} (any other text, with the
     * lines indented below it).
     */
    private static final Pattern LINE =
            compileWithBlanks("(?m)^(?<indent> *+)(?<key>_*+(?:['\"]?[\\w-]++['\"]?_*+:|-)(?=_|$))?(?<gap>_*+)"
                    + "(?:(?<delimited>(?:\\[(?:" + QUOTED_ITEM + "| #.*+|[^\\[\\]])*+]|" + QUOTED + ")?_*+)(?=#|$)"
                    + "|(?<plain>.++(?:(?:\\R_*+$)*+\\R\\k<indent> .*+)*+))");

    /**
     * Within a delimited value, matches either quoted text (group 1), which must not change, or blanks next to a comma or bracket or at the
     * end.
     */
    private static final Pattern SEPARATOR =
            compileWithBlanks("(\\A" + QUOTED + "|" + QUOTED_ITEM + ")|(?<=[,\\[\n])_++|(?<!_)_++(?=[,\\]]|\\z)");

    /**
     * One key of the file.
     *
     * @param location the file and the line, for messages
     * @param key in lower case, with hyphens between words
     * @param unquoted those of the values that have no quotes around them
     */
    record Entry(String location, String key, List<String> values, List<String> unquoted) {}

    private final Path file;
    private final UnaryOperator<String> labels;

    /** @param labels gives the form of a key's values as the help shows it, such as {@code [NAME=]URI} */
    ConfigFile(Path file, UnaryOperator<String> labels) {
        this.file = file;
        this.labels = labels;
    }

    /** @throws IllegalArgumentException if the file cannot be read, or has another form */
    List<Entry> read() {
        String yaml = normalizeSyntaxWhitespace(load());
        Node root = parse(yaml)
                .orElseThrow(
                        () -> new IllegalArgumentException(file + " is empty; expected lines such as 'listen: 9641'"));
        if (!(root instanceof MappingNode mapping)) {
            throw invalid(
                    root.getStartMark(),
                    "expected lines such as 'listen: 9641', with a space after the colon" + fullWidthHint(yaml));
        }
        List<Entry> entries = new ArrayList<>();
        for (NodeTuple tuple : mapping.getValue()) {
            Optional<Mark> position = tuple.getKeyNode().getStartMark();
            if (!(tuple.getKeyNode() instanceof ScalarNode name)
                    || !name.getValue().matches("[\\w-]+")) {
                throw invalid(position, "expected an option name before the colon");
            }
            String key =
                    name.getValue().toLowerCase(Locale.ROOT).replace('_', '-').replaceFirst("^--", "");
            List<Node> values =
                    tuple.getValueNode() instanceof SequenceNode list ? list.getValue() : List.of(tuple.getValueNode());
            entries.add(new Entry(
                    location(position),
                    key,
                    values.stream().map(value -> scalarValue(key, value, yaml)).toList(),
                    values.stream()
                            .filter(value -> !isQuoted(value))
                            .map(value -> scalarValue(key, value, yaml))
                            .toList()));
        }
        return entries;
    }

    /** Compiles a pattern in which each underscore stands for {@link #BLANK}. */
    private static Pattern compileWithBlanks(String regex) {
        return Pattern.compile(regex.replace("_", BLANK));
    }

    /**
     * Replaces unusual whitespace with spaces where it is YAML syntax. Whitespace inside a value is kept, since a Redis key may contain it.
     */
    private static String normalizeSyntaxWhitespace(String yaml) {
        Matcher line = LINE.matcher(
                MARGIN.matcher(yaml).replaceAll(margin -> margin.group().replace('\t', ' ')));
        StringBuilder result = new StringBuilder();
        while (line.find()) {
            String key = Objects.requireNonNullElse(line.group("key"), "");
            String gap = line.group("gap");
            String value = line.group("plain");
            // For a list or quoted text, also normalize the blanks around the items. For a plain value, normalize only
            // the key and the gap, and only if they are not valid YAML already.
            if (value == null) {
                value = SEPARATOR
                        .matcher(line.group("delimited"))
                        .replaceAll(match -> match.group(1) != null ? "$1" : plainSpaces(match.group()));
            } else if (key.isEmpty() || (key.equals(plainSpaces(key)) && gap.startsWith(" "))) {
                continue; // valid YAML, in which any further blank belongs to the value
            }
            line.appendReplacement(
                    result, Matcher.quoteReplacement(line.group("indent") + plainSpaces(key + gap) + value));
        }
        return line.appendTail(result).toString();
    }

    /** Removes zero-width characters, and replaces each horizontal whitespace character with a space. */
    private static String plainSpaces(String text) {
        return text.replaceAll("\\p{Cf}", "").replaceAll("\\h", " ");
    }

    private String scalarValue(String key, Node value, String yaml) {
        String label = labels.apply(key);
        String option = describeOption(key);
        if (value instanceof MappingNode && label.contains("=")) {
            throw invalid(
                    value.getStartMark(),
                    option + " has a nested 'name: value' entry; expected 'name=value', in a list such as ['"
                            + label.replaceFirst("^\\[(\\w+=)]", "$1") + "']");
        }
        if (!(value instanceof ScalarNode scalar)) {
            throw invalid(
                    value.getStartMark(),
                    option + " has a nested value; expected a string or a list of strings. " + QUOTING_ADVICE);
        }
        if (scalar.getValue().isEmpty()
                || (scalar.isPlain() && scalar.getValue().matches("~|null|Null|NULL"))) {
            throw invalid(value.getStartMark(), option + " has no value; set one or remove the line");
        }
        if (scalar.isPlain() && scalar.getValue().matches("(?s)[‘’“”„].*")) {
            throw invalid(
                    value.getStartMark(), option + " begins with a typographic quote; expected 'straight quotes'");
        }
        if (scalar.getScalarStyle() == ScalarStyle.DOUBLE_QUOTED
                && sourceText(value, yaml).replace("\\\\", "").contains("\\x")) {
            throw invalid(
                    value.getStartMark(),
                    option + " contains \\x inside double quotes, which YAML reads as a Unicode character. For a raw"
                            + " byte, use single quotes");
        }
        return isQuoted(value) ? scalar.getValue() : scalar.getValue().strip(); // YAML ends a block with a line break
    }

    private static String fullWidthHint(String yaml) {
        return FULL_WIDTH
                .matcher(yaml)
                .results()
                .findFirst()
                .map(sign -> ". Line " + yaml.substring(0, sign.end()).lines().count()
                        + " contains the full-width character " + sign.group(1)
                        + " (YAML syntax requires ASCII punctuation)")
                .orElse("");
    }

    /** Names an option in a message. Without the quotes, keys such as "to" and "from" would read as prose. */
    static String describeOption(String key) {
        return "option '" + key + "'";
    }

    private static boolean isQuoted(Node value) {
        return value instanceof ScalarNode scalar
                && (scalar.getScalarStyle() == ScalarStyle.SINGLE_QUOTED
                        || scalar.getScalarStyle() == ScalarStyle.DOUBLE_QUOTED);
    }

    private static String sourceText(Node value, String yaml) {
        return yaml.substring(
                yaml.offsetByCodePoints(0, value.getStartMark().orElseThrow().getIndex()),
                yaml.offsetByCodePoints(0, value.getEndMark().orElseThrow().getIndex()));
    }

    private Optional<Node> parse(String yaml) {
        try {
            return new Compose(LoadSettings.builder().build()).composeString(yaml);
        } catch (MarkedYamlEngineException e) { // its message quotes the line
            // The scanner notices a missing colon or quote only lines later.
            throw invalid(
                    e instanceof ScannerException ? e.getContextMark().or(e::getProblemMark) : e.getProblemMark(),
                    "invalid YAML; expected a single document with lines such as 'listen: 9641'" + fullWidthHint(yaml)
                            + ". " + QUOTING_ADVICE);
        } catch (YamlEngineException e) {
            throw new IllegalArgumentException(file + " contains control characters; save it as plain UTF-8 text", e);
        }
    }

    private String load() {
        try (InputStream content = Files.newInputStream(file)) {
            byte[] bytes = content.readNBytes(MAX_BYTES + 1);
            if (bytes.length > MAX_BYTES) {
                throw new IllegalArgumentException(file + " is larger than 1 MiB; expected a YAML file of options");
            }
            StringWriter text = new StringWriter();
            new YamlUnicodeReader(new ByteArrayInputStream(bytes)).transferTo(text);
            return text.toString();
        } catch (CharacterCodingException e) {
            throw new IllegalArgumentException(file + " is not valid UTF-8; save it as UTF-8", e);
        } catch (IOException e) {
            String reason = switch (e) {
                case NoSuchFileException _ -> "no such file";
                case AccessDeniedException _ -> "permission denied";
                default -> e.getMessage();
            };
            throw new IllegalArgumentException("Cannot read the --config file " + file + ": " + reason, e);
        }
    }

    private IllegalArgumentException invalid(Optional<Mark> position, String reason) {
        return new IllegalArgumentException(location(position) + ": " + reason);
    }

    private String location(Optional<Mark> position) {
        return file + position.map(mark -> ", line " + (mark.getLine() + 1)).orElse("");
    }
}
