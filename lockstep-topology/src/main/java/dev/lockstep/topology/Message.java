package dev.lockstep.topology;

import dev.lockstep.topology.internal.Causes;
import dev.lockstep.topology.internal.MessageBundles;
import java.io.Serializable;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Collector;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A text for users that can be shown in several languages: an ID and its arguments. Applications need only {@link #format} and
 * {@link #toString}. IDs and wording may change between releases.
 *
 * <p>The ID {@code doctor.no-replica.risk} is a key of {@code dev/lockstep/doctor/messages.properties} and its translations. A template
 * has the syntax of {@link java.text.MessageFormat}, but an apostrophe stands for itself. Messages are stored, so a template needs a new
 * ID if the meaning of its arguments changes.
 */
public final class Message implements Serializable {

    private static final long serialVersionUID = 1L;
    private static final String VERBATIM = "";
    private static final Pattern FULL_STOP = Pattern.compile("\\. |。");

    /** No text. Lists leave it out. */
    public static final Message EMPTY = verbatim("");

    /** How the parts of a list are joined. */
    public enum Separator {
        NONE,
        SPACE,
        COMMA,
        AND,
        COLON,
        SEMICOLON,
        /** Between sentences that have no full stop of their own. */
        PERIOD,
        LINE;

        private final String id = "topology.separator." + name().toLowerCase(Locale.ROOT);
    }

    /** An exception whose message can be translated. */
    public interface Carrier {
        /** What {@code getMessage()} returns in English; null if it is only known as text. */
        @Nullable
        Message localizableMessage();
    }

    private final String id;

    @SuppressWarnings("serial") // strings, longs and messages in an immutable list
    private final List<Object> arguments;

    private transient @Nullable String english;

    private Message(String id, List<Object> arguments) {
        this.id = id;
        this.arguments = arguments;
    }

    /** @param arguments messages are translated too, whole numbers can select a plural, and anything else is taken as its text */
    public static Message of(String id, @Nullable Object... arguments) {
        return new Message(id, Arrays.stream(arguments).map(Message::argument).toList());
    }

    private static Object argument(@Nullable Object value) {
        if (value instanceof Long || value instanceof Integer) {
            return ((Number) value).longValue();
        }
        if (value instanceof Message message) {
            return message.id.equals(VERBATIM) ? message.toString() : message;
        }
        return String.valueOf(value);
    }

    /** A text that is the same in all languages: a name, a command, or a server's reply. */
    public static Message verbatim(String text) {
        return new Message(VERBATIM, List.of(text));
    }

    /**
     * <b>Internal:</b> Makes a text that was stored in English translatable again.
     *
     * @param ids the templates that may have produced it. The text stays verbatim if none has
     * @hidden
     */
    @SuppressWarnings("InvalidBlockTag")
    public static Message parse(String english, String... ids) {
        return Arrays.stream(ids)
                .flatMap(id -> MessageBundles.argumentsOf(id, english).map(values -> of(id, values.toArray())).stream())
                .findFirst()
                .orElse(verbatim(english));
    }

    /**
     * <b>Internal:</b> The first sentence in each language, without its full stop.
     *
     * @hidden
     */
    @SuppressWarnings("InvalidBlockTag")
    public Message firstSentence() {
        return Message.of("topology.sentences.first", this);
    }

    /**
     * <b>Internal:</b> The sentences after the first; the whole text if it has only one.
     *
     * @hidden
     */
    @SuppressWarnings("InvalidBlockTag")
    public Message laterSentences() {
        return Message.of("topology.sentences.later", this);
    }

    /** The message of an exception, or the name of its class if it has none. */
    public static Message from(Throwable failure) {
        Message message = failure instanceof Carrier carrier ? carrier.localizableMessage() : null;
        return message != null ? message : verbatim(Causes.message(failure));
    }

    /** Joins the parts that are not empty. */
    public static Message join(Separator separator, Message... parts) {
        return join(separator, Arrays.asList(parts));
    }

    /** Joins the parts that are not empty. */
    public static Message join(Separator separator, Collection<Message> parts) {
        List<Message> present = parts.stream().filter(part -> !part.isEmpty()).toList();
        if (present.size() <= 1) {
            return present.isEmpty() ? EMPTY : present.getFirst();
        }
        return of(separator.id, present.toArray());
    }

    /** Joins the messages of a stream that are not empty. */
    public static Collector<Message, ?, Message> joining(Separator separator) {
        return Collectors.collectingAndThen(Collectors.toList(), parts -> join(separator, parts));
    }

    /** The parts that were joined by this separator, or else this message alone. */
    public Stream<Message> split(Separator separator) {
        if (!id.equals(separator.id)) {
            return isEmpty() ? Stream.empty() : Stream.of(this);
        }
        return arguments.stream()
                .map(part -> part instanceof Message message ? message : verbatim(part.toString()))
                .flatMap(part -> part.split(separator));
    }

    /** Whether this message, or one among its arguments, has this ID. */
    public boolean contains(String otherId) {
        return id.equals(otherId)
                || arguments.stream().anyMatch(each -> each instanceof Message nested && nested.contains(otherId));
    }

    public boolean isEmpty() {
        return equals(EMPTY);
    }

    /** The text in this language, or in English if there is no translation. */
    public String format(Locale locale) {
        if (id.equals(VERBATIM)) {
            return arguments.getFirst().toString();
        }
        Stream<Object> values =
                arguments.stream().map(each -> each instanceof Message nested ? nested.format(locale) : each);
        if (isList(id)) {
            return values.map(Object::toString).collect(Collectors.joining(MessageBundles.format(id, locale)));
        }
        String text = MessageBundles.format(id, locale, values.toArray());
        return switch (id) {
            case "topology.sentences.first" -> FULL_STOP.split(text, 2)[0];
            case "topology.sentences.later" ->
                text.substring(FULL_STOP
                        .matcher(text)
                        .results()
                        .findFirst()
                        .map(MatchResult::end)
                        .orElse(0));
            default -> text;
        };
    }

    private static boolean isList(String id) {
        return Arrays.stream(Separator.values()).anyMatch(separator -> separator.id.equals(id));
    }

    /** A form that JSON can hold: the string of a verbatim text, or else a list of the ID and the arguments. */
    public Object toData() {
        if (id.equals(VERBATIM)) {
            return arguments.getFirst();
        }
        List<Object> data = new ArrayList<>(List.of(id));
        arguments.forEach(each -> data.add(each instanceof Message nested ? nested.toData() : each));
        return data;
    }

    /** The reverse of {@link #toData}. Empty if the data is malformed, or has an ID that this release does not know. */
    public static Optional<Message> fromData(@Nullable Object data) {
        if (data instanceof String text) {
            return Optional.of(verbatim(text));
        }
        if (!(data instanceof List<?> list) || list.isEmpty() || !(list.getFirst() instanceof String id)) {
            return Optional.empty();
        }
        List<Object> arguments = new ArrayList<>();
        for (Object each : list.subList(1, list.size())) {
            Optional<?> argument = each instanceof Number number ? Optional.of(number.longValue()) : fromData(each);
            if (argument.isEmpty()) {
                return Optional.empty();
            }
            arguments.add(argument.get());
        }
        return MessageBundles.accepts(id, arguments.size())
                ? Optional.of(of(id, arguments.toArray()))
                : Optional.empty();
    }

    /** The English text. */
    @Override
    public String toString() {
        String text = english;
        if (text == null) {
            text = format(Locale.ENGLISH);
            english = text;
        }
        return text;
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof Message message && id.equals(message.id) && arguments.equals(message.arguments);
    }

    @Override
    public int hashCode() {
        return Objects.hash(id, arguments);
    }
}
