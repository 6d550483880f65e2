package dev.lockstep.sync.internal.rdb;

import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.LongUnaryOperator;
import java.util.stream.Collectors;

/**
 * One value in the form that a target reads: as a payload for RESTORE, or as commands if it is too large for one. Each method
 * reads the value again, so the whole value is never in memory. Not thread-safe.
 */
public final class Conversion {

    private static final String BLESS_LEFT_OUT =
            "The source has keys that BLESS protects from eviction, and the target has no"
                    + " such protection. The keys are copied without it";

    /** Receives the commands that build a value. */
    public interface Commands {
        void take(List<byte[]> words) throws InterruptedException, RetryLaterException;
    }

    private final StoredValue value;
    private final RdbFormat target;
    private final RdbType as;
    private final KeyMarks marks;
    private final Body body;
    private LongUnaryOperator fieldTimes = LongUnaryOperator.identity();

    private Conversion(StoredValue value, RdbFormat target, RdbType as, Body body) {
        this.value = value;
        this.target = target;
        this.as = as;
        this.body = body;
        this.marks = new KeyMarks(
                value.marks().blessed() && target.knows(KeyMarks.BLESSED_SINCE),
                value.marks().metadata());
    }

    /**
     * @throws OperatorNeededException if the target cannot hold the value, or only with a loss that is not allowed
     * @throws RdbDamageException if its bytes are not what its type says
     */
    static Conversion of(StoredValue value, RdbFormat target, Set<Loss> allowed)
            throws IOException, InterruptedException, RetryLaterException {
        RestoreStamp stamp = RestoreStamp.of(value.type(), target);
        requireAccepted(stamp);
        if (value.marks().metadata() != null && !target.knows(KeyMarks.METADATA_SINCE)) {
            throw new OperatorNeededException(value.type() + " has metadata of a module (byte 243), which only "
                    + KeyMarks.METADATA_SINCE.earliest() + " and later releases of Redis read; the target is "
                    + target.described() + ". Leave the key out with --exclude, or choose another target.");
        }
        Body body = Body.of(value, stamp.as());
        List<Loss> refused =
                body.losses().stream().filter(loss -> !allowed.contains(loss)).toList();
        if (!refused.isEmpty()) {
            throw new OperatorNeededException(value.type() + " has "
                    + refused.stream().map(Loss::what).collect(Collectors.joining(" and "))
                    + ", which the target cannot hold: it is " + target.described() + ". Accept the loss with "
                    + refused.stream().map(loss -> "--lose " + loss.word()).collect(Collectors.joining(" "))
                    + ", or leave the key out with --exclude.");
        }
        return new Conversion(value, target, stamp.as(), body);
    }

    /**
     * Judges a key by the reply to TYPE alone.
     *
     * @throws OperatorNeededException if the target can hold no value of that type
     */
    public static void requireType(String name, RdbFormat target) {
        RdbType type = RdbType.newTypeNamed(name);
        if (type != null) {
            requireAccepted(RestoreStamp.of(type, target));
        }
    }

    private static void requireAccepted(RestoreStamp stamp) {
        if (!stamp.isAccepted()) {
            throw new OperatorNeededException(
                    stamp.refusal() + " Leave the key out with --exclude, or choose another target.");
        }
    }

    /** The same value with provisional expiry times of its fields; this object if the target gets no times of fields. */
    public Conversion withFieldGrace(ProvisionalTimes times)
            throws IOException, InterruptedException, RetryLaterException {
        if (!FieldGrace.concerns(as)) {
            return this;
        }
        RdbType form = as == RdbType.HASH_LISTPACK_EX ? RdbType.HASH_METADATA : as;
        Conversion delayed = new Conversion(value, target, form, new CollectionBody(value, form, times::of));
        delayed.fieldTimes = times::of;
        return delayed;
    }

    /** One for each thing that the target does not get. They name no key, so that each can be shown once. */
    public List<String> warnings() {
        List<String> warnings = new ArrayList<>();
        body.losses().forEach(loss -> warnings.add(loss.warning()));
        if (value.marks().blessed() && !marks.blessed()) {
            warnings.add(BLESS_LEFT_OUT);
        }
        return warnings;
    }

    /** OTHER for a value whose size in memory does not follow from its strings. */
    public RdbType.Family family() {
        return value.type() == RdbType.BITMAP ? RdbType.Family.OTHER : value.type().family;
    }

    /** As {@link ValueSize#measure}. */
    public long measure(ValueSize.Receiver receiver) throws IOException, InterruptedException, RetryLaterException {
        return ValueSize.measure(value, family(), receiver);
    }

    /** Whether a hash or a set arrives as one listpack, which a server keeps however long its elements are. */
    public boolean isPacked() {
        return as.name().contains("LISTPACK") || as.name().contains("ZIPLIST");
    }

    /** Whether {@link #build} can write it in parts. */
    public boolean isDivisible() {
        return marks.isEmpty() && family() != RdbType.Family.STRING && family() != RdbType.Family.OTHER;
    }

    /** How many bytes the payload has. */
    public long length() {
        Piece.Encoded metadata = marks.metadata();
        return (marks.blessed() ? 1 : 0)
                + (metadata == null ? 0 : 1 + metadata.to() - metadata.from())
                + RestorePayload.length(body.length());
    }

    public void writeTo(Chunks chunks) throws IOException, InterruptedException, RetryLaterException {
        PayloadOutput out = PayloadOutput.to(chunks, length());
        marks.writeTo(out);
        out.octet(as.code);
        body.writeTo(out);
        out.end(marks.version(as.since().version()));
    }

    /** The whole payload. */
    public byte[] bytes() throws IOException, InterruptedException, RetryLaterException {
        ByteBuffer whole = ByteBuffer.allocate(Math.toIntExact(length()));
        writeTo((data, length) -> whole.put(data, 0, length));
        return whole.array();
    }

    /**
     * Gives the commands that build the value under a key that does not exist.
     *
     * @param longest the most bytes that the target takes in one word
     * @throws OperatorNeededException if no commands can build it; some may have been given by then
     */
    public void build(byte[] key, long longest, Commands commands)
            throws IOException, InterruptedException, RetryLaterException {
        ValueCommands builder = new ValueCommands(value, key, longest, commands);
        if (!marks.isEmpty()) {
            throw builder.tooLarge("no command of sync can attach its marks (BLESS, or metadata of a module)");
        }
        try {
            if (as.isStream()) {
                // A stream of Redis 5 has no counters.
                // A server would compute wrong ones from a stream without messages.
                RdbType form = as == RdbType.STREAM && target.knows(RdbType.STREAM_2.since()) ? RdbType.STREAM_2 : as;
                Conversion groups = new Conversion(value, target, form, StreamBody.withoutMessages(value, form));
                if (groups.length() > Math.min(longest, Piece.MOST_BYTES)) {
                    throw builder.tooLarge("its groups alone have " + groups.length() + " bytes");
                }
                builder.stream(groups.bytes(), as.has(RdbType.STREAM_2));
            } else {
                builder.collection(body.losses().isEmpty(), fieldTimes);
            }
        } catch (RdbDamageException e) {
            throw e.in("in " + value.type());
        }
    }
}
