package dev.lockstep.client.simulation;

import dev.lockstep.client.LostWrites;
import dev.lockstep.client.NotDurableException;
import dev.lockstep.client.NotSentException;
import dev.lockstep.client.OutcomeUnknownException;
import dev.lockstep.client.RefusedException;
import dev.lockstep.client.StaleReadException;
import io.lettuce.core.RedisCommandExecutionException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.LongStream;

/**
 * Judges each execution of a write, each result of a read, and each failure by docs/reference/conditions.md, whose numbers its messages use. It
 * sees the servers and the callers, but nothing inside the client.
 *
 * <p>Its excuses stand for the exceptions on that page, and some are wider: once a slot move is broken, for example, it no longer judges
 * that slot's reads.
 */
final class Promises {

    private static final long MAY_END_EARLY = 5 * World.MILLIS;
    private static final long UNTIL_OLDER_HISTORY = 10_000 * World.MILLIS;

    private final World world;
    private final Servers servers;

    /** The writes whose callers have got a success. */
    private final List<Write> acknowledged = new ArrayList<>();

    Promises(World world, Servers servers) {
        this.world = world;
        this.servers = servers;
    }

    private void require(boolean kept, int promise, Supplier<String> otherwise) {
        if (!kept) {
            world.breaks("Promise " + promise + ": " + otherwise.get());
        }
    }

    void called(Operation call, Duration timeout) {
        world.say(() -> call + " begins");
        call.caller.client.availability.called(call);
        world.schedule(
                timeout.toNanos() + 1, () -> require(!call.isOpen(), 7, () -> call + " has outlived its timeout"));
    }

    void held(Operation call) {
        call.held = call.kind != Operation.Kind.MGET && call.kind != Operation.Kind.NEAR_GET;
        Client client = call.caller.client;
        // A cluster has a limit for each shard, and one for the moving slots.
        int limit = client.limits.maxHeldCalls() * (servers.cluster ? servers.primaries.length + 1 : 1);
        if (client.pendingTasks == 0 && limit < client.operations.size()) {
            long held = client.operations.stream()
                    .filter(other -> other.held && !other.onWire && other.isOpen())
                    .count();
            require(held <= limit, 6, () -> client + " holds " + held + " calls, more than its limit");
        }
    }

    void executed(Write write, Client client, long sentAt) {
        Operation call = write.operation;
        if (call == null) {
            Operation deleted = write.replaced.operation;
            boolean newer = deleted != null
                    && deleted.caller.client == client
                    && isShared(deleted)
                    && deleted.calledAt > client.repairAnnouncedAt(write.key, world.nowNanos())
                    && write.replaced.epoch == write.epoch;
            require(!newer, 9, () -> "a repair has deleted what the later " + deleted + " wrote");
            return;
        }
        boolean repeatable = call.kind == Operation.Kind.SET && servers.allowFence();
        require(repeatable || call.executions.isEmpty(), 8, () -> call + " has run twice");
        require(
                call.executions.stream().noneMatch(earlier -> earlier.term.equals(write.term)),
                8,
                () -> call + " has run twice on one primary");
        require(!isRefused(call), 13, () -> call + " has run, although no history shows whether a replica has it");
        require(!(call.failure instanceof NotSentException), 10, () -> call + " has run after a NotSentException");
        for (Write before = write.replaced; before != null; before = before.replaced) {
            Operation other = before.operation;
            if (other != null && other.number > call.number && other.caller.client == client) {
                judgeOrder(write, before, sentAt);
            }
        }
        call.executions.add(write);
    }

    /** An older call makes its write after a newer call has made the overtaking one. */
    private void judgeOrder(Write late, Write overtaking, long sentAt) {
        if (servers.damaged.get(Servers.slotOf(late.key))) {
            return;
        }
        if (!servers.allowFence() && late.socket != overtaking.socket) {
            return;
        }
        Operation older = late.operation;
        Operation newer = overtaking.operation;
        boolean promotedAgain = sentAt <= older.endedAt
                && late.epoch > overtaking.epoch
                && late.server.shard == overtaking.server.shard;
        // The slot has left the server and returned, and the server has answered nothing since the call ended.
        boolean slotReturned = sentAt <= older.endedAt
                && late.server.shard != overtaking.server.shard
                && older.caller.client.roundTripFrom[late.server.number] <= older.endedAt;
        if (older.endedAt <= newer.calledAt) {
            require(
                    !isShared(newer) || promotedAgain || slotReturned,
                    9,
                    () -> older + " had ended before " + newer + " began, and has run after it");
        } else if (older.caller == newer.caller && older.sight == newer.sight && isShared(older) && isShared(newer)) {
            // A proxy's connection outlives the server that had the first execution.
            boolean bothRepeated = !newer.succeeded()
                    && older.executions.stream()
                            .anyMatch(first -> overtaking.follows(first)
                                    || (first.lost && first.socket == overtaking.socket && first.at <= overtaking.at));
            boolean refusedFirst = older.metOutage
                    || older.readOnlyOn.contains(overtaking.socket)
                    || (older.movedBy & (1 << overtaking.server.number)) != 0;
            boolean stayedInNetwork = (promotedAgain && late.server != overtaking.server && sentAt <= overtaking.at)
                    || (slotReturned && !older.succeeded() && older.endedAt <= overtaking.at);
            require(
                    bothRepeated || refusedFirst || stayedInNetwork,
                    11,
                    () -> older + " has run after the later " + newer);
        }
    }

