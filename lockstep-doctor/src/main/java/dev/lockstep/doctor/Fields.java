package dev.lockstep.doctor;

import dev.lockstep.topology.internal.InfoText;
import dev.lockstep.topology.internal.ServerVersion;
import java.util.Map;

/** Names and values from a server's reply, such as its {@code INFO} or its settings. A name that it does not know has no value. */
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

    boolean is(String name, String value) {
        return value.equals(values.get(name));
    }

    /** A whole number; {@code otherwise} if there is none. */
    long number(String name, long defaultValue) {
        try {
            return Long.parseLong(text(name));
        } catch (NumberFormatException e) {
            return defaultValue;
        }
    }
}
