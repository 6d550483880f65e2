package dev.lockstep.client.internal.primary;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.call.CallDestination;
import dev.lockstep.client.internal.command.OwnCommand;
import dev.lockstep.client.internal.command.Redirect;
import dev.lockstep.client.internal.history.Mark;
import dev.lockstep.client.internal.link.Attempt;
import dev.lockstep.client.internal.link.CallRouter;
import dev.lockstep.client.internal.link.LinkOpener;
import dev.lockstep.client.internal.link.NodeLink;
import dev.lockstep.client.internal.link.ShardContext;
import dev.lockstep.client.internal.runtime.Backoff;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.Causes;
import io.lettuce.core.protocol.CommandType;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/** The lane for blocking commands. Each has a link to itself while it waits, so it delays no other call. Thread-safe. */
public final class BlockingLane implements CallDestination {

    private static final Backoff RETRY = new Backoff(20, 500, TimeUnit.MILLISECONDS);

    /** A load balancer or NAT drops an idle connection without a word, and a blocking command could not tell that from waiting. */
    private static final long PING_AFTER = TimeUnit.SECONDS.toNanos(1);

    private final ShardContext shard;
    private final PrimaryLane primary;
    private final CallRouter router;

    /** How many attempts in a row have reached no server at all. */
    private final AtomicInteger failures = new AtomicInteger();

    /** Why the last attempt to open a link has failed; null if it has not. */
    private volatile @Nullable String obstacle;

    private final IdlePool<NodeLink> idle = new IdlePool<>(NodeLink::close);

    @GuardedBy("this")
    private final Set<NodeLink> all = new LinkedHashSet<>();

    @GuardedBy("this")
    private boolean closed;

    public BlockingLane(ShardContext shard, PrimaryLane primary, CallRouter router) {
        this.shard = shard;
        this.primary = primary;
        this.router = router;
    }

    @Override
    public String trouble() {
        String why = obstacle;
        return why == null || primary.address() == null ? primary.trouble() : why;
    }

    @Override
    public void submit(Call call) {
        if (call.isDone()) {
            return;
        }
        call.goesTo(this);
        if (router.hasLeft(call)) {
            router.passOn(call);
            return;
        }
        NodeAddress to = primary.address();
        if (to == null) {
            retry(call);
            return;
        }
        IdlePool.Idle<NodeLink> newest = idle.poll(link -> !link.isDead()
                && !link.wasClosedHere()
                && link.identity.process().equals(primary.process()));
        if (newest == null) {
            open(to, call);
        } else if (shard.scheduler.now() - newest.since() < PING_AFTER) {
            send(call, newest.connection());
        } else {
            sendAfterPing(call, newest.connection());
        }
    }

    /** {@link Turns#silent} closes the link if it does not answer. The other idle links are older, and hardly better. */
    private void sendAfterPing(Call call, NodeLink link) {
        Attempt.Own ping = new Attempt.Own() {
            @Override
            public void answered(Attempt pong) {
                send(call, link);
            }

            @Override
            public void lost() {
                idle.clear();
                retry(call);
            }
        };
        if (!link.send(OwnCommand.text(CommandType.PING), ping)) {
            ping.lost();
        }
    }

    private void open(NodeAddress to, Call call) {
        LinkOpener.Check check = landing -> {
            failures.set(0);
            return primary.admit(landing);
        };
        shard.opener.open(to, check, new Turns()).whenComplete((made, failure) -> {
            obstacle = failure == null
                    ? null
                    : "no connection of its own to " + to + " could be made (" + Causes.rootText(failure) + ")";
            if (made == null) {
                shard.suspect(to, "no connection for a blocking command");
                retry(call, failures.getAndIncrement());
            } else if (adopt(made)) {
                send(call, made);
            } else {
                retry(call);
            }
        });
    }

    private void retry(Call call) {
        retry(call, 0);
    }

    private void retry(Call call, int earlierFailures) {
        call.takeBack();
        shard.scheduler.later(RETRY.nanos(earlierFailures), () -> submit(call));
    }