    /** Whether the call is a durable write that the endpoint cannot confirm. */
    private boolean isRefused(Operation call) {
        return !servers.showHistory() && !call.kind.isRead() && call.caller.confirmations > 0;
    }

    /** The client has reported a loss or a rollback. */
    void reported(Client client, int promise) {
        require(servers.showHistory(), promise, () -> client + " reports a loss, which no history can have shown");
    }

    /** Whether the subscriber's socket is at the server that has taken this write. */
    boolean isWithTheCalls(Socket subscriber, Write write) {
        if (subscriber == null) {
            return false;
        }
        // Without a history, a connection that is opened after the calls have moved is right if it finds any primary.
        long movedAt = servers.allowFence() ? write.operation.caller.client.caughtUpAt : write.socket.openedAt;
        boolean cannotTell = !servers.showHistory()
                && subscriber.openedAt > movedAt
                && (subscriber.server().everPrimary || servers.shows() == Endpoint.Shows.NOTHING);
        return subscriber.isProxied() || subscriber.server() == write.server || cannotTell;
    }

    /** A primary behind an endpoint with a history has answered a call that no replica could take. */
    private void judgePrimary(Operation call, Socket.Request reply) {
        Client client = call.caller.client;
        require(
                call.calledAt <= client.caughtUpAt || reply.runId.equals(client.reportedRunId),
                12,
                () -> reply.server() + " has answered " + call + ", while " + client + " uses another primary");
        long replacedAt = client.replacedAt.getOrDefault(reply.replicationId, Long.MAX_VALUE);
        require(
                call.calledAt <= replacedAt || world.nowNanos() - replacedAt >= UNTIL_OLDER_HISTORY,
                12,
                () -> reply.server() + " has answered " + call + ", although its successor had answered before");
        client.replacedAt.putIfAbsent(reply.parentReplicationId, world.nowNanos());
    }

    /** Whether the call uses the connection that all callers share. */
    private static boolean isShared(Operation call) {
        return call.kind != Operation.Kind.BLPOP && call.kind != Operation.Kind.EXCLUSIVE_GETSET;
    }

    void ended(Operation call, Object result, Throwable failure) {
        world.say(() -> call + " ends with " + (failure == null ? result : failure));
        call.endedAt = world.nowNanos();
        call.failure = failure;
        if (failure != null) {
            judgeFailure(call, failure);
            return;
        }
        if (call.kind.isRead()) {
            List<?> values = result instanceof List<?> several ? several : Collections.singletonList(result);
            for (int i = 0; i < values.size(); i++) {
                judgeRead(call, call.keys.get(i), (String) values.get(i));
            }
        } else if (call.reply.written != null) {
            judgeAcknowledged(call, call.reply.written);
        }
        if (call.reply == null || call.reply.epoch < 0 || !servers.showHistory()) {
            return;
        }
        if (servers.endpoint != null && (!call.kind.isRead() || call.reads == Caller.Reads.PRIMARY)) {
            judgePrimary(call, call.reply);
        }
        if (isShared(call)
                && call.reads == Caller.Reads.PRIMARY
                && !(servers.promotedAgain && call.caller.client.isBehind())) {
            judgeLosses(call);
        }
    }

