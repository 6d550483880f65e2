package dev.lockstep.client.internal.path;

import dev.lockstep.client.internal.call.Policy;
import dev.lockstep.client.internal.command.KeySpec;
import dev.lockstep.client.internal.command.Request;
import io.lettuce.core.protocol.RedisCommand;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;

/** Shorter timeouts for the calls whose first key has a certain prefix. Immutable. */
final class KeyTimeouts {

    private record Limit(ByteBuffer prefix, Duration timeout) {

        boolean covers(ByteBuffer key) {
            return key.remaining() >= prefix.remaining()
                    && key.slice(key.position(), prefix.remaining()).equals(prefix);
        }
    }

    /** Sorted with the longest prefix first. */
    private final List<Limit> limits;

    KeyTimeouts(Map<String, Duration> byPrefix) {
        limits = byPrefix.entrySet().stream()
                .map(entry -> new Limit(StandardCharsets.UTF_8.encode(entry.getKey()), entry.getValue()))
                .sorted(Comparator.comparingInt(limit -> -limit.prefix.remaining()))
                .toList();
    }

    Policy limit(Policy policy, RedisCommand<?, ?, ?> command, Request request) {
        if (limits.isEmpty()) {
            return policy;
        }
        List<ByteBuffer> arguments = request.arguments();
        List<Integer> keys = KeySpec.of(command.getType()).places(arguments);
        for (Limit limit : limits) {
            if (!keys.isEmpty() && limit.covers(arguments.get(keys.get(0)))) {
                return limit.timeout.toNanos() < policy.timeoutNanos() ? policy.within(limit.timeout) : policy;
            }
        }
        return policy;
    }
}
