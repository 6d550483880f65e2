package dev.lockstep.watch;

import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.Shard;
import java.time.Instant;
import java.util.Objects;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Finds the failovers and outages of one shard in its successive states, and measures them. Time is an argument. */
final class PrimaryChanges {

    /** A sentinel cuts the connections of a node whose role it changes. Such a short silence is not worth telling. */
    static final long BLIP = 1_000;

    /** If nobody writes to the new primary for so long, the outage counts until its promotion. */
    private static final long AWAITS_WRITE = 10_000;

    /** A failover whose new primary has not been seen to take a write. */
    private record Unwritten(Event event, NodeAddress primary, long lastWrite) {}

    private final History history;
    private final Function<NodeAddress, NodeLog> logs;
    private final long lateAfter;

    private @Nullable Node primary;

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
        if (before != null) {
            noteSilence(shard, before, now);
        }
        Node present = shard.primary();
        ReplicationInfo info = present == null ? null : present.info();
        if (present == null || info == null || !present.reachable() || info.role() != Role.PRIMARY) {
            return;
        }
        String address = present.address().toString();
        if (before != null && isOther(before, present)) {
            tookOver(shard.name(), before, present.address(), info, now);
        } else if (before != null) {
            if (silentSince != null && now - silentSince >= BLIP) {
                long millis = now - lastWrite(silentSince, info.position().offset());
                history.add(Event.of(now, Event.OUTAGE, shard.name(), address).lasting(millis));
                history.outage(millis);
            }
            if (hasLostItsHistory(before, present, info)) {
                history.add(Event.of(now, Event.NEW_HISTORY, shard.name(), address));
            }
        }
        primary = present;
        ofPrimary = logs.apply(present.address()).frozen();
        silentSince = null;
    }

    private static boolean isOther(Node before, Node present) {
        return !before.address().equals(present.address()) && !Objects.equals(before.runId(), present.runId());
    }

    private boolean hasLostItsHistory(Node before, Node present, ReplicationInfo info) {
        return !Objects.equals(before.runId(), present.runId())
                && !ofPrimary.history().equals(info.parentHistory());
    }

    private void noteSilence(Shard shard, Node before, long now) {
        NodeLog log = logs.apply(before.address()).frozen();
        ofPrimary = log.history().equals(ofPrimary.history()) && silentSince == null ? log : ofPrimary;
        boolean answers =
                shard.nodes().anyMatch(node -> node.reachable() && Objects.equals(node.runId(), before.runId()));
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
