package dev.lockstep.sync.internal.transfer.source;

import dev.lockstep.topology.Position;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.function.LongUnaryOperator;

/**
 * What the polls of a shard's primary have shown. It is saved beside the shard's spool: if the source is lost, only the polls tell when the
 * spooled writes ran, and in which order among the shards. Thread-safe.
 *
 * @param slots empty unless the source is a cluster
 */
public record PrimaryPolls(PrimaryTimeline timeline, SlotHistory slots) {

    private static final String FORMAT = "lockstep-polls 1";

    /** @param serverVersion of the shard's primary; empty if unknown */
    public record Saved(PrimaryPolls polls, String serverVersion) {}

    public static PrimaryPolls empty(LongSupplier nanoClock) {
        return new PrimaryPolls(new PrimaryTimeline(nanoClock), new SlotHistory());
    }

    /** Records that the shard has given away its last slot, and that its stream ends at this position. */
    public void recordDissolved(Position end) {
        slots.recordDissolved(end);
        timeline.onDissolved(end);
    }

    /** Monotonic times mean nothing to another process, so they are saved as wall-clock times. Read the two clocks together. */
    byte[] encode(String serverVersion, long nowNanos, long nowMillis) {
        LongUnaryOperator toMillis = nanos -> nowMillis - TimeUnit.NANOSECONDS.toMillis(nowNanos - nanos);
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (DataOutputStream out = new DataOutputStream(bytes)) {
            out.writeUTF(FORMAT);
            out.writeUTF(serverVersion);
            timeline.writeTo(out, toMillis);
            slots.writeTo(out, toMillis);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return bytes.toByteArray();
    }

    /** Reads what {@link #encode} wrote in another process. An empty array, or another format, gives no polls. */
    public static Saved decode(byte[] bytes, LongSupplier nanoClock, long nowMillis) throws IOException {
        long nowNanos = nanoClock.getAsLong();
        LongUnaryOperator toNanos = millis -> nowNanos - TimeUnit.MILLISECONDS.toNanos(nowMillis - millis);
        PrimaryPolls polls = empty(nanoClock);
        DataInputStream in = new DataInputStream(new ByteArrayInputStream(bytes));
        if (bytes.length == 0 || !in.readUTF().equals(FORMAT)) {
            return new Saved(polls, "");
        }
        String serverVersion = in.readUTF();
        polls.timeline.readFrom(in, toNanos);
        polls.slots.readFrom(in, toNanos);
        return new Saved(polls, serverVersion);
    }
}
