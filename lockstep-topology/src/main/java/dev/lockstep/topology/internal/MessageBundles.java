package dev.lockstep.topology.internal;

import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.text.MessageFormat;
import java.text.ParsePosition;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Formats the templates in the resource bundles of all modules. Unlike {@link java.util.ResourceBundle}, it never falls back to the JVM's
 * default locale. It does not throw, since the message is often that of another failure.
 */
public final class MessageBundles {

    /** Bounds the cache, since IDs are also read from files and from other processes. */
    private static final Pattern ID = Pattern.compile("(topology|doctor|sync|watch|cli)\\..+");

    private static final Pattern PLAIN_ARGUMENT = Pattern.compile("\\{(\\d+)}");
    private static final Map<String, Properties> BUNDLES = new ConcurrentHashMap<>();

    private MessageBundles() {}

    /** Fills in a template. Without a template that fits, returns the ID and the arguments. */
    public static String format(String id, Locale locale, Object... arguments) {
        String pattern = pattern(id, locale);
        try {
            if (pattern != null) {
                // Ports and offsets must stay searchable, so only {0,number} groups digits. {0} gets a copy of its
                // argument as text.
                int count = arguments.length;
                Object[] values = Stream.concat(
                                Arrays.stream(arguments),
                                Arrays.stream(arguments).map(String::valueOf))
                        .toArray();
                String asText = PLAIN_ARGUMENT
                        .matcher(pattern)
                        .replaceAll(each -> "{" + (count + Integer.parseInt(each.group(1))) + "}");
                return parse(asText).format(values);
            }
        } catch (IllegalArgumentException _) {
            // an argument has another type than the template expects
        }
        return id + Arrays.toString(arguments);
    }

    /** Whether there is a template with this ID that needs no more arguments. */
    public static boolean accepts(String id, int arguments) {
        String pattern = pattern(id, Locale.ENGLISH);
        return pattern != null && parse(pattern).getFormatsByArgumentIndex().length <= arguments;
    }

    /** The arguments with which the English template yields this text; empty if it does not. */
    public static Optional<List<Object>> argumentsOf(String id, String english) {
        return Optional.ofNullable(pattern(id, Locale.ENGLISH))
                .map(pattern -> parse(pattern).parse(english, new ParsePosition(0)))
                .filter(arguments -> format(id, Locale.ENGLISH, arguments).equals(english))
                .map(Arrays::asList);
    }

    private static MessageFormat parse(String pattern) {
        return new MessageFormat(pattern.replace("'", "''"), Locale.ENGLISH);
    }

    private static @Nullable String pattern(String id, Locale locale) {
        if (!ID.matcher(id).matches()) {
            return null;
        }
        String bundle = "/dev/lockstep/" + id.substring(0, id.indexOf('.')) + "/messages";
        String pattern =
                locale.getLanguage().equals("zh") ? bundle(bundle + "_zh").getProperty(id) : null;
        return pattern != null ? pattern : bundle(bundle).getProperty(id);
    }

    private static Properties bundle(String name) {
        return BUNDLES.computeIfAbsent(name, _ -> {
            Properties templates = new Properties();
            try (InputStream in = MessageBundles.class.getResourceAsStream(name + ".properties")) {
                if (in != null) {
                    templates.load(new InputStreamReader(in, StandardCharsets.UTF_8));
                }
            } catch (IOException _) {
                // the messages appear as their IDs
            }
            return templates;
        });
    }
}
