package dev.lockstep.sync.internal.server;

import dev.lockstep.sync.internal.rdb.RdbFormat;
import dev.lockstep.topology.NodeAddress;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The facts that one server tells of itself when it is asked, without being changed. Immutable.
 *
 * @param info the lines of INFO
 * @param config what was asked of its settings; lacks what it does not tell
 * @param modules their names
 * @param indexes the names of its search indexes; null if its user may not be told
 * @param format in which it writes values; null if it does not tell
 * @param libraries how many libraries of functions it has
 * @param aheadMillis by how much its clock is ahead of this machine's, give or take the time that the question took
 * @param rights what its user may do
 */
public record ServerFacts(
        NodeAddress address,
        Map<String, String> info,
        Map<String, String> config,
        List<String> modules,
        @Nullable List<String> indexes,
        @Nullable RdbFormat format,
        int libraries,
        long aheadMillis,
        Rights rights) {

    /** INFO has a line of this name for each module. */
    static final String MODULE = "module";

    /**
     * What a user may do of what a copy needs.
     *
     * @param user null if the server does not tell
     * @param keysLacking whether there are keys that it may not use
     * @param lacking the commands that it may not call
     * @param absent those that the server does not have
     * @param unknown those of which that could not be found out without calling them
     */
    public record Rights(
            @Nullable String user,
            boolean keysLacking,
            List<String> lacking,
            List<String> absent,
            List<String> unknown) {
        static final Rights NOT_ASKED = new Rights(null, false, List.of(), List.of(), List.of());
    }

    /** What a reply to {@code INFO} tells; nothing if it is an error. */
    public static ServerFacts of(NodeAddress address, Reply reply, Map<String, String> config) {
        Map<String, String> info = new HashMap<>();
        for (String line : String.valueOf(Replies.text(reply)).split("\r\n", -1)) {
            int colon = line.indexOf(':');
            if (colon > 0) {
                String name = line.substring(0, colon);
                String value = line.substring(colon + 1);
                info.merge(name, value, (one, other) -> name.equals(MODULE) ? one + " " + other : other);
            }
        }
        return new ServerFacts(address, info, config, List.of(), null, null, 0, 0, Rights.NOT_ASKED);
    }

    public String text(String field) {
        return info.getOrDefault(field, "");
    }

    /** A number of INFO; 0 if it is missing. */
    public long number(String field) {
        return number(info, field, 0);
    }

    /** A number among the settings. */
    public long setting(String name, long otherwise) {
        return number(config, name, otherwise);
    }

    private static long number(Map<String, String> from, String name, long otherwise) {
        try {
            return Long.parseLong(from.getOrDefault(name, ""));
        } catch (NumberFormatException e) {
            return otherwise;
        }
    }

    /** Whether the server removes keys by itself when its memory is used up. */
    public boolean mayEvict() {
        String policy = text("maxmemory_policy");
        return number("maxmemory") > 0 && !policy.isEmpty() && !policy.equals("noeviction");
    }

    /** How many keys each database has. */
    public Map<Integer, Long> keys() {
        Map<Integer, Long> keys = new TreeMap<>();
        info.forEach((field, value) -> {
            if (field.matches("db\\d+") && value.startsWith("keys=")) {
                keys.put(Integer.parseInt(field.substring(2)), Long.parseLong(value.substring(5, value.indexOf(','))));
            }
        });
        return keys;
    }

    /** Such as {@code redis 7.0.15}. */
    public String version() {
        return info.containsKey("valkey_version")
                ? "valkey " + text("valkey_version")
                : "redis " + text("redis_version");
    }
}
