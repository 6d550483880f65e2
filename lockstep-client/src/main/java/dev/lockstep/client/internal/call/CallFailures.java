package dev.lockstep.client.internal.call;

import dev.lockstep.client.NoPrimaryException;
import dev.lockstep.client.NotSentException;
import dev.lockstep.client.OutcomeUnknownException;
import dev.lockstep.client.RefusedException;
import dev.lockstep.client.StaleReadException;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.Durations;
import io.lettuce.core.RedisCommandTimeoutException;
import io.lettuce.core.RedisException;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the exception for a call that ends without a reply. Its type tells the caller whether the command may have run, so a call is "not
 * sent" only if none of its attempts can have changed anything.
 */
public final class CallFailures {

    private static final String BLOCKED_LOOP_HINT =
            "Either this JVM is overloaded or was paused, or an asynchronous or reactive callback"
                    + " is blocking the I/O thread. Move any blocking code to another thread with thenApplyAsync"
                    + " or publishOn(Schedulers.boundedElastic())";

    private CallFailures() {}

    /** For a call whose deadline has passed in {@code state}. */
    static RedisException timedOut(Call call, CallState state, long timeoutNanos) {
        long limitNanos = state instanceof CallState.Confirming
                ? Math.min(timeoutNanos, call.policy.durability().timeoutNanos())
                : timeoutNanos;
        String when = "within its timeout of " + Durations.format(limitNanos);
        if (state instanceof CallState.Queued queued && !queued.link().isDead()) {
            // The message for a call that may have run shows no wait reason, so the hint must follow the time.
            return call.retries().maybeApplied()
                    ? aborted(call, state, when + ". " + BLOCKED_LOOP_HINT, "")
                    : aborted(call, state, when, "the I/O thread did not process it. " + BLOCKED_LOOP_HINT);
        }
        if (state instanceof CallState.Sent && call.traits.blocks(call.request)) {
            return aborted(
                    call, state, when + ". To block for longer, increase the timeout with View.within(Duration)", "");
        }
        CallDestination destination = call.destination();
        return aborted(
                call,
                state,
                when,
                destination == null ? "it was still queued behind other calls" : destination.waitReason());
    }

    /**
     * For a call that is given up in {@code state}.
     *
     * @param when a phrase such as "before Lockstep was closed"
     * @param waitReason why the call is unsent, if it is
     */
    static RedisException aborted(Call call, CallState state, String when, String waitReason) {
        if (state instanceof CallState.Confirming confirming) {
            return confirming.failure().apply(when);
        }
        if (state instanceof CallState.Sent || call.retries().maybeApplied()) {
            return unanswered(call, state.sentTo(), when);
        }
        String reason = state instanceof CallState.Connecting connecting
                ? connecting.waitReason().get()
                : waitReason;
        Freshness freshness = call.policy.freshness();
        if (freshness.level() == Freshness.Level.BOUNDED && call.traits.isRead()) {
            return new StaleReadException(call.name() + " did not complete " + when + ": " + reason
                    + ". No replica was known to be recent enough for " + freshness);
        }
        return new NoPrimaryException(call.name() + " was not sent " + when + ": " + reason
                + ". The command was not executed and is safe to retry");
    }

    /** For a call that cannot be sent now. */
    static RedisException refused(Call call, String reason) {
        return call.retries().maybeApplied()
                ? notRepeated(call, reason)
                : new NotSentException(call.name() + " was not sent: " + reason
                        + ". The command was not executed and is safe to retry");
    }

    /** For a synchronous call whose reply would arrive on the thread that waits for it. */
    static RedisException deadlock(Call call) {
        String reason = "it would block the I/O thread that delivers its reply";
        return call.retries().maybeApplied()
                ? notRepeated(call, reason)
                : new RefusedException(call.name() + " was not sent: " + reason
                        + ", stalling all users of this connection. In a callback of an asynchronous call, use async()"
                        + " with thenCompose, or run the callback on another thread with thenApplyAsync");
    }

    /** For a durable write to an endpoint that reports no replication offsets. */
    public static RedisException durabilityUnsupported(Call call) {
        return call.retries().maybeApplied()
                ? notRepeated(call, "the endpoint no longer reports replication offsets")
                : durabilityUnsupported(call.name(), call.policy);
    }

    public static RefusedException durabilityUnsupported(String command, CallPolicy policy) {
        return new RefusedException(command + " was not sent: it requires durability " + policy.durability()
                + ", but the endpoint reports no replication ID or offset, so Lockstep cannot tell whether a"
                + " replica has a write. Write with Durability.none(), or use an endpoint that reports the ID and"
                + " offset in INFO replication");
    }

    /** For a call that a proxy may have passed on to a server that did not answer. */
    public static RedisException unansweredBehindProxy(Call call, NodeAddress proxy, String error) {
        String description = call.name() + " was sent to the proxy " + proxy
                + ", but its backend server did not respond (" + error + ")";
        return call.traits.isRead()
                ? new RedisCommandTimeoutException(description
                        + ". Other commands succeed, so either this command is too slow for the proxy's"
                        + " timeout, or that backend server is down")
                : outcomeUnknown(description);
    }

    /** For a write that may have run, after a sentence that says what happened. */
    public static OutcomeUnknownException outcomeUnknown(String description) {
        return new OutcomeUnknownException(
                description + ". The command may have been executed: check the key before retrying");
    }

    private static RedisException notRepeated(Call call, String reason) {
        return unanswered(call, null, "before its connection was lost. Lockstep could not retry it: " + reason);
    }

    private static RedisException unanswered(Call call, @Nullable NodeAddress node, String when) {
        String sent =
                call.name() + " was sent" + (node == null ? "" : " to " + node) + " but received no reply " + when;
        return call.traits.isRead()
                ? new RedisCommandTimeoutException(sent + ". The command is read-only and safe to retry")
                : outcomeUnknown(sent);
    }
}
