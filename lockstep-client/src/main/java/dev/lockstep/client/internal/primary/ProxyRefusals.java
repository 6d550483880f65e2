package dev.lockstep.client.internal.primary;

import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.command.OwnCommand;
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
 * The keys whose calls wait because a proxy had no server for them. A proxy may have several servers, so calls on other keys go on.
 * Guarded by the lane's lock, except for {@link #error} and {@link #served}.
 */
final class ProxyRefusals {

    /** With so many, the proxy has hardly any server left. All calls wait then, within the lane's limits. */
    private static final int MOST_KEYS = 1024;

    private static final int KEYS_PER_QUESTION = 16;

    private final Set<ByteBuffer> keys = new HashSet<>();
    private boolean allKeys;
    /** Reads that a server has not answered. A write would have an unknown outcome there, so all writes wait with them. */
    private final List<Call> unanswered = new ArrayList<>();

    /** Where among the waiting calls the next question begins, so that each has its turn. */
    private int turn;

    private volatile @Nullable String error;
    /** Whether a server has answered since the first of the waiting calls was refused. */
    private volatile boolean served;

    void add(Call refused, String why) {
        error = why;
        if (!ErrorReplies.isNotPassedOn(why)) {
            unanswered.add(refused);
        }
        holds(refused.keys());
    }

    /** Whether the call may go ahead of those that wait. If not, later calls on its keys must wait too. */
    boolean mayPass(Call call) {
        if (error == null || allKeys) {
            return false;
        }
        List<ByteBuffer> own = call.keys();
        boolean passes = !own.isEmpty()
                && (unanswered.isEmpty() || call.traits.isRead())
                && own.stream().noneMatch(keys::contains);
        if (!passes && (!own.isEmpty() || call.traits.isWrite())) {
            holds(own);
        }
        return passes;
    }

    private void holds(List<ByteBuffer> more) {
        keys.addAll(more);
        allKeys |= more.isEmpty() || keys.size() > MOST_KEYS;
    }

    /** Notes that a server has answered for these keys. */
    void served(Supplier<List<ByteBuffer>> answered) {
        if (error != null && !answered.get().isEmpty()) {
            served = true;
        }
    }

    /** Keys of waiting calls, one of which a server must answer before the calls are sent. Empty if they may simply be tried. */
    List<ByteBuffer> keysToAsk(Stream<Call> calls) {
        List<Call> waiting = unanswered.isEmpty() || served
                ? List.of()
                : calls.filter(call -> !call.isDone()).toList();
        List<ByteBuffer> asked = new ArrayList<>();
        for (int i = 0; i < Math.min(KEYS_PER_QUESTION, waiting.size()); i++) {
            turn = (turn + 1) % waiting.size();
            List<ByteBuffer> own = waiting.get(turn).keys();
            if (own.isEmpty()) {
                return List.of(); // it may not need the server that is gone
            }
            asked.add(own.get(0));
        }
        return asked.stream().distinct().toList();
    }

    /** Runs {@code inVain} if the proxy's servers answer for none of the keys. PING cannot tell: a proxy answers it itself. */
    void ask(NodeLink to, List<ByteBuffer> asked, Runnable worthTrying, Runnable inVain) {
        AtomicBoolean silent = new AtomicBoolean(!asked.isEmpty());
        for (ByteBuffer key : asked) {
            to.send(OwnCommand.number(CommandType.PTTL, key), reply -> {
                if (!ErrorReplies.isNotAnswered(reply.error())) {
                    silent.set(false);
                }
                if (reply.error() == null) {
                    served(() -> asked);
                }
            });
        }
        to.send(OwnCommand.text(CommandType.PING), last -> (silent.get() ? inVain : worthTrying).run());
    }

    /** Calls wait already, whose keys are not known here. */
    void holdAll() {
        allKeys = true;
    }

    /** The proxy's error; null while no call waits for it. */
    @Nullable
    String error() {
        return error;
    }

    /** The calls are about to be sent again. */
    void release() {
        unanswered.forEach(call -> call.lastTryAtProxy |= served);
        clear();
    }

    void clear() {
        keys.clear();
        allKeys = false;
        unanswered.clear();
        error = null;
        served = false;
    }
}
