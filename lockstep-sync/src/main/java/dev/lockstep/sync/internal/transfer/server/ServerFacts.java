package dev.lockstep.sync.internal.transfer.server;

import dev.lockstep.format.internal.rdb.RdbFormat;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.InfoText;
import dev.lockstep.topology.internal.Keyspace;
import dev.lockstep.topology.internal.ServerVersion;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The INFO, settings and permissions that one server reports. Immutable.
 *
 * @param config the requested settings, without those that the server does not report
 * @param indexes the names of its search indexes; null if its user may not list them
 * @param format the RDB format in which it writes values; null if unknown
 * @param libraryCount how many function libraries it has
 * @param clockSkewMillis by how much its clock is ahead of this machine's, give or take one round trip
 * @param permissions what its user may do
 */
public record ServerFacts(
        NodeAddress address,
        InfoText info,
        Map<String, String> config,

        @Nullable List<String> indexes,
        @Nullable RdbFormat format,
        int libraryCount,
        long clockSkewMillis,
        Permissions permissions) {

    /** INFO has one such line for each module. */
    private static final Pattern MODULE = Pattern.compile("(?m)^module:name=([^,\\r\\n]+)");

    /**
     * Which of the commands that a copy needs a user may call.
     *
     * @param user null if unknown
     * @param keysDenied whether there are keys that it may not use
     * @param denied the commands that it may not call
     * @param absent those that the server does not have
     * @param unknown those that could not be checked without calling them
     */
    public record Permissions(
            @Nullable String user, boolean keysDenied, List<String> denied, List<String> absent, List<String> unknown) {
        static final Permissions NOT_CHECKED = new Permissions(null, false, List.of(), List.of(), List.of());
    }

    /** Only INFO, which is empty if the reply is an error, and settings. The checks before a copy fill in the other components. */
    public static ServerFacts of(NodeAddress address, Reply reply, Map<String, String> config) {
        return new ServerFacts(address, reply.info(), config, null, null, 0, 0, Permissions.NOT_CHECKED);
    }

    public List<String> modules() {
        return MODULE.matcher(info.text())
                .results()
                .map(found -> found.group(1))
                .toList();
    }

    public String text(String field) {
        return Objects.requireNonNullElse(info.field(field), "");
    }

    /** A number of INFO; 0 if it is missing. */
    public long number(String field) {
        return parse(text(field), 0);
    }

    /** A number among the settings. */
    public long setting(String name, long otherwise) {
        return parse(config.getOrDefault(name, ""), otherwise);
    }

    private static long parse(String number, long otherwise) {
        try {
            return Long.parseLong(number);
        } catch (NumberFormatException e) {
            return otherwise;
        }
    }

    public boolean mayHaveClusterDatabases() {
        ServerVersion version = version();
        return version.isValkey() && version.atLeast(9, 0);
    }

    /** Whether the server removes keys by itself when its memory is used up. */
    public boolean mayEvict() {
        String policy = text("maxmemory_policy");
        return number("maxmemory") > 0 && !policy.isEmpty() && !policy.equals("noeviction");
    }

    public Map<Integer, Long> keysByDatabase() {
        Map<Integer, Long> keys = new TreeMap<>();
        Keyspace.of(info).forEach(line -> keys.put(line.database(), line.keys()));
        return keys;
    }

    /** How many keys all its databases have. */
    public long keyCount() {
        return Keyspace.totalKeys(Keyspace.of(info));
    }

    public ServerVersion version() {
        return ServerVersion.of(info);
    }

    /** How much of the replication backlog is not allocated yet. Since Redis 7.0 it is allocated as it fills. */
    public long unallocatedBacklogBytes() {
        if (number("repl_backlog_active") != 1
                || text("mem_replication_backlog").isEmpty()) {
            return 0;
        }
        return Math.max(0, number("repl_backlog_size") - number("mem_replication_backlog"));
    }
}
