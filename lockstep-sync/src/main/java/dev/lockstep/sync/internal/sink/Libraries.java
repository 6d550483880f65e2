package dev.lockstep.sync.internal.sink;

import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Collects the function libraries in the source shards' snapshots, and removes those that only the target has. Thread-safe. */
public final class Libraries {
    /* Every primary of a deployment has all libraries, and each source shard sends its own copy. So nothing is
     * removed until all snapshots have been read. Nothing is removed after a stream has changed a library either,
     * because no snapshot may have that one. */

    private static final Logger LOG = LoggerFactory.getLogger(Libraries.class);
    private static final Pattern NAME = Pattern.compile("\\A#!\\S+[^\\n]*?[ \\t]name=(\\S+)", Pattern.CASE_INSENSITIVE);

    private final Map<Integer, Set<String>> byShard = new HashMap<>();
    private Set<Integer> shardNumbers = Set.of();
    private boolean changed;

    /** The source shards that are copied from now on. */
    public synchronized void expect(Set<Integer> numbers) {
        byShard.clear();
        changed = false;
        shardNumbers = Set.copyOf(numbers);
    }

    /** The name in a library's first line; null if there is none. */
    public static @Nullable String name(String code) {
        Matcher name = NAME.matcher(code);
        return name.find() ? name.group(1) : null;
    }

    /** A stream is about to change a library. */
    public synchronized void changed() {
        changed = true;
    }

    /**
     * Records the libraries that were copied from a shard's snapshot, and removes those that no shard has.
     *
     * @param names contains null if a name is unknown
     */
    public synchronized void copied(int shardNumber, Set<@Nullable String> names, Iterable<ServerConnection> nodes)
            throws RetryLaterException, InterruptedException {
        Set<String> known = new HashSet<>();
        for (String name : names) {
            if (name == null) {
                LOG.warn("Function libraries that only the target has are left there: one of the source has no name");
                return;
            }
            known.add(name);
        }
        byShard.put(shardNumber, known);
        if (changed || !byShard.keySet().containsAll(shardNumbers)) {
            return;
        }
        Set<String> wanted = new HashSet<>();
        byShard.values().forEach(wanted::addAll);
        for (ServerConnection node : nodes) {
            for (String name : of(node)) {
                if (!wanted.contains(name)) {
                    node.ask("FUNCTION", "DELETE", name);
                    LOG.info(
                            "The function library {} was removed from the target: the source has none of that name",
                            name);
                }
            }
        }
    }

    private static Set<String> of(ServerConnection node) throws RetryLaterException, InterruptedException {
        Set<String> names = new HashSet<>();
        List<Reply> libraries;
        try {
            libraries = node.ask("FUNCTION", "LIST").elements();
        } catch (OperatorNeededException e) {
            LOG.warn("Function libraries that only the target has are left there: {}", e.getMessage());
            return names;
        }
        for (Reply library : libraries) {
            names.add(String.valueOf(library.field("library_name").string()));
        }
        return names;
    }
}
