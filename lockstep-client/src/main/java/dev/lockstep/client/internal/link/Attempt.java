package dev.lockstep.client.internal.link;

import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.command.CommandNames;
import dev.lockstep.client.internal.command.InternalCommands;
import dev.lockstep.client.internal.history.PositionMark;
import dev.lockstep.client.internal.lettuce.OwnQuestion;
import dev.lockstep.client.internal.lettuce.Recording;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.internal.Standing;
import io.lettuce.core.output.BooleanOutput;
import io.lettuce.core.output.ByteArrayOutput;
import io.lettuce.core.output.CommandOutput;
import io.lettuce.core.output.DoubleOutput;
import io.lettuce.core.output.IntegerOutput;
import io.lettuce.core.output.KeyOutput;
import io.lettuce.core.output.StatusOutput;
import io.lettuce.core.output.ValueOutput;
import io.lettuce.core.protocol.CommandArgs;
import io.lettuce.core.protocol.CommandType;
import io.lettuce.core.protocol.ProtocolKeyword;
import io.lettuce.core.protocol.RedisCommand;
import io.netty.buffer.ByteBuf;
import java.util.Set;
import java.util.concurrent.CancellationException;
import org.jspecify.annotations.Nullable;

/**
 * One transmission of a command on one link: either of an application's call or of an internal command such as INFO. Confined to the
 * connection's event loop once it is written.
 *
 * <p>Lettuce gets the attempt, and never the application's command. So the client can retry a call, and a late reply to an earlier attempt
 * changes nothing.
 */
public final class Attempt implements RedisCommand<Object, Object, Object> {

    /**
     * The outputs that are filled in one step. Only these may be decoded into directly, since a partly received reply leaves nothing in
     * them that would corrupt a retry.
     */
    private static final Set<Class<?>> SCALAR_OUTPUTS = Set.of(
            ValueOutput.class,
            StatusOutput.class,
            IntegerOutput.class,
            BooleanOutput.class,
            DoubleOutput.class,
            ByteArrayOutput.class,
            KeyOutput.class);

    /** The application's call; null for an internal command. */
    public final @Nullable Call call;

    /** Receives the outcome of an internal command; null for an application's call. */
    final @Nullable Callback callback;

    public final NodeLink link;
    private final RedisCommand<?, ?, ?> command;
    /** Buffers the reply until it is delivered; null if it is decoded directly into the command's output. */
    private final @Nullable Recording recording;

    private CommandOutput<Object, Object, Object> output;

    private @Nullable Throwable decodeFailure;
    private boolean completed;
    private boolean encoded;

    /** The preceding attempt in the link's queue of unwritten attempts, which is a linked list. */
    @Nullable
    Attempt previous;

    /** When the link wrote the attempt, by the scheduler's clock. */
    public long sentAtNanos;
    /**
     * Resolves to the primary's replication position after this command. Set only on the shared and blocking connections to the primary.
     */
    @Nullable
    public PositionMark mark;
    /** An upper bound for the position that the reply reflects. Set instead of a mark on replica and near-cache connections. */
    @Nullable
    public Position observedPosition;
    /** Runs after the caller's output is filled and before the caller sees it; may be null. */
    @Nullable
    public Runnable beforeDelivery;

    Attempt(Call call, NodeLink link) {
        this(call, null, call.command, link, outputFor(call));
        call.markQueued(link);
    }

    public Attempt(RedisCommand<?, ?, ?> command, NodeLink link, Callback callback) {
        this(null, callback, command, link, command.getOutput());
    }

    /** An {@code INFO replication}. */
    public static Attempt info(NodeLink link, Callback callback) {
        return new Attempt(InternalCommands.text(CommandType.INFO, "replication"), link, callback);
    }

    /** Receives the outcome of an internal command. The link calls one of the two methods, once, on the event loop. */
    public interface Callback {
        void onReply(Attempt attempt);

        default void onConnectionLost() {}
    }

    public static final Callback IGNORE_REPLY = _ -> {};

    @SuppressWarnings("unchecked") // Lettuce decodes into the output without looking at its type parameters
    private Attempt(
            @Nullable Call call,
            @Nullable Callback callback,
            RedisCommand<?, ?, ?> command,
            NodeLink link,
            CommandOutput<?, ?, ?> output) {
        this.call = call;
        this.callback = callback;
        this.command = command;
        this.link = link;
        this.output = (CommandOutput<Object, Object, Object>) output;
        this.recording = output instanceof Recording buffer ? buffer : null;
    }

    private static CommandOutput<?, ?, ?> outputFor(Call call) {
        @Nullable CommandOutput<?, ?, ?> output = call.command.getOutput();
        if (output == null || !call.decodesSafely || !SCALAR_OUTPUTS.contains(output.getClass())) {
            return new Recording();
        }
        if (output.hasError()) {
            clearError(output);
        }
        return output;
    }

    @SuppressWarnings("NullAway") // the only way to clear an earlier attempt's error
    private static void clearError(CommandOutput<?, ?, ?> output) {
        output.setError((String) null);
    }

    /** The parsed reply to {@link #info}; null if the server refused it, or reports no replication ID. */
    @Nullable
    public ReplicationInfo replicationInfo() {
        return replicationState().info();
    }

