package dev.lockstep.topology.internal.probe;

import dev.lockstep.topology.internal.AdminConnection;
import dev.lockstep.topology.internal.ErrorCode;
import dev.lockstep.topology.internal.ErrorReplies;
import dev.lockstep.topology.internal.decide.WatcherPurpose;
import io.lettuce.core.api.async.RedisAsyncCommands;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.output.NestedMultiOutput;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Fetches sections of {@code INFO} on one connection. For a client whose user may not run it, {@code HELLO} takes its place: that needs no
 * permission, and tells the server's role and mode. Thread-safe.
 */
final class InfoSections {

    private final WatcherPurpose purpose;

    /** Remembered, since each refusal is an entry in the server's ACL LOG. */
    private volatile boolean forbidden;

    InfoSections(WatcherPurpose purpose) {
        this.purpose = purpose;
    }

    /** Yields null if the endpoint does not support it, except for a job, where that fails. */
    CompletableFuture<@Nullable String> fetch(RedisAsyncCommands<String, String> commands, String section) {
        if (forbidden) {
            return hello(commands);
        }
        CompletableFuture<String> reply = AdminConnection.dispatchForText(commands, "INFO", section);
        if (purpose == WatcherPurpose.JOB) {
            return reply.thenApply(text -> text);
        }
        return ErrorReplies.nullIfUnsupported(reply).exceptionallyCompose(failure -> {
            if (purpose != WatcherPurpose.CLIENT || ErrorCode.of(ErrorReplies.of(failure)) != ErrorCode.NOPERM) {
                return CompletableFuture.failedFuture(failure);
            }
            forbidden = true;
            return hello(commands);
        });
    }

    private static CompletableFuture<@Nullable String> hello(RedisAsyncCommands<String, String> commands) {
        return ErrorReplies.nullIfUnavailable(
                AdminConnection.dispatch(commands, new NestedMultiOutput<>(StringCodec.UTF8), "HELLO")
                        .thenApply(InfoSections::asInfo));
    }

    private static String asInfo(List<Object> hello) {
        StringBuilder info = new StringBuilder();
        for (int i = 0; i + 1 < hello.size(); i += 2) {
            if ("role".equals(hello.get(i))) {
                info.append("role:").append(hello.get(i + 1)).append("\r\n");
            } else if ("mode".equals(hello.get(i))) {
                info.append("redis_mode:").append(hello.get(i + 1)).append("\r\n");
            }
        }
        return info.toString();
    }

    boolean isForbidden() {
        return forbidden;
    }
}
