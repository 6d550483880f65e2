package dev.lockstep.client.internal.path;

import dev.lockstep.client.internal.call.CallPolicy;
import dev.lockstep.client.internal.command.EncodedRequest;
import dev.lockstep.client.internal.command.KeySpec;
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

    CallPolicy applyTo(CallPolicy policy, RedisCommand<?, ?, ?> command, EncodedRequest request) {
        if (limits.isEmpty()) {
            return policy;
        }
        List<ByteBuffer> arguments = request.arguments();
        List<Integer> keyPositions = KeySpec.of(command.getType()).keyPositions(arguments);
        for (Limit limit : limits) {
            if (!keyPositions.isEmpty() && limit.covers(arguments.get(keyPositions.getFirst()))) {
                return limit.timeout.toNanos() < policy.timeoutNanos() ? policy.withTimeout(limit.timeout) : policy;
            }
        }
        return policy;
    }
}
