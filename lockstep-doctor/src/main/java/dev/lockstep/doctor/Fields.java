package dev.lockstep.doctor;

import dev.lockstep.topology.internal.InfoText;
import dev.lockstep.topology.internal.ServerVersion;
import java.util.Map;

/** Name-value pairs from a server's reply, such as {@code INFO} or {@code CONFIG GET}. A missing name yields an empty text. */
record Fields(Map<String, String> values) {

    static final Fields NONE = new Fields(Map.of());

    static Fields ofInfo(String text) {
        return new Fields(new InfoText(text).fields());
    }

    /** The version that an {@code INFO} reports. */
    ServerVersion version() {
        return ServerVersion.of(values);
    }

    String text(String name) {
        return values.getOrDefault(name, "");
    }

    boolean has(String name) {
        return values.containsKey(name);
    }

    boolean is(String name, String value) {
        return value.equals(values.get(name));
    }

    /** The value as a number; {@code defaultValue} if it is missing or not numeric. */
    long number(String name, long defaultValue) {
        return InfoText.numberOr(text(name), defaultValue);
    }
}