    private void judgeFailure(Operation call, Throwable failure) {
        boolean timedOut = world.nowNanos() - call.calledAt >= call.caller.timeout.toNanos() - MAY_END_EARLY;
        Client client = call.caller.client;
        long refusedAt = call.kind == Operation.Kind.MGET ? call.calledAt : world.nowNanos(); // at the earliest
        long open = client.operations.stream()
                .filter(other -> other.endedAt >= refusedAt - MAY_END_EARLY)
                .count();
        boolean mayBeFull = 2 * open
                > client.limits.maxHeldCalls(); // An MGET may count twice, and an ended call until the next sweep.
        if (client.learns.isByException() && isRollback(failure)) {
            call.sight.rolledBackAt = world.nowNanos();
            reported(client, 4);
        } else if (isRefused(call)) {
            require(
                    !call.onWire && (failure instanceof RefusedException || failure instanceof NotSentException),
                    13,
                    () -> call + " was not refused unsent");
        } else if (failure instanceof NotSentException) {
            require(call.executions.isEmpty(), 10, () -> call + " has run, but its exception says that it has not");
            require(
                    timedOut || mayBeFull || call.kind == Operation.Kind.EXCLUSIVE_GETSET,
                    6,
                    () -> call + " did not wait for a primary");
        } else if (call.kind.isRead()) {
            // A read of a near cache also fails with an earlier read that it has joined.
            boolean indirect = call.kind == Operation.Kind.NEAR_GET || (call.kind == Operation.Kind.MGET && mayBeFull);
            boolean givenUp = failure.getMessage().contains("(upstream failure). Other commands succeed");
            require(timedOut || indirect || givenUp, 6, () -> call + " has failed before its timeout");
        } else if (failure instanceof NotDurableException) {
            require(call.reply != null, 13, () -> call + " has not run, but its exception says that it has");
        } else {
            boolean refused = failure instanceof RedisCommandExecutionException && !isShared(call);
            require(
                    refused || failure instanceof OutcomeUnknownException,
                    10,
                    () -> call + " does not say whether it has run");
            boolean repeatable = !call.onWire
                    || (call.kind == Operation.Kind.SET
                            && call.caller.confirmations == 0
                            && servers.allowFence()
                            && !hasReconnectedToItsServer(call)
                            && !failure.getMessage().contains("upstream failure"));
            require(timedOut || mayBeFull || !repeatable, 6, () -> call + " was not repeated");
        }
    }

    private boolean hasReconnectedToItsServer(Operation call) {
        if (call.unanswered.isEmpty()) {
            return false;
        }
        Socket.Request last = call.unanswered.get(call.unanswered.size() - 1);
        if (servers.endpoint != null && servers.endpoint.kind == Endpoint.Kind.PROXY) {
            // A proxy shows one run ID, and may have passed the call to any server.
            return LongStream.of(call.caller.client.roundTripFrom).anyMatch(sentAt -> sentAt > last.sentAt);
        }
        Server server = last.socket().server;
        return server != null && call.caller.client.roundTripFrom[server.number] > last.sentAt;
    }

    private static boolean isRollback(Throwable failure) {
        return failure != null
                && ((failure instanceof StaleReadException
                                && failure.getMessage().contains("rolled back"))
                        || isRollback(failure.getCause()));
    }

    private void judgeAcknowledged(Operation call, Write write) {
        int replicas = Math.min(
                call.caller.confirmations, servers.ofShard(write.server.shard).size() - 1);
        require(
                Integer.bitCount(write.holders) > replicas,
                13,
                () -> call + " was confirmed before " + replicas + " replicas had it");
        acknowledged.add(write);
        call.sight.seen.add(new Sight.Seen(write, call.calledAt, false));
    }

    private void judgeRead(Operation call, String key, String value) {
        // A repeated SET and a MIGRATE make further versions with the same value.
        List<Write> versions = new ArrayList<>(2);
        for (Write write : servers.writes) {
            if (write.key.equals(key) && Objects.equals(write.value, value) && !(write.ofMove && value == null)) {
                versions.add(write);
            }
        }
        require(value == null || !versions.isEmpty(), 1, () -> call + " has read " + value + ", which nobody wrote");
        if (servers.damaged.get(Servers.slotOf(key))) {
            return;
        }
        Predicate<Write> shows = required -> versions.stream().anyMatch(version -> version.follows(required));
        Client client = call.caller.client;
        if (call.hit && !servers.showHistory()) {
            require(
                    call.calledAt - client.fetchedAt.get(key) <= Caller.BOUND.toNanos(),
                    16,
                    () -> call + " has found a value that is older than one lease");
        }
        if (call.reads == Caller.Reads.BOUNDED || call.hit) {
            long since = call.calledAt - Caller.BOUND.toNanos();
            for (Write write : acknowledged) {
                if (write.key.equals(key) && !write.lost && write.operation.endedAt < since && !shows.test(write)) {
                    int promise = call.hit ? 16 : 5;
                    require(
                            client.mayHaveUsedOldPrimary(since),
                            promise,
                            () -> call + " has read " + value + " long after " + write);
                }
            }
        }
        if (value != null && !servers.moved.get(Servers.slotOf(key))) {
            judgeRepair(call, key, versions);
        }
        if (call.reads == Caller.Reads.BOUNDED) {
            return;
        }
        boolean mayReportLate =
                servers.demotedByHand || servers.promotedAgain || servers.moved.get(Servers.slotOf(key));
        // The exception of OnRollback.FAIL comes with the next read of the shard that had the slot.
        boolean mustHear = call.hearsOfRollbacks
                && servers.showHistory()
                && !(client.learns.isByException() && servers.moved.get(Servers.slotOf(key)));
        for (Sight.Seen seen : call.sight.seen.subList(0, call.seenBefore)) {
            Write required = seen.version();
            if (required.key.equals(key) && !shows.test(required)) {
                require(
                        required.lost
                                || client.mayHaveUsedOldPrimary(
                                        (call.hit || hasWaitedForAnotherRead(call)) && !servers.showHistory()
                                                ? call.calledAt - Caller.BOUND.toNanos()
                                                : call.calledAt),
                        required.operation != null && required.operation.sight == call.sight ? 1 : 2,
                        () -> call + " has read " + value + ", although its session had seen " + required
                                + ", which is not lost");
                require(
                        !mustHear
                                || call.sight.heardOfRollback(seen)
                                || (mayReportLate && client.isBehind())
                                || isInSplitRead(call, seen),
                        4,
                        () -> call + " has read " + value + ", but no rollback was reported since its session saw "
                                + required);
            }
        }
        if (value != null && versions.stream().allMatch(version -> version.follows(versions.get(0)))) {
            call.sight.seen.add(new Sight.Seen(versions.get(0), call.calledAt, false));
        }
    }

