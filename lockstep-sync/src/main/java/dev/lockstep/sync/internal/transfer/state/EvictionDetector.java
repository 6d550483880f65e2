package dev.lockstep.sync.internal.transfer.state;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.DivergenceException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerFacts;
import dev.lockstep.sync.internal.transfer.state.CopyMetadata.Field;
import dev.lockstep.sync.internal.transfer.target.TargetNode;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import dev.lockstep.topology.Message;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;

/**
 * Detects from {@code INFO} that a target server has evicted keys. No reply to a write reveals an eviction, but the target is then
 * incomplete, and all data must be copied again (a full copy). Confined to one thread.
 */
public final class EvictionDetector {
    /* A server counts its evictions from its start. The target stores each server's count at the start of the full copy, by run id. So
     * the copy also notices evictions that happened while it was stopped. A server without a stored count begins at 0. */

    private static final long POLL_NANOS = TimeUnit.SECONDS.toNanos(1);
    private static final String EVICTED_KEYS = "evicted_keys";
    private static final String NO_EVICTIONS_LINE = "\n" + EVICTED_KEYS + ":0\r";

    private final TargetNodes primaries;
    /** Stores the baseline in the target, as {@code runId=count} pairs. */
    private final CopyMetadata metadata;

    private final Map<String, Long> baselineByRunId = new HashMap<>();
    private final Map<TargetNode, CompletableFuture<Reply>> pendingInfo = new HashMap<>();
    private boolean hasBaseline;
    private long lastPollNanos;

    public EvictionDetector(TargetNodes primaries, CopyMetadata metadata) {
        this.primaries = primaries;
        this.metadata = metadata;
    }

    /** @throws RetryLaterException while a server has evicted keys and still may, since a full copy would be in vain */
    public void requireEvictionStopped() throws RetryLaterException, InterruptedException {
        for (ServerFacts server : primaries.readFacts()) {
            if (server.mayEvict() && server.number(EVICTED_KEYS) > 0) {
                throw new RetryLaterException(
                        Message.of("sync.target.evicted", server.address(), server.text("maxmemory_policy")));
            }
        }
    }

    /** Called when a full copy begins, since earlier evictions do not matter. */
    public void recordBaseline() throws RetryLaterException, InterruptedException {
        baselineByRunId.clear();
        for (ServerFacts server : primaries.readFacts()) {
            baselineByRunId.put(server.text("run_id"), server.number(EVICTED_KEYS));
        }
        metadata.write(
                Field.EVICTED,
                baselineByRunId.entrySet().stream()
                        .map(server -> server.getKey() + "=" + server.getValue())
                        .collect(Collectors.joining(" ")));
        hasBaseline = true;
    }

    /** For a copy that resumes: loads the baseline, and throws {@link DivergenceException} if a server has evicted keys since. */
    public void check() throws RetryLaterException, InterruptedException {
        String storedBaseline = metadata.read(Field.EVICTED);
        if (storedBaseline == null) {
            recordBaseline(); // an older release made the full copy
            return;
        }
        for (String server : storedBaseline.split(" ", -1)) {
            int equals = server.indexOf('=');
            baselineByRunId.put(server.substring(0, equals), Long.parseLong(server.substring(equals + 1)));
        }
        primaries.readFacts().forEach(this::requireNoEvictions);
        hasBaseline = true;
    }

    /** After {@link #check}: whether each primary is a server process that was one when the full copy began. */
    public boolean knowsAllPrimaries() throws RetryLaterException, InterruptedException {
        return primaries.readFacts().stream().allMatch(server -> baselineByRunId.containsKey(server.text("run_id")));
    }

    /** Once there is a baseline, sends INFO every second without waiting. A later call throws if the replies show an eviction. */
    public void poll(long nowNanos) {
        if (hasBaseline && pendingInfo.isEmpty() && nowNanos - lastPollNanos >= POLL_NANOS) {
            lastPollNanos = nowNanos;
            for (TargetNode primary : primaries.all()) {
                pendingInfo.put(primary, primary.connection().send(RespCommand.INFO));
            }
        } else if (!pendingInfo.isEmpty() && pendingInfo.values().stream().allMatch(CompletableFuture::isDone)) {
            pendingInfo.forEach((primary, reply) -> {
                // Every shard polls every node, so avoid parsing the common reply.
                if (!reply.isCompletedExceptionally()
                        && !String.valueOf(reply.join().string()).contains(NO_EVICTIONS_LINE)) {
                    requireNoEvictions(ServerFacts.of(primary.address(), reply.join(), Map.of()));
                }
            });
            pendingInfo.clear();
        }
    }

    private void requireNoEvictions(ServerFacts server) {
        long current = server.number(EVICTED_KEYS);
        long baseline = baselineByRunId.getOrDefault(server.text("run_id"), 0L);
        long evicted = current < baseline ? current : current - baseline; // CONFIG RESETSTAT begins again at 0
        if (evicted > 0) {
            throw new DivergenceException(String.format(
                    Locale.ROOT, "target node %s has evicted keys (%,d so far)", server.address(), evicted));
        }
    }
}
