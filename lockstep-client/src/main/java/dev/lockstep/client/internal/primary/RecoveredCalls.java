package dev.lockstep.client.internal.primary;

import dev.lockstep.client.RefusedException;
import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.call.CallRetries;
import dev.lockstep.client.internal.link.Attempt;
import dev.lockstep.client.internal.link.ShardContext;
import io.lettuce.core.RedisException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/**
 * The unanswered calls of a lost connection, grouped by what must happen to them (their {@link LossOutcome}).
 *
 * @param toRetry the calls to send again, in order
 * @param outcomeUnknown the calls that must fail, since they may have run
 * @param needsFence whether a write may still run, so that the connection must be fenced
 */
record RecoveredCalls(List<Call> toRetry, List<Call> outcomeUnknown, boolean needsFence) {

    /** A proxy may close the connection because of a command. Each repetition would then fail the calls of all other callers too. */
    private static final int MAX_PROXY_DISCONNECTS = 3;

    /** @param paused whether the server is known to have run none of the writes */
    static RecoveredCalls of(List<Attempt> unanswered, ShardContext shard, boolean paused) {
        List<Call> toRetry = new ArrayList<>();
        List<Call> outcomeUnknown = new ArrayList<>();
        boolean needsFence = false;
        for (Attempt attempt : unanswered) {
            Call call = Objects.requireNonNull(attempt.call);
            LossOutcome outcome = LossOutcome.of(call, attempt.mayHaveBeenSent() && !paused);
            needsFence |= outcome.needsFence();
            switch (outcome) {
                case SEND_AGAIN -> {
                    boolean mayHaveCausedClose = shard.closesAtUnknownCommands()
                            && attempt.mayHaveBeenSent()
                            && !attempt.link.wasClosedLocally();
                    if (mayHaveCausedClose) {
                        call.recordRetry(CallRetries::afterProxyDisconnect);
                    }
                    if (mayHaveCausedClose && call.retries().proxyDisconnects() >= MAX_PROXY_DISCONNECTS) {
                        shard.scheduler.schedule(0, () -> call.fail(closedByProxyException(call, attempt)));
                    } else {
                        toRetry.add(call);
                    }
                }
                case FENCE_AND_REPEAT -> {
                    call.recordRetry(retries -> retries.afterUnansweredWrite(attempt.link.identity.serverId()));
                    toRetry.add(call);
                }
                case FENCE_AND_FAIL -> outcomeUnknown.add(call);
                case FENCE_ONLY, FORGET -> {}
            }
        }
        return new RecoveredCalls(toRetry, outcomeUnknown, needsFence);
    }

    private static RedisException closedByProxyException(Call call, Attempt attempt) {
        return new RefusedException(call.name() + " was sent " + MAX_PROXY_DISCONNECTS + " times, and each time "
                + attempt.link.address + " closed the connection. The endpoint may be a proxy that does not support"
                + " this command");
    }
}
