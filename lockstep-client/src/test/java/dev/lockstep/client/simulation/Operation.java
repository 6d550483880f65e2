package dev.lockstep.client.simulation;

import java.util.ArrayList;
import java.util.List;

/** One call of a {@link Caller}, and what the judge has seen of it. */
final class Operation {

    enum Kind {
        GET,
        MGET,
        NEAR_GET,
        SET,
        GETSET,
        EXCLUSIVE_GETSET,
        RPUSH,
        BLPOP;

        boolean isRead() {
            return this == GET || this == MGET || this == NEAR_GET;
        }
    }

    final int number;
    final Caller caller;
    final Sight sight;
    final Caller.Reads reads;

    /** Whether the application learns of a rollback that this read shows. */
    final boolean hearsOfRollbacks;

    final Kind kind;
    final List<String> keys;
    final long calledAt;

    /** How many versions its session had seen when it was called. */
    final int seenBefore;

    final List<Write> executions = new ArrayList<>(1);

    /** Whether the client has counted it as held, and whether it has written it to any socket. */
    boolean held;

    boolean onWire;

    /** Its attempts that have had no reply, oldest first. */
    final List<Socket.Request> unanswered = new ArrayList<>(1);

    /** Whether a cluster that was down has refused it, or a proxy that had no primary for it. */
    boolean metOutage;

    /** A bit for each server that has answered it with MOVED or ASK. */
    int movedBy;

    /** The connections on which a replica has refused it. */
    final List<Socket> readOnlyOn = new ArrayList<>();

    boolean hit;

    /** The last reply to it that has reached the client while the call was open. */
    Socket.Request reply;

    long endedAt = Long.MAX_VALUE;
    Throwable failure;

    Operation(int number, Caller caller, Kind kind, List<String> keys, long now) {
        this.number = number;
        this.caller = caller;
        this.sight = caller.sight;
        this.reads = caller.reads;
        this.hearsOfRollbacks = caller.failsOnRollback
                || caller.client.learns == Client.Learns.BY_LISTENER
                || caller.client.learns == Client.Learns.BY_EXCEPTION;
        this.kind = kind;
        this.keys = keys;
        this.calledAt = now;
        this.seenBefore = sight.seen.size();
    }

    void answered(Socket.Request request) {
        if (isOpen() && !(request.reply instanceof Commands.Error)) {
            reply = request;
        }
    }

    boolean isOpen() {
        return endedAt == Long.MAX_VALUE;
    }

    boolean succeeded() {
        return !isOpen() && failure == null;
    }

    @Override
    public String toString() {
        return "call " + number + " (" + kind + " " + String.join(" ", keys) + " by " + caller + ")";
    }
}
