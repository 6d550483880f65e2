package dev.lockstep.sync.internal.transfer.apply;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Collects the function libraries in the source shards' snapshots, and removes those that only the target has. Thread-safe. */
public final class FunctionLibraries {
    /* Each shard's snapshot has its own set of libraries, so nothing is removed until all snapshots have been read. Once a replication
     * stream has changed a library, nothing is removed at all, since that library may be newer than all snapshots. */

    private static final Logger LOG = LoggerFactory.getLogger(FunctionLibraries.class);
    private static final Pattern NAME = Pattern.compile("\\A#!\\S+[^\\n]*?[ \\t]name=(\\S+)", Pattern.CASE_INSENSITIVE);

    private final Map<Integer, Set<String>> namesByShard = new HashMap<>();
    private Set<Integer> shardNumbers = Set.of();
    private boolean changedByStream;

    /** Starts a new collection, which is complete when each of these source shards has reported its snapshot. */
    public synchronized void expectShards(Set<Integer> numbers) {
        namesByShard.clear();
        changedByStream = false;
        shardNumbers = Set.copyOf(numbers);
    }

    /** The name in a library's first line; null if there is none. */
    public static @Nullable String parseName(String code) {
        Matcher name = NAME.matcher(code);
        return name.find() ? name.group(1) : null;
    }

    /** The code of a server's libraries by name; empty if it does not list them. */
    public static Map<String, byte[]> read(ServerConnection node) throws RetryLaterException, InterruptedException {
        return parse(node.callOrError("FUNCTION", "LIST", "WITHCODE"));
    }

    /** Reads the reply to {@code FUNCTION LIST WITHCODE}. */
    public static Map<String, byte[]> parse(Reply list) {
        Map<String, byte[]> libraries = new TreeMap<>();
        for (Reply library : list.elements()) {
            String name = library.field("library_name").string();
            byte[] code = library.field("library_code").bytes();
            if (name != null && code != null) {
                libraries.put(name, code);
            }
        }
        return libraries;
    }

    /** Called before a replication stream changes a library. */
    public synchronized void onStreamChange() {
        changedByStream = true;
    }

    /**
     * Records the libraries of a shard's snapshot. After the last shard, removes from the target's nodes those that no shard has.
     *
     * @param names contains null for a library whose name cannot be read; the shard then does not count, and nothing is removed
     */
    public synchronized void onSnapshotCopied(
            int shardNumber, Set<@Nullable String> names, Iterable<ServerConnection> nodes)
            throws RetryLaterException, InterruptedException {
        Set<String> known = new HashSet<>();
        for (String name : names) {
            if (name == null) {
                LOG.warn("Cannot read the name of a function library in the source's snapshot. The target may"
                        + " therefore keep libraries that the source does not have; check with FUNCTION LIST");
                return;
            }
            known.add(name);
        }
        namesByShard.put(shardNumber, known);
        if (changedByStream || !namesByShard.keySet().containsAll(shardNumbers)) {
            return;
        }
        Set<String> wanted = new HashSet<>();
        namesByShard.values().forEach(wanted::addAll);
        for (ServerConnection node : nodes) {
            for (String name : listNames(node)) {
                if (!wanted.contains(name)) {
                    node.call("FUNCTION", "DELETE", name);
                    LOG.info(
                            "Deleted the function library {} from the target, because it does not exist on the source",
                            name);
                }
            }
        }
    }

    private static Set<String> listNames(ServerConnection node) throws RetryLaterException, InterruptedException {
        Set<String> names = new HashSet<>();
        try {
            for (Reply library : node.call("FUNCTION", "LIST").elements()) {
                names.add(String.valueOf(library.field("library_name").string()));
            }
        } catch (OperatorNeededException e) {
            LOG.warn(
                    "Cannot list the target's function libraries, so libraries that exist only on the target will"
                            + " not be deleted: {}",
                    e.getMessage());
        }
        return names;
    }
}
