package dev.lockstep.client.internal.near;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.history.Floor;
import dev.lockstep.client.internal.history.Floors;
import dev.lockstep.client.internal.history.KeyBuckets;
import dev.lockstep.client.internal.history.Lineage;
import dev.lockstep.client.internal.history.TrackingPeriod;
import dev.lockstep.client.internal.link.CallRouter;
import dev.lockstep.client.internal.link.NodeLink;
import dev.lockstep.client.internal.link.ShardContext;
import dev.lockstep.client.internal.primary.PrimaryLane;
import dev.lockstep.client.internal.runtime.Backoff;
import dev.lockstep.client.internal.runtime.Durations;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.Promise;
import dev.lockstep.topology.internal.Causes;
import io.lettuce.core.RedisCommandExecutionException;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The lane for the reads of near caches: one link to a shard's primary, on which the primary also sends invalidations. Thread-safe.
 *
 * <p>The link exists while there are a near cache and a primary. A read that cannot use it takes the usual lanes, and its value is not
 * kept.
 */
public final class TrackedLane implements TrackingPeriod.Shard {

    private static final Logger log = LoggerFactory.getLogger(TrackedLane.class);
    private static final Backoff RETRY = new Backoff(10, 500, TimeUnit.MILLISECONDS);

    /** The shard that the lane belongs to. */
    public interface Owner extends CallRouter {
        /** Routes a call again that was not answered here. The caller must not hold a lock. */
        void again(Call call);

        /** How many times the slot has moved. */
        int moves(int slot);

        /** See {@link TrackingPeriod.Shard#owns}. */
        boolean owns(int slot, int moves);
    }

    final PrimaryLane primary;
    final Owner owner;
    private final ShardContext shard;
    private final Trackers trackers;
    private volatile @Nullable NodeLink usable;
    private volatile @Nullable String refusal;

    @GuardedBy("this")
    private @Nullable NodeLink link;

    @GuardedBy("this")
    private @Nullable TrackedTraffic traffic;

    @GuardedBy("this")
    private boolean opening;

    @GuardedBy("this")
    private boolean closed;

    @GuardedBy("this")
    private int failures;

    public TrackedLane(ShardContext shard, PrimaryLane primary, Owner owner, Trackers trackers) {
        this.shard = shard;
        this.primary = primary;
        this.owner = owner;
        this.trackers = trackers;
    }

    @Override
    public @Nullable Lineage lineage() {
        return shard.history.lineage();
    }

    @Override
    public boolean owns(int slot, int moves) {
        return owner.owns(slot, moves);
    }

    @Override
    public boolean isCovered(Floors session, TrackingPeriod.Report report) {
        Floor floor = session.of(shard.history);
        boolean covered = floor.isCoveredBy(report, KeyBuckets.ALL);
        Position position = report.position();
        if (covered && position != null) {
            floor.raise(KeyBuckets.ALL, position); // its token must cover the hit
        }
        return covered;
    }

    /** Sends a read; false if the lane has no usable link. */
    public boolean send(Call call) {
        NodeLink to = usable;
        if (to == null || shard.history.isRepairing()) {
            return false;
        }
        if (call.floor(shard.history).unknown(call.buckets) != null) {
            primary.demand(); // no kept value can serve this session until the position is known
        }
        return to.send(call);
    }

    /** Opens or closes the link after the primary has changed, or after a near cache has come or gone. */
    public void follow() {
        NodeLink left = null;
        TrackedTraffic ended = null;
        synchronized (this) {
            NodeAddress to = closed || trackers.isEmpty() || !shard.keeps(Promise.NEAR_CACHE) ? null : primary.target();
            String process = primary.process();
            NodeLink now = link;
            if (now != null
                    && (!now.address.equals(to) || (process != null && !process.equals(now.identity.process())))) {
                left = now;
                ended = traffic;
                usable = null;
            } else if (now == null && to != null && process != null && !opening) {
                connect(to);
            }
        }
        if (left != null && ended != null) {
            ended.end();
            left.close();
        }
    }

    @GuardedBy("this")
    private void connect(NodeAddress to) {
        opening = true;
        TrackedTraffic next = new TrackedTraffic(this, shard, trackers);
        shard.opener
                .openTracked(to, primary::admit, next, next::changed)
                .whenComplete((made, failure) -> opened(next, made, failure));
    }

    private void opened(TrackedTraffic next, @Nullable NodeLink made, @Nullable Throwable failure) {
        boolean up;
        synchronized (this) {
            opening = false;
            up = made != null && !made.isDead();
            if (made != null && up) {
                link = made;
                traffic = next;
                usable = made;
                failures = 0;
            } else {
                retryLater();
            }
        }
        if (made != null && up) {
            refusal = null;
            follow(); // the primary may have changed meanwhile
            tick(made, next);
            return;
        }
        if (made != null) {
            made.close();
        } else if (failure != null && Causes.find(failure, RedisCommandExecutionException.class) != null) {
            warn(Causes.rootText(failure));
        } else {
            log.debug("No connection to {}'s primary for values to be kept: {}", shard.name(), String.valueOf(failure));
        }
    }

    @GuardedBy("this")
    private void retryLater() {
        shard.scheduler.later(shard.dialPause(RETRY, failures++), this::follow);
    }

    private void tick(NodeLink of, TrackedTraffic its) {
        if (!of.isDead()) {
            its.beat(of);
            shard.scheduler.later(trackers.beatNanos(), () -> tick(of, its));
        }
    }

    /** Warns of a problem that the servers' operator can fix. Does not repeat the last warning. */
    void warn(String why) {
        if (!why.equals(refusal)) {
            refusal = why;
            log.warn("No values of shard {} are kept for now: {}", shard.name(), why);
        }
    }

    /** Closes a link that cannot serve near caches. */
    void unusable(NodeLink from, String why) {
        log.debug("{} is left: {}", from, why);
        from.close();
    }

    void silent(NodeLink from, long forNanos) {
        boolean first;
        synchronized (this) {
            first = usable == from;
            if (first) {
                usable = null;
            }
        }
        if (first) {
            shard.suspect(from.address, "no answer for " + Durations.text(forNanos));
        }
        if (forNanos > ShardContext.HALF_OPEN_AFTER && shard.answersProbes(from.address)) {
            from.close();
        }
    }

    synchronized void answering(NodeLink from) {
        if (link == from && !from.isDead()) {
            usable = from;
        }
    }

    void lost(NodeLink from, TrackedTraffic its) {
        its.end();
        synchronized (this) {
            if (link != from) {
                return;
            }
            usable = null;
            link = null;
            traffic = null;
            retryLater();
        }
    }

    /** Sends the read through the usual lanes. Its value is not kept, since no invalidation would come for it. */
    void elsewhere(Call call) {
        if (!call.isDone()) {
            call.keep = null;
            owner.again(call);
        }
    }

    public void close() {
        synchronized (this) {
            closed = true;
        }
        follow();
    }
}