    /** A near cache then answers with what that read has brought, as with a hit. */
    private static boolean hasWaitedForAnotherRead(Operation call) {
        return call.kind == Operation.Kind.NEAR_GET
                && call.caller.client.operations.stream()
                        .anyMatch(other -> other.kind == call.kind
                                && other.caller == call.caller
                                && other.keys.equals(call.keys)
                                && other.number < call.number
                                && other.endedAt >= call.calledAt);
    }

    /** Whether the exception of {@code OnRollback.FAIL} may have gone to one part of an MGET, whose other part waits or has failed. */
    private boolean isInSplitRead(Operation call, Sight.Seen seen) {
        Client client = call.caller.client;
        return servers.cluster
                && client.learns.isByException()
                && client.operations.stream()
                        .anyMatch(other -> other.kind == Operation.Kind.MGET
                                && other.sight == call.sight
                                && other.endedAt >= seen.since()
                                && !other.succeeded());
    }

    private void judgeRepair(Operation call, String key, List<Write> versions) {
        Client client = call.caller.client;
        long announcedAt = client.repairAnnouncedAt(key, call.calledAt - 1);
        Write newest = versions.get(versions.size() - 1);
        if (newest.at < announcedAt && !(call.hit && call.calledAt - announcedAt < Caller.BOUND.toNanos())) {
            // The repair itself may be among the lost writes that a later report cannot name.
            boolean undone = client.losses.stream()
                    .anyMatch(loss -> loss.at() > announcedAt
                            && (loss.report().forgotten() > 0 || loss.report().confirmedToo()));
            require(
                    undone || ((servers.demotedByHand || servers.promotedAgain) && client.isBehind()),
                    14,
                    () -> call + " has read " + newest + ", which a repair should have deleted");
        }
    }

    /** A primary has answered the call. The client must have reported each of its acknowledged writes that this primary lacks. */
    private void judgeLosses(Operation call) {
        Socket.Request reply = call.reply;
        Client client = call.caller.client;
        for (Write write : acknowledged) {
            Operation writer = write.operation;
            if (write.lost
                    && writer.caller.client == client
                    && writer.endedAt < call.calledAt
                    && write.server.shard == reply.server().shard
                    && write.epoch <= reply.epoch
                    && !write.isIn(reply.newest)) {
                require(
                        isReported(write),
                        14,
                        () -> reply.server() + " has answered " + call + " before the loss of " + write
                                + " was reported");
            }
        }
    }

    /** At the end, a client that has followed every failover must have reported each of its writes that is gone. */
    void atRest() {
        for (Write write : acknowledged) {
            if (servers.showHistory()
                    && !write.operation.caller.client.isBehind()
                    && !write.isIn(servers.primaries[write.server.shard].newest)) {
                require(isReported(write), 14, () -> "the loss of " + write + " was never reported");
            }
        }
    }

    private boolean isReported(Write write) {
        return write.operation.caller.client.losses.stream()
                .filter(loss -> loss.at() >= write.at
                        && (!servers.cluster || loss.report().shard().equals("shard-" + write.server.shard)))
                .anyMatch(loss -> covers(loss.report(), write));
    }

    private boolean covers(LostWrites report, Write write) {
        boolean heldByAll = Integer.bitCount(write.holders)
                == servers.ofShard(write.server.shard).size();
        return report.forgotten() > 0
                || (report.confirmedToo() && heldByAll)
                || report.writes().stream().anyMatch(lost -> lost.keyText().equals(write.key));
    }
}
