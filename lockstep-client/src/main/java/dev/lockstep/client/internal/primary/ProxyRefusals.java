package dev.lockstep.client.internal.primary;

import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.call.CallRetries;
import dev.lockstep.client.internal.command.InternalCommands;
import dev.lockstep.client.internal.link.NodeLink;
import dev.lockstep.topology.internal.ErrorReplies;
import io.lettuce.core.protocol.CommandType;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the keys whose calls are queued because a proxy reported their backend as unavailable. A proxy may have several backends, so calls
 * on other keys continue. Guarded by the lock of {@link PrimaryLane}, except for {@link #error} and {@link #onBackendReply}.
 */
final class ProxyRefusals {

    /** If more keys than this are blocked, probably most backends are down, and all calls are queued. */
    private static final int MAX_BLOCKED_KEYS = 1024;

    private static final int KEYS_PER_PROBE = 16;

    private final Set<ByteBuffer> blockedKeys = new HashSet<>();
    private boolean allKeysBlocked;
    /**
     * Reads that the proxy forwarded, but that their backend did not answer. While there are any, all writes wait too, since a write to
     * that backend would have an unknown outcome.
     */
    private final List<Call> unansweredReads = new ArrayList<>();

    /** Rotates the probes through the waiting calls. */
    private int probeCursor;

    private volatile @Nullable String error;
    /** Whether any backend has answered since the first of the waiting calls was refused. */
    private volatile boolean backendReplied;

    void add(Call refused, String proxyError) {
        error = proxyError;
        if (!ErrorReplies.isNotForwarded(proxyError)) {
            unansweredReads.add(refused);
        }
        block(refused.keys());
    }

    /** Whether the call may go ahead of those that wait. If not, later calls on its keys must wait too. */
    boolean tryBypass(Call call) {
        if (allKeysBlocked) {
            return false;
        }
        List<ByteBuffer> callKeys = call.keys();
        boolean passes = !callKeys.isEmpty()
                && (unansweredReads.isEmpty() || call.traits.isRead())
                && callKeys.stream().noneMatch(blockedKeys::contains);
        if (!passes && (!callKeys.isEmpty() || call.traits.isWrite())) {
            block(callKeys);
        }
        return passes;
    }

    private void block(List<ByteBuffer> keys) {
        blockedKeys.addAll(keys);
        allKeysBlocked |= keys.isEmpty() || blockedKeys.size() > MAX_BLOCKED_KEYS;
    }

    /** Records that a backend has answered a command. Keyless commands do not count, since the proxy may answer them itself. */
    void onBackendReply(Supplier<List<ByteBuffer>> keys) {
        if (error != null && !keys.get().isEmpty()) {
            backendReplied = true;
        }
    }

    /**
     * Returns some keys of the waiting calls. The backend of at least one must answer a probe before the calls are sent again. An empty
     * list means that no probe is needed.
     */
    List<ByteBuffer> keysToProbe(Stream<Call> calls) {
        List<Call> waiting = unansweredReads.isEmpty() || backendReplied
                ? List.of()
                : calls.filter(call -> !call.isDone()).toList();
        List<ByteBuffer> probeKeys = new ArrayList<>();
        for (int i = 0; i < Math.min(KEYS_PER_PROBE, waiting.size()); i++) {
            probeCursor = (probeCursor + 1) % waiting.size();
            List<ByteBuffer> callKeys = waiting.get(probeCursor).keys();
            if (callKeys.isEmpty()) {
                return List.of(); // a call without keys may not need the unavailable backend
            }
            probeKeys.add(callKeys.getFirst());
        }
        return probeKeys.stream().distinct().toList();
    }

    /**
     * Probes the keys' backends with PTTL, and runs {@code onUnavailable} if none replies. The PING only marks the end, since a proxy
     * answers it itself.
     */
    void probe(NodeLink link, List<ByteBuffer> probeKeys, Runnable onAvailable, Runnable onUnavailable) {
        AtomicBoolean noBackendReplied = new AtomicBoolean(!probeKeys.isEmpty());
        for (ByteBuffer key : probeKeys) {
            link.send(InternalCommands.number(CommandType.PTTL, key), reply -> {
                if (!ErrorReplies.isUpstreamFailure(reply.error())) {
                    noBackendReplied.set(false);
                }
                if (reply.error() == null) {
                    onBackendReply(() -> probeKeys);
                }
            });
        }
        link.send(
                InternalCommands.text(CommandType.PING),
                _ -> (noBackendReplied.get() ? onUnavailable : onAvailable).run());
    }

    /** The proxy's error; null while no call waits for it. */
    @Nullable
    String error() {
        return error;
    }

    /**
     * Resets the state before the calls are sent again. If a backend has answered other calls meanwhile, the unanswered reads may simply be
     * too slow, and get only one more try.
     */
    void release() {
        if (backendReplied) {
            unansweredReads.forEach(call -> call.recordRetry(CallRetries::afterSlowRead));
        }
        clear();
    }

    void clear() {
        blockedKeys.clear();
        allKeysBlocked = false;
        unansweredReads.clear();
        error = null;
        backendReplied = false;
    }
}
