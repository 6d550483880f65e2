package dev.lockstep.watch.internal.io;

import dev.lockstep.topology.Message;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.JsonParser;
import tools.jackson.databind.DeserializationContext;
import tools.jackson.databind.DeserializationFeature;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.MapperFeature;
import tools.jackson.databind.SerializationContext;
import tools.jackson.databind.ValueDeserializer;
import tools.jackson.databind.ValueSerializer;
import tools.jackson.databind.cfg.EnumFeature;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.module.SimpleModule;
import tools.jackson.databind.node.ObjectNode;

/**
 * The JSON mapper for HTTP replies, alarms and history files. It reads the output of older and newer releases: unknown fields are skipped,
 * and missing fields become null or 0. Any newly added field must tolerate that.
 */
public final class Json {

    /** The suffix of a field that holds the translatable form of another field, as in {@code problem} and {@code problemMessage}. */
    private static final String MESSAGE_SUFFIX = "Message";

    /** Writes messages as data, for files and for other Lockstep processes. */
    public static final JsonMapper MAPPER = mapper(Message::toData);

    private static final JsonMapper IN_ENGLISH = mapper(Message::toString);
    private static final JsonMapper IN_CHINESE = mapper(message -> message.format(Locale.CHINESE));

    private Json() {}

    private static JsonMapper mapper(Function<Message, Object> form) {
        SimpleModule messages = new SimpleModule();
        messages.addSerializer(Message.class, new ValueSerializer<Message>() {
            @Override
            public void serialize(Message message, JsonGenerator out, SerializationContext context) {
                context.writeValue(out, form.apply(message));
            }
        });
        messages.addDeserializer(Message.class, new ValueDeserializer<Message>() {
            // Null for a message of another release, so that the English field is used.
            @Override
            public @Nullable Message deserialize(JsonParser in, DeserializationContext context) {
                return Message.fromData(context.readValue(in, Object.class)).orElse(null);
            }
        });
        return JsonMapper.builder()
                .addModule(messages)
                .disable(MapperFeature.SORT_PROPERTIES_ALPHABETICALLY)
                .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
                .disable(DeserializationFeature.FAIL_ON_NULL_FOR_PRIMITIVES)
                .enable(EnumFeature.READ_UNKNOWN_ENUM_VALUES_AS_NULL)
                .build();
    }

    /** The JSON for users and their programs, which has no message fields. */
    public static JsonNode inEnglish(Object value) {
        return removeMessages(IN_ENGLISH.valueToTree(value), /* replaceTexts= */ false);
    }

    /** As {@link #inEnglish}, with the translation of each text that has a message. */
    public static JsonNode inChinese(Object value) {
        return removeMessages(IN_CHINESE.valueToTree(value), /* replaceTexts= */ true);
    }

    private static JsonNode removeMessages(JsonNode node, boolean replaceTexts) {
        if (node instanceof ObjectNode object) {
            for (String name : List.copyOf(object.propertyNames())) {
                if (name.endsWith(MESSAGE_SUFFIX)) {
                    JsonNode translation = object.remove(name);
                    if (replaceTexts && !translation.isNull()) {
                        object.set(name.substring(0, name.length() - MESSAGE_SUFFIX.length()), translation);
                    }
                }
            }
        }
        for (JsonNode child : node) {
            removeMessages(child, replaceTexts);
        }
        return node;
    }

    /** Called by record constructors with their mandatory fields, so that deserialization fails if one is missing. */
    public static void requireFields(Object... fields) {
        for (Object field : fields) {
            Objects.requireNonNull(field, "A required JSON field is missing");
        }
    }
}