    /** The role and replication state in the reply to {@link #info}. */
    public Standing replicationState() {
        @Nullable Object text = output.get();
        return Standing.of(error() != null || text == null ? null : text.toString());
    }

    /** The server's error line; null if the reply neither is nor contains one. */
    @Nullable
    public String error() {
        return call == null ? output.getError() : call.normalizeError(output.getError());
    }

    /** As {@link #error}, but null for an error inside an array, which a command that has run may return. */
    @Nullable
    public String replyError() {
        return recording != null && recording.replyError() == null ? null : error();
    }

    /** The command's bytes on the wire; 0 for the client's own commands, which are short. */
    int length() {
        return call == null ? 0 : call.request.length();
    }

    /** Whether any byte may have reached the server. If false, the command was certainly not sent. */
    public boolean mayHaveBeenSent() {
        return encoded;
    }

    /** Gives the reply to the caller, which sees it only now. */
    public void deliver() {
        // claim() fails if the call has already ended, for example by a timeout.
        if (call == null || !call.claim()) {
            return;
        }
        @Nullable CommandOutput<?, ?, ?> target = command.getOutput();
        if (recording != null && target != null) {
            try {
                if (target instanceof Recording targetRecording) {
                    targetRecording.take(recording);
                } else {
                    recording.replay(target);
                }
            } catch (Throwable e) {
                decodeFailure = e; // throwing it would close the connection that all callers share
            }
        }
        if (decodeFailure != null) {
            command.completeExceptionally(Recording.unreadable(command.getType(), decodeFailure));
            return;
        }
        if (beforeDelivery != null) {
            beforeDelivery.run();
        }
        command.complete();
    }

    /** Whether the reply would be the same if the key, or one of the keys, did not exist. */
    public boolean mayIndicateMissingKey() {
        if (recording != null) {
            // An empty or zero reply, an MGET with a nil element, or what TYPE and BITPOS return for a missing key.
            return recording.isBare()
                    || (hasType(CommandType.MGET) && recording.hasGap())
                    || (hasType(CommandType.TYPE) && "none".equals(recording.firstString()))
                    || (hasType(CommandType.BITPOS) && recording.numbers().contains(-1L));
        }
        @Nullable Object value = output.get();
        return output.hasError()
                || value == null
                || value.equals(0L)
                || value.equals(-2L) // the TTL of a missing key
                || (value.equals(-1L) && hasType(CommandType.BITPOS))
                || value.equals(false)
                || value.equals("")
                || (value instanceof byte[] bytes && bytes.length == 0)
                || (hasType(CommandType.TYPE) && value.equals("none"));
    }

    private boolean hasType(CommandType type) {
        return CommandNames.of(command.getType()).equals(type.toString());
    }

    /** Detaches the attempt from its call, so that a late reply is discarded. */
    @SuppressWarnings("unchecked")
    void abandon() {
        completed = true;
        output = (CommandOutput<Object, Object, Object>) (CommandOutput<?, ?, ?>) new Recording();
    }

    @Override
    public CommandOutput<Object, Object, Object> getOutput() {
        return output;
    }

    @Override
    public void complete() {
        if (decodeFailure != null) {
            return; // completeExceptionally() has already passed this reply to the link
        }
        boolean first = !completed;
        completed = true;
        link.onReply(this, first);
    }

    @Override
    public boolean completeExceptionally(Throwable cause) {
        if (completed) {
            return false;
        }
        if (call != null && recording == null && isOutputTypeMismatch(cause)) {
            // The reply has arrived, but has the wrong type for its output. Pass it on now: with latency metrics
            // enabled, Lettuce does not call complete() after this.
            decodeFailure = cause;
            completed = true;
            link.onReply(this, true);
            return true;
        }
        completed = true;
        link.onAttemptFailed(this);
        return true;
    }

    /** Whether a {@link #SCALAR_OUTPUTS} output throws this exception when the reply has another type. */
    private static boolean isOutputTypeMismatch(Throwable cause) {
        return cause instanceof UnsupportedOperationException || cause instanceof NumberFormatException;
    }

    @Override
    public void cancel() {
        completeExceptionally(new CancellationException());
    }

    @Override
    public void encode(ByteBuf buffer) {
        encoded = true;
        if (call != null) {
            call.request.writeTo(buffer);
        } else {
            command.encode(buffer);
        }
    }

    @Override
    @SuppressWarnings("unchecked")
    public CommandArgs<Object, Object> getArgs() {
        return (CommandArgs<Object, Object>) command.getArgs();
    }

    @Override
    public ProtocolKeyword getType() {
        // Internal commands share one placeholder type, which sets them apart from the application's commands.
        return callback == null ? command.getType() : OwnQuestion.OWN;
    }

    @Override
    public boolean isCancelled() {
        return false;
    }

    @Override
    public boolean isDone() {
        return completed;
    }

    @Override
    public void setOutput(CommandOutput<Object, Object, Object> ignored) {
        throw new UnsupportedOperationException(
                "setOutput() is not supported on commands that Lockstep has dispatched");
    }

    @Override
    public String toString() {
        return "Attempt[" + command.getType() + "]";
    }
}
