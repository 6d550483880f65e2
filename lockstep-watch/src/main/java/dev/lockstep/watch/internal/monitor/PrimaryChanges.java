package dev.lockstep.watch.internal.monitor;

import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.Shard;
import dev.lockstep.watch.internal.history.History;
import dev.lockstep.watch.internal.model.Event;
import java.time.Instant;
import java.util.HashSet;
import java.util.Objects;
import java.util.Set;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Finds the failovers and outages of one shard in its successive states, and measures them. Time is an argument. */
final class PrimaryChanges {

    /** A sentinel cuts the connections of a node whose role it changes. Such a short silence is not worth telling. */
    static final long BLIP = 1_000;

    /** If nobody writes to the new primary for so long, the outage counts until its promotion. */
    private static final long AWAITS_WRITE = 10_000;

    private static final String UNKNOWN = "";

    /** A failover whose new primary has not been seen to take a write. */
    private record Unwritten(Event event, NodeAddress primary, long lastWrite) {}

    private final History history;
    private final Function<NodeAddress, NodeLog> logs;
    private final long lateAfter;

    private @Nullable Node primary;

    /** The run_id of each replica that the primary has had. One that is promoted leaves its list before the address moves. */
    private final Set<String> heirs = new HashSet<>();

    /** The primary's answers. They stay as they are while it is silent. */
    private NodeLog ofPrimary = new NodeLog();

    /** When the watcher noticed that the primary is silent; null while it answers. */
    private @Nullable Long silentSince;

    private @Nullable Unwritten unwritten;

    /** @param lateAfter how long after its last answer the watcher notices that a node is frozen */
    PrimaryChanges(History history, Function<NodeAddress, NodeLog> logs, long lateAfter) {
        this.history = history;
        this.logs = logs;
        this.lateAfter = lateAfter;
    }

    /** Takes the shard's state, and adds what happened to the history. */
    void look(Shard shard, long now) {
        Node before = primary;
        boolean wasSilent = silentSince != null;
        if (before != null) {
            noteSilence(shard, before, now);
        }
        Node present = shard.primary();
        ReplicationInfo info = present == null ? null : present.info();
        if (present == null || !present.reachable() || (info != null && info.role() != Role.PRIMARY)) {
            return;
        }
        if (before != null) {
            if (info == null) {
                withoutHistory(shard.name(), before, present, now);
            } else if (isOther(before, present, info)) {
                tookOver(shard.name(), before, present.address(), info, now);
            } else if (!isSucceededAtItsAddress(before, present, info)) {
                goesOn(shard.name(), before, present, info, now);
            } else if (wasSilent) {
                tookOver(shard.name(), before, present.address(), info, now);
            } else {
                moved(shard.name(), present.address(), info, now);
            }
        }
        if (info == null || !ofPrimary.history().equals(info.position().history())) {
            heirs.clear();
        }
        shard.replicas().stream()
                .filter(replica -> replica.isAsked() && shard.hasInStep(replica))
                .forEach(replica -> heirs.add(Objects.requireNonNullElse(replica.runId(), UNKNOWN)));
        primary = present;
        ofPrimary = logs.apply(present.address()).frozen();
        silentSince = null;
    }

    private boolean isOther(Node before, Node present, ReplicationInfo info) {
        boolean otherProcess = present.runId() == null
                ? !ofPrimary.history().equals(info.position().history())
                : !present.runId().equals(before.runId());
        return !before.address().equals(present.address()) && otherProcess;
    }

    /**
     * A primary that restarts from its disk also continues its own history. So this takes a replica that may be the new process: one
     * with its run_id, or one whose run_id is unknown.
     */
    private boolean isSucceededAtItsAddress(Node before, Node present, ReplicationInfo info) {
        return before.address().equals(present.address())
                && ofPrimary.history().equals(info.parentHistory())
                && (heirs.contains(UNKNOWN) || heirs.contains(present.runId()));
    }

    private void goesOn(String shard, Node before, Node present, ReplicationInfo info, long now) {
        String address = present.address().toString();
        if (silentSince != null && now - silentSince >= BLIP) {
            outage(shard, address, now - lastWrite(silentSince, info.position().offset()), now);
        }
        boolean restarted = present.runId() == null
                ? silentSince != null
                        && !ofPrimary.history().equals(info.position().history())
                : !present.runId().equals(before.runId());
        if (restarted && !ofPrimary.history().equals(info.parentHistory())) {
            history.add(Event.of(now, Event.NEW_HISTORY, shard, address));
        }
    }

