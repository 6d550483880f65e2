package dev.lockstep.sync.internal.copy.preflight;

import static dev.lockstep.format.internal.command.Resp.ascii;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.sync.Preflight.Finding;
import dev.lockstep.sync.Preflight.Weight;
import dev.lockstep.sync.internal.transfer.server.ExpiryQuery;
import dev.lockstep.sync.internal.transfer.server.NoTouch;
import dev.lockstep.sync.internal.transfer.server.ServerFacts;
import java.util.ArrayList;
import java.util.List;

/** Checks that a source primary supports a key-by-key copy (by SCAN and DUMP instead of PSYNC). Pure functions. */
final class KeywiseChecks {

    private KeywiseChecks() {}

    /** The commands that the copy sends, as examples for {@code ACL DRYRUN}. */
    static List<RespCommand> requiredCommands(ExpiryQuery expiryQuery, boolean sharded) {
        List<RespCommand> needed = new ArrayList<>(List.of(
                RespCommand.of("PING"),
                RespCommand.of("INFO"),
                RespCommand.select(0),
                RespCommand.of("HGETALL", MetadataKeys.UNNAMED.recordsKey()),
                RespCommand.of("SCAN", "0"),
                RespCommand.of("EXISTS", "key"),
                RespCommand.of("DUMP", "key"),
                expiryQuery.commandFor(ascii("key")),
                RespCommand.of("MEMORY", "USAGE", "key"),
                RespCommand.of("MULTI"),
                RespCommand.of("EXEC")));
        if (expiryQuery == ExpiryQuery.RELATIVE) {
            needed.add(RespCommand.of("TIME"));
        }
        if (sharded) {
            needed.add(RespCommand.of("CLUSTER", "NODES"));
            needed.add(RespCommand.of("ASKING"));
        }
        return needed;
    }

    /** The findings beyond those of {@link PreflightChecks}, for a server whose permissions were checked for {@link #requiredCommands}. */
    static List<Finding> check(ServerFacts server) {
        List<Finding> findings = new ArrayList<>();
        List<String> absent = new ArrayList<>(server.permissions().absent());
        if (absent.remove("memory") || server.permissions().denied().contains("memory")) {
            findings.add(new Finding(
                    Weight.WARNING,
                    "Source server " + server.address()
                            + " does not report key sizes (MEMORY USAGE), so sync will read 32 keys at a"
                            + " time, regardless of their size. A batch of large keys can use a lot of memory",
                    "Grant +memory|usage if the source has large keys"));
        }
        if (!absent.isEmpty()) {
            findings.add(new Finding(
                    Weight.FAILS,
                    "Source server " + server.address() + " does not support " + String.join(", ", absent)
                            + ", which a key-by-key copy requires",
                    "Ask your provider to enable either the missing commands or PSYNC"));
        }
        if (server.mayEvict() && !NoTouch.isSafe(server.info())) {
            findings.add(new Finding(
                    Weight.WARNING,
                    "Source server " + server.address() + " evicts keys (maxmemory-policy "
                            + server.text("maxmemory_policy")
                            + "). Before Redis 8.4 and Valkey 9, sync's reads update the LRU and LFU statistics, so the server"
                            + " may evict different keys than usual",
                    "Give the server enough memory to avoid evictions during the copy"));
        }
        return findings;
    }
}
