package dev.lockstep.client.internal.link;

import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.command.CommandNames;
import dev.lockstep.client.internal.command.OwnCommand;
import dev.lockstep.client.internal.history.Mark;
import dev.lockstep.client.lettuce.OwnQuestion;
import dev.lockstep.client.lettuce.Recording;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Standing;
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
 * One try to send one command on one connection. Confined to the connection's event loop once it is written.
 *
 * <p>Lettuce gets the attempt, and never the application's command. So the client can send a call again, and a late reply to an
 * earlier attempt changes nothing.
 */
public final class Attempt implements RedisCommand<Object, Object, Object> {

    /** The outputs that take a reply in one step, so that an incomplete reply leaves no trace in them. */
    private static final Set<Class<?>> ONE_STEP = Set.of(
            ValueOutput.class,
            StatusOutput.class,
            IntegerOutput.class,
            BooleanOutput.class,
            DoubleOutput.class,
            ByteArrayOutput.class,
            KeyOutput.class);

    /** The application's call; null for one of the client's own commands. */
    public final @Nullable Call call;

    /** Takes the reply to one of the client's own commands; null for an application's call. */
    final @Nullable Own own;

    public final NodeLink link;
    private final RedisCommand<?, ?, ?> command;
    private final @Nullable Recording recording;
    private CommandOutput<Object, Object, Object> output;

    private @Nullable Throwable unreadable;
    private boolean settled;
    private boolean encoded;

    /** Links the attempts in the {@link Outbox}. */
    @Nullable
    Attempt before;

    /** When the link wrote the attempt, by the scheduler's clock. */
    public long sentAt;
    /** The moment on the primary that the reply belongs to. Only the primary's lane and the blocking lane set it. */
    @Nullable
    public Mark mark;
    /** An upper bound for the position that the reply shows. Replicas' lanes and the tracked lane set it instead of a mark. */
    @Nullable
    public Position seen;
    /** Runs after the caller's output is filled and before the caller sees it; may be null. */
    @Nullable
    public Runnable beforeDelivery;

    Attempt(Call call, NodeLink link) {
        this(call, null, call.command, link, outputFor(call));
        call.queuedOn = link;
    }

    /** An attempt of one of the client's own commands. {@code own} learns of its reply or its loss. */
    public Attempt(RedisCommand<?, ?, ?> command, NodeLink link, Own own) {
        this(null, own, command, link, command.getOutput());
    }

    /** An {@code INFO replication}. */
    public static Attempt info(NodeLink link, Own own) {
        return new Attempt(OwnCommand.text(CommandType.INFO, "replication"), link, own);
    }

    /** The sender of one of the client's own commands. The link calls one of the two methods, once, on the event loop. */
    public interface Own {
        void answered(Attempt attempt);

        default void lost() {}
    }

    /** Ignores the outcome. */
    public static final Own NOBODY = attempt -> {};

    @SuppressWarnings("unchecked") // Lettuce decodes into the output without looking at its type parameters
    private Attempt(
            @Nullable Call call,
            @Nullable Own own,
            RedisCommand<?, ?, ?> command,
            NodeLink link,
            CommandOutput<?, ?, ?> output) {
        this.call = call;
        this.own = own;
        this.command = command;
        this.link = link;
        this.output = (CommandOutput<Object, Object, Object>) output;
        this.recording = output instanceof Recording taken ? taken : null;
    }

    private static CommandOutput<?, ?, ?> outputFor(Call call) {
        @Nullable CommandOutput<?, ?, ?> output = call.command.getOutput();
        if (output == null || !call.decodesSafely || !ONE_STEP.contains(output.getClass())) {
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

    /** The reply to an {@link #info}; null if the server has refused it, or shows no history. */
    @Nullable
    public ReplicationInfo replicationInfo() {
        return standing().info();
    }

    /** The reply to an {@link #info}. */
    public Standing standing() {
        @Nullable Object text = output.get();
        return Standing.of(error() != null || text == null ? null : text.toString());
    }

    /** The server's error line; null if the reply neither is nor contains one. */
    @Nullable
    public String error() {
        return call == null ? output.getError() : call.meaningOf(output.getError());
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
        if (call == null || !call.claim()) {
            return;
        }
        @Nullable CommandOutput<?, ?, ?> target = command.getOutput();
        if (recording != null && target != null) {
            try {
                if (target instanceof Recording same) {
                    same.take(recording);
                } else {
                    recording.replay(target);
                }
            } catch (Throwable e) {
                unreadable = e; // throwing it would close the connection that all callers share
            }
        }
        if (unreadable != null) {
            command.completeExceptionally(Recording.unreadable(command.getType(), unreadable));
            return;
        }
        if (beforeDelivery != null) {
            beforeDelivery.run();
        }
        command.complete();
    }

    /** Whether the reply would be the same if the key, or one of the keys, did not exist. */
    public boolean isBare() {
        if (recording != null) {
            return recording.isBare()
                    || (isA(CommandType.MGET) && recording.hasGap())
                    || (isA(CommandType.TYPE) && recording.startsWith("none"))
                    || (isA(CommandType.BITPOS) && recording.numbers().contains(-1L));
        }
        @Nullable Object value = output.get();
        return output.hasError()
                || value == null
                || value.equals(0L)
                || value.equals(-2L) // the TTL of a missing key
                || (value.equals(-1L) && isA(CommandType.BITPOS))
                || value.equals(false)
                || value.equals("")
                || (value instanceof byte[] bytes && bytes.length == 0)
                || (isA(CommandType.TYPE) && value.equals("none"));
    }

    private boolean isA(CommandType type) {
        return CommandNames.of(command.getType()).equals(type.toString());
    }

    /** Detaches the attempt from its call, so that a late reply is discarded. */
    void abandon() {
        settled = true;
        output = nowhere();
    }

    @SuppressWarnings("unchecked")
    private static CommandOutput<Object, Object, Object> nowhere() {
        return (CommandOutput<Object, Object, Object>) (CommandOutput<?, ?, ?>) new Recording();
    }

    @Override
    public CommandOutput<Object, Object, Object> getOutput() {
        return output;
    }

    @Override
    public void complete() {
        if (unreadable != null) {
            return; // the link knows of this reply already
        }
        boolean first = !settled;
        settled = true;
        link.replied(this, first);
    }

    @Override
    public boolean completeExceptionally(Throwable cause) {
        if (settled) {
            return false;
        }
        if (call != null && recording == null && isOfOutput(cause)) {
            // If Lettuce records latencies, its wrapper passes on no complete() after this.
            unreadable = cause;
            settled = true;
            link.replied(this, true);
            return true;
        }
        settled = true;
        link.failed(this);
        return true;
    }

    /** Whether a {@link #ONE_STEP} output throws this exception when the reply has another type. */
    private static boolean isOfOutput(Throwable cause) {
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
        return own == null ? command.getType() : OwnQuestion.OWN;
    }

    @Override
    public boolean isCancelled() {
        return false;
    }

    @Override
    public boolean isDone() {
        return settled;
    }

    @Override
    public void setOutput(CommandOutput<Object, Object, Object> ignored) {
        throw new UnsupportedOperationException("An attempt keeps the output that it was made with");
    }

    @Override
    public String toString() {
        return "Attempt[" + command.getType() + "]";
    }
}
