package dev.lockstep.sync.internal.transfer.apply;

import dev.lockstep.format.internal.command.Resp;
import dev.lockstep.format.internal.command.RespBuffer;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.rdb.ConvertedValue;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.target.TargetNode;
import io.netty.buffer.ByteBuf;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/** Pipelines the commands that build one large value. Short ones are collected until they fill a write. Confined to one thread. */
final class PieceSender implements ConvertedValue.CommandSink {

    private record FailedCommand(RespCommand command, Reply reply) {}

    private final TargetNode primary;
    private final @Nullable WriteAdmission admission;
    private final ConvertedValue value;
    private final ValueProgress progress;
    // The encoded commands that are not sent yet, and their names for error messages.
    private final RespBuffer unsent = new RespBuffer();
    private final List<byte[]> unsentNames = new ArrayList<>();
    private final AtomicReference<@Nullable FailedCommand> firstFailure = new AtomicReference<>();

    PieceSender(TargetNode primary, @Nullable WriteAdmission admission, ConvertedValue value, ValueProgress progress) {
        this.primary = primary;
        this.admission = admission;
        this.value = value;
        this.progress = progress;
    }

    @Override
    public void accept(List<byte[]> args) throws RetryLaterException, InterruptedException {
        throwIfFailed();
        if (admission != null && admission.appliesTo(primary)) {
            admission.admitCommand(primary, RespCommand.of(args.toArray(byte[][]::new)), this::drain);
        }
        unsentNames.add(args.getFirst());
        long bytes = unsent.length();
        for (byte[] arg : args) {
            bytes += arg.length;
        }
        if (bytes < RespBuffer.DIRECT_WRITE_BYTES) {
            unsent.writeHeader('*', args.size());
            args.forEach(arg -> unsent.writeBulk(arg, 0, arg.length));
        } else { // encoded directly into the network buffer, which saves a copy
            ByteBuf out = takeUnsent();
            Resp.writeHeader(out, '*', args.size());
            args.forEach(arg -> Resp.writeBulk(out, arg));
            send(out);
        }
    }

    /** Sends the rest, waits for all replies, and throws the first error. */
    void drain() throws RetryLaterException, InterruptedException {
        if (!unsentNames.isEmpty()) {
            send(takeUnsent());
        }
        primary.drain();
        throwIfFailed();
    }

    private ByteBuf takeUnsent() {
        ByteBuf out = primary.link().buffer(2 * RespBuffer.DIRECT_WRITE_BYTES);
        unsent.drainTo(out);
        return out;
    }

    private void send(ByteBuf out) throws RetryLaterException, InterruptedException {
        Iterator<byte[]> names = List.copyOf(unsentNames).iterator();
        primary.send(out, unsentNames.size(), reply -> {
            byte[] name = names.next();
            if (reply instanceof Reply.Failure) {
                firstFailure.compareAndSet(null, new FailedCommand(RespCommand.of(name), reply));
            }
        });
        unsentNames.clear();
        progress.onSent(value.builtFraction());
    }

    private void throwIfFailed() throws RetryLaterException {
        FailedCommand failed = firstFailure.get();
        if (failed != null) {
            primary.connection().requireSuccess(failed.reply(), failed.command());
        }
    }
}