    /** Registers a new link. If the lane is closed or the primary has changed meanwhile, closes the link and returns false. */
    private boolean adopt(NodeLink made) {
        synchronized (this) {
            if (!closed && made.identity.process().equals(primary.process())) {
                all.add(made);
                return true;
            }
        }
        made.close();
        return false;
    }

    /** Closes the links to all processes but this primary. A call on a former primary would wait for pushes that never come. */
    public void movedTo(String process) {
        List<NodeLink> left;
        synchronized (this) {
            left = all.stream()
                    .filter(link -> !link.identity.process().equals(process))
                    .toList();
        }
        left.forEach(NodeLink::close);
    }

    /** Closes the links whose calls have ended, so that their commands pop nothing more. */
    public synchronized void dropEnded() {
        all.forEach(link -> link.run(() -> dropIfEnded(link)));
    }

    private void dropIfEnded(NodeLink link) {
        if (link.hasOnlyEndedCalls()) {
            fence(link);
        }
    }

    private void fence(NodeLink link) {
        primary.fence(link.identity);
        link.close();
    }

    private void send(Call call, NodeLink link) {
        call.fenceIfUnanswered(() -> fence(link));
        if (call.isDone()) {
            release(link);
        } else if (!link.send(call)) {
            submit(call);
        }
    }

    private void release(NodeLink link) {
        idle.offer(link, shard.scheduler.now());
    }

    public void evictIdle() {
        idle.evictExpired(shard.scheduler.now());
    }

    /**
     * Closes the links. If only the shard has left the deployment, waiting calls keep theirs. Their server will reply that the slot
     * has moved or that it is a replica, and the call then goes to the new owner.
     */
    public void close(boolean dissolved) {
        List<NodeLink> left;
        synchronized (this) {
            closed = true;
            left = dissolved ? List.of() : List.copyOf(all);
        }
        idle.close();
        left.forEach(NodeLink::close);
    }

    /** The traffic on a link that carries one call at a time. */
    private final class Turns implements NodeLink.Traffic {

        @Override
        public void compose(List<Attempt> batch, NodeLink link, long now) {
            if (batch.isEmpty()) {
                release(link); // the call has ended before it was written
            }
        }

        @Override
        public void replied(Attempt attempt, Call call, NodeLink link) {
            if (call.takeFence() != null) {
                release(link);
            }
            String error = attempt.error();
            if (Redirect.isOfNoPrimary(error) || (error != null && error.startsWith("UNBLOCKED"))) {
                shard.suspect(link.address, String.valueOf(error));
                retry(call);
                return;
            }
            if (error != null && link.isOfProxy(error)) {
                if (call.mayWaitAfter(error)) {
                    retry(call);
                } else {
                    call.failAtProxy(link.address, error);
                }
                return;
            }
            Redirect redirect = shard.redirect(error, link.address);
            if (redirect != null) {
                call.takeBack();
                router.redirected(call, redirect);
                return;
            }
            Mark mark = primary.nowOn(link.identity.process());
            if (mark == null) {
                call.floor(shard.history).lose(); // the node that answered is no longer the primary
            }
            attempt.mark = mark;
            if (call.isDurable()) {
                primary.demand();
            }
            router.answer(attempt, call);
        }

        @Override
        public void silent(NodeLink link, long forNanos) {
            // Silence is normal here. But after the call's timeout, the command must not pop anything.
            dropIfEnded(link);
        }

        @Override
        public boolean expectsSilence() {
            return true;
        }

        @Override
        public void answering(NodeLink link) {}

        @Override
        public void lost(NodeLink link, List<Attempt> open) {
            synchronized (BlockingLane.this) {
                all.remove(link);
            }
            RecoveredCalls recovered = RecoveredCalls.of(open, shard);
            if (recovered.fence()) {
                primary.fence(link.identity);
            }
            recovered.unknown().forEach(call -> call.giveUp("before its connection was lost", ""));
            recovered.again().forEach(BlockingLane.this::retry);
        }
    }
}
