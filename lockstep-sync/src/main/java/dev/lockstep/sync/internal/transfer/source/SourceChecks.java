package dev.lockstep.sync.internal.transfer.source;

import dev.lockstep.sync.Preflight.Finding;
import dev.lockstep.sync.Preflight.Weight;
import dev.lockstep.sync.internal.transfer.server.ServerFacts;
import dev.lockstep.topology.internal.Keyspace;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

/** Checks, from its facts alone, that a source primary has memory for the replication backlog, and can save a snapshot. */
public final class SourceChecks {

    public static final String DISKLESS = "repl-diskless-sync";

    /** The smallest backlog that a server keeps. */
    private static final long MIN_BACKLOG_BYTES = 16 << 10;

    private SourceChecks() {}

    /**
     * Checks that the replication backlog fits into {@code maxmemory}. A server without replicas allocates the backlog when the copy
     * connects. The check fails if the server would then refuse writes, or evict keys although it has never done so.
     *
     * @param ignored whether the user chose to start anyway
     */
    public static Optional<Finding> checkMemory(ServerFacts server, boolean ignored) {
        long limitBytes = server.number("maxmemory");
        long backlogBytes = server.number("repl_backlog_size");
        long usedBytes = server.number("used_memory")
                - server.number("mem_not_counted_for_evict")
                - server.number("mem_replication_backlog");
        if (limitBytes == 0 || usedBytes + backlogBytes <= limitBytes || server.number("connected_slaves") > 0) {
            return Optional.empty();
        }
        boolean evictionMakesRoom = usedBytes + backlogBytes - evictableBytes(server, usedBytes) <= limitBytes;
        String message = "Source node " + server.address() + " uses " + mib(usedBytes) + " of " + mib(limitBytes)
                + " (maxmemory), and replication adds a backlog of " + mib(backlogBytes)
                + " (repl-backlog-size). With that backlog, the node "
                + (evictionMakesRoom ? "would evict keys" : describeWriteRefusal(server));
        long suggestedBacklogBytes = (limitBytes - usedBytes) / 2;
        String advice = (suggestedBacklogBytes < MIN_BACKLOG_BYTES
                        ? "Raise"
                        : "Lower repl-backlog-size to " + (suggestedBacklogBytes >> 10) + "kb, or raise")
                + " maxmemory to more than " + (((usedBytes + backlogBytes) >> 20) + 1) + "mb";
        boolean hasBacklogAlready = server.number("repl_backlog_active") == 1;
        boolean evictsAnyway = server.mayEvict() && server.number("evicted_keys") > 0;
        boolean canSpareMemory = evictionMakesRoom || backlogBytes <= limitBytes / 100;
        return Optional.of(
                ignored || hasBacklogAlready || (evictsAnyway && canSpareMemory)
                        ? new Finding(Weight.WARNING, message, advice)
                        : new Finding(Weight.FAILS, message, advice + ". To start anyway, add --ignore-source-memory"));
    }

    private static String describeWriteRefusal(ServerFacts server) {
        return server.mayEvict()
                ? "may reject writes, because maxmemory-policy " + server.text("maxmemory_policy")
                        + " may not find enough keys to evict"
                : "would reject writes";
    }

    /**
     * Estimates how many bytes eviction can free. Under a volatile-* policy only expiring keys count. INFO gives only their number, and
     * they may be far smaller than other keys. So they are assumed to have the average size if all keys expire or the server has evicted
     * before; otherwise the estimate is 0.
     */
    private static long evictableBytes(ServerFacts server, long usedBytes) {
        if (!server.mayEvict()) {
            return 0;
        }
        long data = usedBytes - server.number("used_memory_startup");
        if (!server.text("maxmemory_policy").startsWith("volatile-")) {
            return data;
        }
        List<Keyspace> databases = Keyspace.of(server.info());
        long keys = Keyspace.totalKeys(databases);
        long expiring = databases.stream().mapToLong(Keyspace::expires).sum();
        return keys == 0 || (expiring < keys && server.number("evicted_keys") == 0) ? 0 : data / keys * expiring;
    }

    /** Reports a server whose last save failed, unless it replicates diskless. Only warns if that is unknown, or a replica can be read. */
    public static Optional<Finding> checkSnapshot(ServerFacts server) {
        String diskless = server.config().getOrDefault(DISKLESS, "");
        if (!server.text("rdb_last_bgsave_status").equals("err") || diskless.equals("yes")) {
            return Optional.empty();
        }
        return Optional.of(new Finding(
                diskless.equals("no") && server.number("connected_slaves") == 0 ? Weight.FAILS : Weight.WARNING,
                "Source node " + server.address()
                        + " failed to save its last snapshot (rdb_last_bgsave_status:err), so the snapshot for"
                        + " the full copy may fail too",
                "See the server's log. Make sure that its directory (CONFIG GET dir) is writable and"
                        + " has free space, and run BGSAVE; or set " + DISKLESS + " to yes"));
    }

    /** An amount of memory, as text for the user. */
    public static String mib(long bytes) {
        return bytes < 10 << 20
                ? String.format(Locale.ROOT, "%,d KiB", bytes / 1024)
                : String.format(Locale.ROOT, "%,d MiB", bytes / (1 << 20));
    }
}
