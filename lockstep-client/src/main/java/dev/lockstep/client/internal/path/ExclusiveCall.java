package dev.lockstep.client.internal.path;

import dev.lockstep.client.NotSentException;
import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.call.CallFailures;
import dev.lockstep.client.internal.command.CommandTraits;
import dev.lockstep.client.internal.command.InternalCommands;
import dev.lockstep.client.internal.command.Redirect;
import dev.lockstep.client.internal.history.PositionMark;
import dev.lockstep.client.internal.lettuce.ObservedCommand;
import dev.lockstep.client.internal.path.Transaction.Step;
import dev.lockstep.client.internal.route.ExclusiveLink;
import dev.lockstep.client.internal.route.ShardRoute;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.ErrorReplies;
import io.lettuce.core.protocol.CommandType;
import io.lettuce.core.protocol.RedisCommand;
import io.netty.buffer.ByteBuf;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** A call on an exclusive connection, and its place in a transaction. It writes itself and handles its reply, both on the event loop. */
final class ExclusiveCall implements ExclusiveWriter.Outgoing {

    /**
     * What the calls of one connection share.
     *
     * @param slot as {@link ExclusiveConnector.BorrowedLink#slot}
     * @param pending the calls that a loss of the link must fail. Calls that have ended are removed lazily
     * @param lookups the unanswered {@code COMMAND INFO} lookups, by command name. Confined to the event loop
     */
    record Shared(
            ClientCore core,
            ExclusiveWriter writer,
            LinkUse use,
            int slot,
            Queue<ExclusiveCall> pending,
            Map<String, CompletableFuture<CommandLookup.Flags>> lookups) {}

    private final Shared shared;
    private final Call call;
    private final Step step;

    /** Null if the step is OUTSIDE. */
    private final @Nullable Transaction transaction;

    /** Completes when {@code COMMAND INFO} has shown which of the executed commands only read; null if no lookup is needed. */
    private @Nullable CompletableFuture<?> classified;

    ExclusiveCall(Shared shared, Call call, Step step, @Nullable Transaction transaction) {
        this.shared = shared;
        this.call = call;
        this.step = step;
        this.transaction = transaction;
    }

    @Override
    public Call call() {
        return call;
    }

    Step step() {
        return step;
    }

    Transaction transaction() {
        return Objects.requireNonNull(transaction);
    }

    /** The calls that the server executes when it gets this one. */
    private List<Call> executedCalls() {
        return step == Step.EXEC ? transaction().queuedCalls() : List.of(call);
    }

    /**
     * Writes the call. A transaction must run whole or not at all, but the server cannot know of a command that never reached it. So
     * DISCARD replaces the EXEC of an incomplete transaction.
     */
    @Override
    public void send(ExclusiveLink link, Consumer<RedisCommand<?, ?, ?>> batch) {
        NotSentException incomplete = step == Step.EXEC ? transaction().incompleteException() : null;
        if (incomplete != null) {
            batch.accept(InternalCommands.text(CommandType.DISCARD));
            skipReply();
            for (ExclusiveCall each : shared.pending) {
                if (each.transaction == transaction) {
                    each.call.fail(incomplete);
                }
            }
        } else if (!call.markSent(link.address())) {
            skipReply();
            if (call.traits.access() == CommandTraits.Access.PREAMBLE) {
                shared.writer.close(); // later calls must not run without this MULTI, WATCH, SELECT or the like
            } else if (step.isInside()) {
                transaction()
                        .markIncomplete(new NotSentException(
                                call.name() + " had failed or been cancelled before it could be sent"));
            }
        } else if (step.isInside()) {
            batch.accept(newAttempt(link));
        } else {
            // Behind an unanswered command, the PING might have to wait as well.
            if (shared.use.missingReplies() == 1 && call.traits.blocks(call.request)) {
                batch.accept(link.newDeliveryPing());
            }
            batch.accept(newAttempt(link));
            if (link.hasReplicationInfo()) {
                classify(batch);
            }
        }
    }

    private void skipReply() {
        shared.use.markDirty();
        shared.use.stopExpectingReply();
    }

