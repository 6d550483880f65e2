package dev.lockstep.client.internal.call;

import static io.lettuce.core.codec.StringCodec.UTF8;

import dev.lockstep.client.OnRollback;
import dev.lockstep.client.RepairPolicy;
import dev.lockstep.client.internal.command.CommandTraits;
import dev.lockstep.client.internal.command.EncodedRequest;
import dev.lockstep.client.internal.history.SessionFloors;
import dev.lockstep.topology.NodeAddress;
import io.lettuce.core.RedisException;
import io.lettuce.core.output.StatusOutput;
import io.lettuce.core.protocol.AsyncCommand;
import io.lettuce.core.protocol.Command;
import io.lettuce.core.protocol.CommandArgs;
import io.lettuce.core.protocol.CommandType;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** Creates calls for tests, and puts them into a state. */
public final class Calls {

    static final NodeAddress NODE = new NodeAddress("redis", 6379);
    static final long TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(1);

    private Calls() {}

    static CallPolicy policy(Freshness freshness) {
        return new CallPolicy(
                freshness,
                false,
                () -> TIMEOUT_NANOS,
                DurabilityRequirement.NONE,
                RepairPolicy.REPORT,
                OnRollback.REPORT,
                SessionFloors.shared((shard, seen, replicationId, known) -> {}));
    }

    /** @param line a command as redis-cli takes it */
    public static Call of(String line) {
        return inSlot(-1, line);
    }

    public static Call inSlot(int slot, String line) {
        return of(line, slot, policy(Freshness.PRIMARY));
    }

    static Call of(String line, int slot, CallPolicy policy) {
        String[] words = line.split(" ", -1);
        var arguments = new CommandArgs<>(UTF8);
        Arrays.stream(words).skip(1).forEach(arguments::add);
        var command =
                new AsyncCommand<>(new Command<>(CommandType.valueOf(words[0]), new StatusOutput<>(UTF8), arguments));
        return new Call(command, EncodedRequest.of(command), CommandTraits.of(command), slot, policy, 0);
    }

    /** Applies events that are separated by spaces. */
    static Call after(String events, Call call) {
        for (String event : events.split(" ", -1)) {
            switch (event) {
                case "-" -> {}
                case "held" -> call.markHeld();
                case "connecting" -> call.markConnecting(() -> "no connection was free");
                case "queued" -> call.markQueued(() -> false);
                case "queued-on-dead" -> call.markQueued(() -> true);
                case "sent" -> call.markSent(NODE);
                case "unanswered" -> call.recordRetry(retries -> retries.afterUnansweredWrite("server"));
                case "unsent" -> call.markUnsent();
                case "confirming" -> call.markConfirming(when -> new RedisException("not confirmed " + when), 0);
                case "claimed" -> call.claim();
                case "cancelled" -> call.command.cancel();
                default -> throw new IllegalArgumentException(event);
            }
        }
        return call;
    }

    /** Null unless the call has failed. */
    static Throwable failureOf(Call call) {
        return ((CompletableFuture<?>) call.command)
                .handle((result, failure) -> failure)
                .getNow(null);
    }
}