    private void outage(String shard, String address, long millis, long now) {
        history.add(Event.of(now, Event.OUTAGE, shard, address).lasting(millis));
        history.outage(millis);
    }

    /** Without offsets only the silence can be measured, and a restart looks like a failover. */
    private void withoutHistory(String shard, Node before, Node present, long now) {
        String address = present.address().toString();
        Long silence = silentSince != null && now - silentSince >= BLIP ? (Long) (now - silentSince) : null;
        if (!isSameProcess(before, present)) {
            String former = before.address().toString();
            history.add(new Event(
                    Instant.ofEpochMilli(now), Event.NEW_PROCESS, shard, address, former, silence, null, null));
            if (silence != null) {
                history.outage(silence);
            }
        } else if (silence != null) {
            outage(shard, address, silence, now);
        }
    }

    /** The address has moved while the former primary answered. When it did, and so what that cost, was not seen. */
    private void moved(String shard, NodeAddress address, ReplicationInfo info, long now) {
        Long kept = ofPrimary.lastWithin(info.parentCut());
        history.add(new Event(
                Instant.ofEpochMilli(now),
                Event.FAILOVER,
                shard,
                address.toString(),
                address.toString(),
                null,
                kept == null ? null : Instant.ofEpochMilli(kept),
                null));
    }

    private static boolean isSameProcess(Node before, Node node) {
        return before.runId() == null
                ? before.address().equals(node.address())
                : before.runId().equals(node.runId());
    }

    private void noteSilence(Shard shard, Node before, long now) {
        NodeLog log = logs.apply(before.address()).frozen();
        ofPrimary = log.history().equals(ofPrimary.history()) && silentSince == null ? log : ofPrimary;
        boolean answers = shard.nodes().anyMatch(node -> node.reachable() && isSameProcess(before, node));
        if (!answers && silentSince == null) {
            silentSince = now;
        } else if (answers && silentSince != null && now - silentSince < BLIP) {
            silentSince = null;
        }
    }

    private void tookOver(String shard, Node former, NodeAddress successor, ReplicationInfo info, long now) {
        if (silentSince == null && now - ofPrimary.lastAnswer() >= lateAfter) {
            silentSince = now; // the failover was quicker than the watcher's timeout
        }
        long cut = ofPrimary.history().equals(info.parentHistory()) ? info.parentCut() : -1;
        Long kept = ofPrimary.lastWithin(cut);
        // A primary that still answers also streams the sentinels' greetings, which would count as a loss.
        long lost = cut < 0 || silentSince == null ? 0 : ofPrimary.offset() - cut;
        Event event = new Event(
                Instant.ofEpochMilli(now),
                silentSince == null ? Event.SWITCHOVER : Event.FAILOVER,
                shard,
                successor.toString(),
                former.address().toString(),
                null,
                kept == null ? null : Instant.ofEpochMilli(kept),
                lost > 0 ? (Long) lost : null);
        if (silentSince != null) {
            long lastWrite = lastWrite(silentSince, cut);
            long millis = logs.apply(successor).primarySince() - lastWrite;
            event = event.lasting(millis);
            history.outage(millis);
            unwritten = new Unwritten(event, successor, lastWrite);
        }
        history.add(event);
    }

    /** A process that dies cuts its connections at once. A frozen one is noticed later, but its offset tells how long it went on. */
    private long lastWrite(long noticed, long lastOffset) {
        boolean wasCut = noticed - ofPrimary.lastAnswer() < lateAfter;
        return wasCut ? noticed : Math.min(noticed, ofPrimary.whenAt(lastOffset));
    }

    /** Whether the figures of this event may still change. */
    boolean measures(Event event) {
        return unwritten != null && unwritten.event.equals(event);
    }

    /** Ends the outage of a failover at the first write. Returns the primary to ask again soon, or null if none is awaited. */
    @Nullable
    NodeAddress awaitWrite(long now) {
        Unwritten open = unwritten;
        if (open == null) {
            return null;
        }
        Long written = logs.apply(open.primary).firstWrite();
        if (written != null) {
            history.replace(open.event, open.event.lasting(written - open.lastWrite));
            history.outage(written - open.lastWrite);
        } else if (now - open.event.at().toEpochMilli() < AWAITS_WRITE) {
            return open.primary;
        }
        unwritten = null;
        return null;
    }
}
