package dev.lockstep.topology.internal;

import dev.lockstep.topology.Message;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The text of an INFO reply. A single field is found without splitting the text, since one is read per batch of calls.
 *
 * @param command names the reply in error messages, such as {@code INFO replication}
 */
public record InfoText(String command, String text) {

    /** A reply with any sections. */
    public InfoText(String text) {
        this("INFO", text);
    }

    /** The value of the line {@code name:value}; null without such a line. */
    @Nullable
    public String field(String name) {
        for (int from = 0; (from = text.indexOf(name, from)) >= 0; from += name.length()) {
            int colon = from + name.length();
            boolean startsLine = from == 0 || text.charAt(from - 1) == '\n';
            if (startsLine && colon < text.length() && text.charAt(colon) == ':') {
                int end = text.indexOf('\n', colon);
                return text.substring(colon + 1, end < 0 ? text.length() : end).strip();
            }
        }
        return null;
    }

    /** The values of all lines {@code name:value}, by name. */
    public Map<String, String> fields() {
        Map<String, String> fields = new LinkedHashMap<>();
        text.lines().forEach(line -> {
            int colon = line.indexOf(':');
            if (colon > 0) {
                fields.put(line.substring(0, colon), line.substring(colon + 1).strip());
            }
        });
        return fields;
    }

    public String required(String name) {
        String value = field(name);
        if (value == null || value.isEmpty()) {
            throw new Failures.InvalidInput(Message.of("topology.reply.missing-field", command, name), null);
        }
        return value;
    }

    public long number(String name, long defaultValue) {
        String value = field(name);
        return value == null || value.isEmpty() ? defaultValue : number(command, name, value);
    }

    /** Parses a value that may be missing or have another form, as on a server that is not Redis. */
    public static long numberOr(String value, long defaultValue) {
        try {
            return Long.parseLong(value);
        } catch (NumberFormatException _) {
            return defaultValue;
        }
    }

    /** Parses a value, or a part of one, from the reply to {@code command}. */
    public static long number(String command, String name, String value) {
        try {
            return Long.parseLong(value);
        } catch (NumberFormatException e) {
            throw new Failures.InvalidInput(Message.of("topology.reply.not-a-number", command, name, value), e);
        }
    }
}