    /** Sends COMMAND INFO for unknown commands, to learn whether they write. It follows the call or EXEC, since MULTI would queue it. */
    private void classify(Consumer<RedisCommand<?, ?, ?>> batch) {
        List<CompletableFuture<?>> results = new ArrayList<>();
        for (Call executed : executedCalls()) {
            if (!executed.traits.isKnown()) {
                results.add(shared.core
                        .commandLookup
                        .flagsOf(executed.command.getType(), shared.lookups, batch)
                        .thenAccept(flags -> flags.applyTo(executed)));
            }
        }
        if (!results.isEmpty()) {
            classified = CompletableFuture.allOf(results.toArray(CompletableFuture<?>[]::new));
        }
    }

    /** The command to write. Its outcome is ignored if the writer has replaced the link meanwhile. */
    @Override
    public RedisCommand<?, ?, ?> newAttempt(ExclusiveLink link) {
        return new ObservedCommand<>(call.command, new ObservedCommand.Sender() {
            @Override
            public void answered(ObservedCommand<?, ?, ?> reply) {
                if (shared.writer.isRejected(link)) {
                    return;
                }
                if (classified == null) {
                    onReply(reply, link);
                } else {
                    classified.thenRun(() -> onReply(reply, link));
                }
            }

            @Override
            public void failed(Throwable reason) {
                if (step.isInside() && !shared.writer.isRejected(link)) {
                    transaction().markIncomplete(reason);
                }
            }

            @Override
            public void encode(RedisCommand<?, ?, ?> original, ByteBuf buffer) {
                call.request.writeTo(buffer);
            }
        });
    }

    private void onReply(ObservedCommand<?, ?, ?> reply, ExclusiveLink link) {

        boolean inside = step.isInside();
        boolean mayBeProxy = !link.hasReplicationInfo();
        String error = call.normalizeError(reply.reply().replyError());
        shared.use.onReply(call, error, mayBeProxy);
        Redirect redirect = link.shard.context.parseRedirect(error, link.address());
        if (error == null && !inside && shared.writer.isDemoted(link)) {
            shared.writer.close(); // the pooled link's server has become a replica, so the reply may be stale
        } else if (redirect != null) {
            shared.core.routes.onExclusiveRedirect(shared.slot, redirect, link.shard);
            call.fail(new NotSentException(
                    call.name() + " was not executed: its slot is not currently served by " + link.address() + " ("
                            + redirect.text() + "). Close this exclusive connection and retry on a new one"));
        } else if (error != null
                && mayBeProxy
                && !inside
                && !call.traits.isRead()
                && ErrorReplies.isUpstreamFailure(error)) {
            call.fail(CallFailures.unansweredBehindProxy(call, link.address(), error));
        } else if (inside && transaction().state() != Transaction.State.REFUSED) {
            if (error != null) {
                transaction().onError(call, step);
            }
            reply.deliver(); // the command is only queued; the reply to EXEC counts
        } else {
            complete(reply, error, link);
        }
    }

    /** Records the outcome before the caller gets it, so that the session's later reads see the write. */
    private void complete(ObservedCommand<?, ?, ?> reply, @Nullable String error, ExclusiveLink link) {

        ShardRoute shard = link.shard;
        call.takeFence(); // an answered call needs none
        PositionMark mark = shard.primary.currentMarkOn(link.identity.serverId());
        List<Call> executed = executedCalls();
        ReplyAccounting.record(shard, call, step == Step.EXEC ? executed : null, reply.reply(), mark);
        if (error == null
                && link.hasReplicationInfo()
                && call.isDurable()
                && executed.stream().anyMatch(Call::isWrite)) {
            shared.pending.remove(this); // the write is executed, so a loss of the connection must not fail it
            shard.expediteConfirmation();
            shard.groupCommit.awaitConfirmation(call, mark, reply::deliver, shared.core.nowNanos());
        } else {
            reply.deliver();
        }
    }

    /** Fails the call, because its link is lost or closed. */
    void onLinkLost() {
        NodeAddress address = shared.writer.link().address();
        if (step.isInside() && !transaction().state().mayHaveExecuted()) {
            call.fail(new NotSentException("The transaction on the exclusive connection to " + address
                    + " was not executed: the connection was lost before EXEC. It is safe to retry"));
        } else {
            call.abort("before the connection was lost", "it was still queued for " + address);
        }
    }
}
