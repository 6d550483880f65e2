package dev.lockstep.sync.internal.sink;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.sink.CopyNotes.Note;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerFacts;
import dev.lockstep.sync.internal.failure.DivergenceException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;

/** Notices when a server of the target evicts keys, which no reply to a write shows. Confined to one thread. */
public final class Evictions {
    /* A server counts its evictions from its start. The target stores each server's count at the start of the full copy, by run id. So
     * the copy also notices evictions that happened while it was stopped. A server without a stored count begins at 0. */

    private static final long POLL_NANOS = TimeUnit.SECONDS.toNanos(1);
    private static final CommandWords INFO = CommandWords.of("INFO");
    private static final String COUNT = "evicted_keys";

    private static final String NONE = "\n" + COUNT + ":0\r";

    private final TargetNodes primaries;
    private final CopyNotes notes;
    private final Map<String, Long> before = new HashMap<>();
    private final Map<TargetNode, CompletableFuture<Reply>> asked = new HashMap<>();
    private boolean watching;
    private long askedAt;

    public Evictions(TargetNodes primaries, CopyNotes notes) {
        this.primaries = primaries;
        this.notes = notes;
    }

    /** @throws RetryLaterException while a server has evicted keys and still may, since a full copy would be in vain */
    public void awaitEnd() throws RetryLaterException, InterruptedException {
        for (ServerFacts server : primaries.facts()) {
            if (server.mayEvict() && server.number(COUNT) > 0) {
                throw new RetryLaterException(
                        "error: " + server.address() + " of the target has evicted keys (maxmemory-policy "
                                + server.text("maxmemory_policy")
                                + "), so the copy is incomplete. Set maxmemory-policy to noeviction there, and"
                                + " raise maxmemory; then a new full copy begins");
            }
        }
    }

    /** A full copy begins: earlier evictions do not matter. */
    public void begin() throws RetryLaterException, InterruptedException {
        before.clear();
        primaries.facts().forEach(server -> before.put(server.text("run_id"), server.number(COUNT)));
        notes.write(
                Note.EVICTED,
                before.entrySet().stream()
                        .map(server -> server.getKey() + "=" + server.getValue())
                        .collect(Collectors.joining(" ")));
        watching = true;
    }

    /** @throws DivergenceException if a server has evicted keys since the full copy began */
    public void check() throws RetryLaterException, InterruptedException {
        String noted = notes.read(Note.EVICTED);
        if (noted == null) {
            begin(); // an older release made the full copy
            return;
        }
        for (String server : noted.split(" ", -1)) {
            int equals = server.indexOf('=');
            before.put(server.substring(0, equals), Long.parseLong(server.substring(equals + 1)));
        }
        primaries.facts().forEach(this::requireNone);
        watching = true;
    }

    /** As {@link #check}, once a second, without waiting. */
    public void poll(long now) {
        if (watching && asked.isEmpty() && now - askedAt >= POLL_NANOS) {
            askedAt = now;
            primaries
                    .all()
                    .forEach(primary -> asked.put(primary, primary.connection().send(INFO)));
        } else if (!asked.isEmpty() && asked.values().stream().allMatch(CompletableFuture::isDone)) {
            asked.forEach((primary, reply) -> {
                // Each shard asks each node, so the usual reply is not parsed.
                if (!reply.isCompletedExceptionally()
                        && !String.valueOf(reply.join().string()).contains(NONE)) {
                    requireNone(ServerFacts.of(primary.node(), reply.join(), Map.of()));
                }
            });
            asked.clear();
        }
    }

    private void requireNone(ServerFacts server) {
        long now = server.number(COUNT);
        long then = before.getOrDefault(server.text("run_id"), 0L);
        long evicted = now < then ? now : now - then; // CONFIG RESETSTAT begins again at 0
        if (evicted > 0) {
            throw new DivergenceException(
                    String.format(Locale.ROOT, "%s of the target has evicted %,d keys", server.address(), evicted));
        }
    }
}
