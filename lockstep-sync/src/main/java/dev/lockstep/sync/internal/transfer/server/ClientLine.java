package dev.lockstep.sync.internal.transfer.server;

import java.util.HashMap;
import java.util.Map;

/** Reads a line of {@code name=value} words, such as one of {@code CLIENT LIST}. */
public final class ClientLine {

    private ClientLine() {}

    /** The values by their names, such as {@code id} or {@code cmd}. */
    public static Map<String, String> fields(String line) {
        Map<String, String> fields = new HashMap<>();
        for (String field : line.split(" ", -1)) {
            int equals = field.indexOf('=');
            if (equals > 0) {
                fields.put(field.substring(0, equals), field.substring(equals + 1));
            }
        }
        return fields;
    }
}
