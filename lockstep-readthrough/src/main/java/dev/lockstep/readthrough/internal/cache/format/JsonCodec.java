package dev.lockstep.readthrough.internal.cache.format;

import dev.lockstep.readthrough.ValueCodec;
import tools.jackson.databind.ObjectReader;
import tools.jackson.databind.ObjectWriter;
import tools.jackson.databind.json.JsonMapper;

/** Values as JSON. The only class that knows Jackson, so that an application with another codec does not need it. */
public record JsonCodec<V>(ObjectWriter writer, ObjectReader reader) implements ValueCodec<V> {

    public static <V> JsonCodec<V> of(Class<V> type) {
        JsonMapper mapper = JsonMapper.builder().build();
        return new JsonCodec<>(mapper.writerFor(type), mapper.readerFor(type));
    }

    @Override
    public byte[] encode(V value) {
        return writer.writeValueAsBytes(value);
    }

    @Override
    public V decode(byte[] bytes) {
        return reader.readValue(bytes);
    }
}
