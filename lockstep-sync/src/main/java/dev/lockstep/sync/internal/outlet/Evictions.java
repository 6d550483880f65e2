package dev.lockstep.sync.internal.outlet;

import dev.lockstep.sync.internal.command.Words;
import dev.lockstep.sync.internal.outlet.Notes.Note;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerFacts;
import dev.lockstep.sync.internal.trouble.Divergence;
import dev.lockstep.sync.internal.trouble.Setback;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;

/** Notices when a server of the target evicts keys, which no reply to a write shows. Confined to one thread. */
public final class Evictions {
    /* A server counts evictions since it started. The counts at the start of the full copy are noted in the target by run id, so
     * evictions are also noticed that happened while the copy was stopped. A server that is not noted counts from 0. */

    private static final long LOOK_EVERY = TimeUnit.SECONDS.toNanos(1);
    private static final Words INFO = Words.of("INFO");
    private static final String COUNT = "evicted_keys";

    private final Outlets outlets;
    private final Notes notes;
    private final Map<String, Long> before = new HashMap<>();
    private final Map<Outlet, CompletableFuture<Reply>> asked = new HashMap<>();
    private boolean watching;
    private long askedAt;

    public Evictions(Outlets outlets, Notes notes) {
        this.outlets = outlets;
        this.notes = notes;
    }

    /** @throws Setback while a server has evicted keys and still may, since a full copy would be in vain */
    public void awaitEnd() throws Setback, InterruptedException {
        for (ServerFacts server : servers()) {
            if (server.mayEvict() && server.number(COUNT) > 0) {
                throw new Setback("error: " + server.address() + " of the target has evicted keys (maxmemory-policy "
                        + server.text("maxmemory_policy")
                        + "), so the copy is incomplete. Set maxmemory-policy to noeviction there, and"
                        + " raise maxmemory; then a new full copy begins");
            }
        }
    }

    /** A full copy begins: earlier evictions do not matter. */
    public void begin() throws Setback, InterruptedException {
        before.clear();
        servers().forEach(server -> before.put(server.text("run_id"), server.number(COUNT)));
        notes.write(
                Note.EVICTED,
                before.entrySet().stream()
                        .map(server -> server.getKey() + "=" + server.getValue())
                        .collect(Collectors.joining(" ")));
        watching = true;
    }

    /** @throws Divergence if a server has evicted keys since the full copy began */
    public void check() throws Setback, InterruptedException {
        String noted = notes.read(Note.EVICTED);
        if (noted == null) {
            begin(); // an older release made the full copy
            return;
        }
        for (String server : noted.split(" ", -1)) {
            int equals = server.indexOf('=');
            before.put(server.substring(0, equals), Long.parseLong(server.substring(equals + 1)));
        }
        servers().forEach(this::judge);
        watching = true;
    }

    /** As {@link #check}, once a second, without waiting. */
    public void turn(long now) {
        if (watching && asked.isEmpty() && now - askedAt >= LOOK_EVERY) {
            askedAt = now;
            outlets.all().forEach(outlet -> asked.put(outlet, outlet.replies().send(INFO)));
        } else if (!asked.isEmpty() && asked.values().stream().allMatch(CompletableFuture::isDone)) {
            asked.forEach((outlet, reply) -> {
                if (!reply.isCompletedExceptionally()) {
                    judge(ServerFacts.of(outlet.node(), reply.join(), Map.of()));
                }
            });
            asked.clear();
        }
    }

    private void judge(ServerFacts server) {
        long now = server.number(COUNT);
        long then = before.getOrDefault(server.text("run_id"), 0L);
        long evicted = now < then ? now : now - then; // CONFIG RESETSTAT begins again at 0
        if (evicted > 0) {
            throw new Divergence(
                    String.format(Locale.ROOT, "%s of the target has evicted %,d keys", server.address(), evicted));
        }
    }

    private List<ServerFacts> servers() throws Setback, InterruptedException {
        List<ServerFacts> servers = new ArrayList<>();
        for (Outlet outlet : outlets.all()) {
            servers.add(ServerFacts.of(outlet.node(), outlet.replies().ask(INFO), Map.of()));
        }
        return servers;
    }
}
