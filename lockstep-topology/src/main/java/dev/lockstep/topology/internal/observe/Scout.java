package dev.lockstep.topology.internal.observe;

import dev.lockstep.topology.HistoryGraph;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.Standing;
import dev.lockstep.topology.internal.AdminConnection;
import dev.lockstep.topology.internal.InfoText;
import dev.lockstep.topology.internal.Patience;
import dev.lockstep.topology.internal.connect.FreshNames;
import dev.lockstep.topology.internal.probe.NodeProbe;
import dev.lockstep.topology.internal.probe.ProbeContext;
import io.lettuce.core.api.StatefulRedisConnection;
import java.time.Duration;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Looks for a while where new connections to the primary's address land, if that address may be about to move although its primary
 * answers. Belongs to the watcher's thread, and never waits.
 */
final class Scout {

    /* Open connections do not show that an address has moved. Two things hint at it. The primary has lost a replica, which may have been
     * promoted. Or the primary is another process than before, which may be the old primary after a restart, while the service has
     * chosen a replica.
     *
     * The address may as well lead to such a restarted server while the client is at the right one. So the scout reports only a primary
     * that is better than the present one. Without a history, the address is the only witness, and must say the same several times. */

    private static final Logger LOG = LoggerFactory.getLogger(Scout.class);

    private static final long DOUBT_FOR = Duration.ofMinutes(1).toNanos();
    private static final long FIRST_PAUSE = Duration.ofMillis(250).toNanos();
    private static final int MOST_DOUBLINGS = 3;
    private static final int LOOKS_WITHOUT_HISTORY = 3;
    /** The servers are healthy, and so get a smaller share of new connections than in an outage. */
    private static final int DIAL_PAUSES = 4;

    /** One server as a connection has found it. */
    record Sight(@Nullable String runId, Standing standing) {

        int replicas() {
            ReplicationInfo info = standing.info();
            return info == null ? 0 : info.replicas().size();
        }

        /** The run ID, or else the history; null if it shows neither. */
        @Nullable
        String who() {
            return runId != null ? runId : standing.history();
        }
    }

    private final ProbeContext context;
    private final Consumer<Sight> better;

    private @Nullable Sight present;
    private @Nullable String formerHistory;
    private @Nullable String rival;
    /** The histories that were left for a better one. To return to one would spread the writes over both. */
    private final Set<String> left = new HashSet<>();

    private boolean doubting;
    private boolean looking;
    private long doubtedAt;
    private long lookedAt;
    private int looks;
    private int elsewhere;

    /** @param better takes a primary that should replace the present one */
    Scout(ProbeContext context, Consumer<Sight> better) {
        this.context = context;
        this.better = better;
    }

    /** Takes the probe of the primary, which answers. Returns when to call again. */
    long duty(NodeProbe primary, long now) {
        Sight before = present;
        Sight seen = new Sight(primary.runId(), new Standing(Role.PRIMARY, primary.info()));
        present = seen;
        String who = seen.who();
        boolean replaced = before != null && who != null && !who.equals(before.who());
        if (before != null && (replaced || seen.replicas() < before.replicas())) {
            formerHistory = replaced ? before.standing.history() : formerHistory;
            doubting = true;
            LOG.debug(
                    "{} {}; checking where new connections lead",
                    primary.address(),
                    replaced ? "is another server now" : "has lost a replica");
            doubtedAt = now;
            lookedAt = now;
            looks = 0;
            elsewhere = 0;
        }
        if (doubting && now - doubtedAt >= DOUBT_FOR) {
            doubting = false;
            LOG.debug("No longer checking where new connections to {} lead", primary.address());
        }
        if (!doubting || looking) {
            return Long.MAX_VALUE;
        }
        long pause = FIRST_PAUSE << (elsewhere > 0 ? 0 : Math.min(looks, MOST_DOUBLINGS));
        long next = lookedAt + Math.max(pause, shortestPause(context));
        if (now - next < 0) {
            return next;
        }
        look(primary.address(), now);
        return Long.MAX_VALUE;
    }

    /** Between two looks at an address. */
    static long shortestPause(ProbeContext context) {
        return DIAL_PAUSES * context.pace().dialPause(1, true);
    }

    private void look(NodeAddress address, long now) {
        looking = true;
        lookedAt = now;
        looks++;
        FreshNames.forget(address, now);
        CompletableFuture<Sight> unused = context.dialer()
                .connect(address)
                .thenCompose(this::ask)
                .whenComplete((found, failure) -> context.owner().execute(() -> judge(found)));
    }

    private CompletableFuture<Sight> ask(StatefulRedisConnection<String, String> connection) {
        CompletableFuture<Sight> found = AdminConnection.text(connection.async(), "INFO", "server")
                .thenCombine(
                        AdminConnection.text(connection.async(), "INFO", "replication"),
                        (server, replication) ->
                                new Sight(new InfoText(server).field("run_id"), Standing.of(replication)));
        Patience.expect(
                found,
                context.connectTimeout(),
                Patience.on(context.client().eventLoopOf(connection)),
                () -> found.completeExceptionally(new TimeoutException()));
        return found.whenComplete((sight, failure) -> {
            CompletableFuture<Void> unused = connection.closeAsync();
        });
    }

    /** Takes what somebody else's connection has found at the primary's address. */
    void compare(NodeAddress address, ReplicationInfo info) {
        Sight ours = present;
        String history = info.position().history();
        if (ours == null || info.role() != Role.PRIMARY || history.equals(ours.standing.history())) {
            return;
        }
        if (!history.equals(rival)) {
            rival = history;
            LOG.warn(
                    "{} leads to two primaries with different data, of the histories {} and {}. Other processes may use the other one."
                            + " Take the wrong one out of the load balancer, or make it a replica",
                    address,
                    ours.standing.history(),
                    history);
        }
        Sight found = new Sight(null, new Standing(Role.PRIMARY, info));
        if (isBetter(found, ours)) {
            leave(ours, found);
        }
    }

    private void leave(Sight ours, Sight found) {
        LOG.debug("New connections reach primary {}, which is preferred to {}", found.who(), ours.who());
        String history = ours.standing.history();
        if (history != null) {
            left.add(history);
        }
        better.accept(found);
    }

    private void judge(@Nullable Sight found) {
        looking = false;
        Sight ours = present;
        if (found == null || ours == null || found.standing.role() != Role.PRIMARY) {
            return;
        }
        String who = found.who();
        elsewhere = who == null || who.equals(ours.who()) ? 0 : elsewhere + 1;
        if (elsewhere > 0 && isBetter(found, ours)) {
            elsewhere = 0;
            leave(ours, found);
        } else if (found.standing.info() != null) {
            elsewhere = 0;
        }
    }

    private boolean isBetter(Sight found, Sight ours) {
        ReplicationInfo info = found.standing.info();
        String own = ours.standing.history();
        if (info == null || own == null) {
            return info == null && own == null && elsewhere >= LOOKS_WITHOUT_HISTORY;
        }
        HistoryGraph histories = context.histories();
        histories.learn(info);
        String history = info.position().history();
        String former = formerHistory;
        boolean keepsMore = former != null
                && (history.equals(former) || histories.descends(history, former))
                && !histories.related(own, former);
        return histories.descends(history, own)
                || (!histories.descends(own, history)
                        && !left.contains(history)
                        && (keepsMore || found.replicas() > ours.replicas()));
    }
}
