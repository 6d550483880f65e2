package dev.lockstep.format.internal.rdb;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.LongUnaryOperator;
import java.util.stream.Collectors;

/**
 * One value, converted to an RDB encoding that the target reads. Each method reads the value again, so the whole value is never in memory.
 * Not thread-safe.
 *
 * <p>A caller sends it as one RESTORE payload ({@link #writeTo}), or in pieces ({@link #buildByCommands}) if it is too large or too slow
 * for that. The other methods help to choose, and to predict the target's memory.
 */
public final class ConvertedValue {

    private static final String BLESS_DROPPED_WARNING =
            "Some source keys are protected from eviction with BLESS, but the target does not support BLESS."
                    + " The keys are copied without this protection";

    public interface CommandSink {
        void accept(List<byte[]> args) throws InterruptedException, RetryLaterException;
    }

    private final StoredValue value;
    private final RdbFormat target;
    private final RdbType targetType;
    /** What precedes the type byte: the protection from eviction (BLESS), if the target has it, and the metadata of modules. */
    private final KeyAttributes attributes;
    /** The value's bytes in the encoding {@code targetType}. */
    private final PayloadBody body;

    private LongUnaryOperator fieldExpiryMapper = LongUnaryOperator.identity();

    /** The lowest RDB version for the payload. Some releases read the backlens (see {@link #of}) correctly only from a certain one on. */
    private int minVersion;

    /** Negative until it is computed. */
    private long slowRestoreBytes = -1;

    private long builtBytes;

    private ConvertedValue(StoredValue value, RdbFormat target, RdbType targetType, PayloadBody body) {
        this.value = value;
        this.target = target;
        this.targetType = targetType;
        this.body = body;
        this.attributes = new KeyAttributes(
                value.attributes().blessed() && target.supports(KeyAttributes.BLESSED_SINCE),
                value.attributes().metadata());
    }

    /**
     * Chooses an encoding that the target reads, and prepares the conversion.
     *
     * @param allowedLosses the parts that the user allows to be dropped for an older target, such as the TTLs of hash fields
     * @param checksBacklens whether to look for backlens (the length fields that end listpack entries) that the target's release would
     *     misread, and rewrite them. False saves a pass over a value that is known to have none
     * @throws OperatorNeededException if the target cannot hold the value, or only with a loss that is not allowed
     * @throws RdbDamageException if the value's bytes are corrupt
     */
    static ConvertedValue of(StoredValue value, RdbFormat target, Set<Loss> allowedLosses, boolean checksBacklens)
            throws IOException, InterruptedException, RetryLaterException {
        RestoreEncoding encoding = RestoreEncoding.of(value.type(), target);
        requireAccepted(encoding);
        if (value.attributes().metadata() != null && !target.supports(KeyAttributes.METADATA_SINCE)) {
            throw new OperatorNeededException("the value has module metadata (opcode 243), which requires "
                    + KeyAttributes.METADATA_SINCE.firstRelease() + " or later, but the target runs "
                    + target.describe() + ". Leave the key out with --exclude, or choose another target.");
        }
        BacklenEdits backlens = checksBacklens && PayloadBody.keepsListpacks(value.type(), encoding.targetType())
                ? BacklenEdits.of(value, target.backlenForm())
                : new BacklenEdits(target.backlenForm());
        if (backlens.isUnsatisfiable()) {
            throw new OperatorNeededException(
                    "the value has an element of a length that Redis 8.8 and 8.10 and Valkey 9.1"
                            + " store differently than other releases, and only some primaries of the target run one of these."
                            + " Finish the target's upgrade, or leave the key out with --exclude.");
        }
        PayloadBody body = PayloadBody.of(value, encoding.targetType(), backlens.edits());
        List<Loss> refused = body.losses().stream()
                .filter(loss -> !allowedLosses.contains(loss))
                .toList();
        if (!refused.isEmpty()) {
            String parts = refused.stream().map(Loss::description).collect(Collectors.joining(" and "));
            String options = refused.stream().map(Loss::optionValue).collect(Collectors.joining(" --lose "));
            throw new OperatorNeededException("the value (RDB type " + value.type().code + ") has " + parts
                    + ", which the target does not support. The target runs " + target.describe()
                    + ". Accept the loss with --lose " + options + ", or leave the key out with --exclude.");
        }
        ConvertedValue converted = new ConvertedValue(value, target, encoding.targetType(), body);
        converted.minVersion = backlens.minVersion();
        return converted;
    }

    /**
     * Checks that the target supports a data type, given as the reply to TYPE. Only recent types, such as {@code array}, can fail.
     *
     * @throws OperatorNeededException if the target can hold no value of that type
     */
    public static void requireType(String name, RdbFormat target) {
        RdbType type = RdbType.newTypeNamed(name);
        if (type != null) {
            requireAccepted(RestoreEncoding.of(type, target));
        }
    }

    private static void requireAccepted(RestoreEncoding encoding) {
        if (!encoding.isAccepted()) {
            throw new OperatorNeededException(
                    encoding.refusal() + " Leave the key out with --exclude, or choose another target.");
        }
    }

    /**
     * Returns the value with its hash fields' expiry times moved far into the future. While a backup is loaded, this keeps fields from
     * expiring before later commands have used them. Returns this object if the target's encoding has no field expiry.
     */
    public ConvertedValue withFieldGrace(ProvisionalTimes times)
            throws IOException, InterruptedException, RetryLaterException {
        if (!FieldGrace.appliesTo(targetType)) {
            return this;
        }
        // CollectionBody writes no listpacks, so it needs the unpacked encoding.
        RdbType writtenType = targetType == RdbType.HASH_LISTPACK_EX ? RdbType.HASH_METADATA : targetType;
        ConvertedValue delayed = new ConvertedValue(
                value, target, writtenType, new CollectionBody(value, writtenType, times::provisionalMillis));
        delayed.fieldExpiryMapper = times::provisionalMillis;
        return delayed;
    }

    /** A warning for each part of the value that the target does not get. They name no key, so that duplicates can be suppressed. */
    public List<String> warnings() {
        List<String> warnings = new ArrayList<>();
        body.losses().forEach(loss -> warnings.add(loss.warning()));
        if (value.attributes().blessed() && !attributes.blessed()) {
            warnings.add(BLESS_DROPPED_WARNING);
        }
        return warnings;
    }

    /** The data type. A compressed bitmap counts as OTHER, because its memory usage does not follow from its length as a string. */
    public RdbType.Family family() {
        return value.type() == RdbType.BITMAP ? RdbType.Family.OTHER : value.type().family;
    }

    /** Passes the size of each element to the receiver. Returns the number of payload bytes that belong to no element. */
    public long measure(ValueSize.Receiver receiver) throws IOException, InterruptedException, RetryLaterException {
        return ValueSize.measure(value, family(), receiver);
    }

    /** Whether the payload is one listpack or ziplist. A server keeps that encoding even if the elements are long. */
    public boolean isPacked() {
        return targetType.name().contains("LISTPACK") || targetType.name().contains("ZIPLIST");
    }

    /** Whether {@link #buildByCommands} can write it in parts. */
    public boolean isSplittable() {
        return attributes.isEmpty() && family() != RdbType.Family.STRING && family() != RdbType.Family.OTHER;
    }

    /** Returns 0, unless one RESTORE would block a server for long and pieces would not. Then it is roughly the value's memory there. */
    public long slowRestoreBytes() throws IOException, InterruptedException {
        if (!isSplittable() || !DumpPayload.mayBeSlowToRestore(value.length())) {
            return 0;
        }
        if (slowRestoreBytes < 0) {
            RdbWindow window = value.open();
            try {
                new ValueSkipper(window, value.bytes(), value.templates()).skip(value.type()); // adds up window.cost()
            } catch (RdbDamageException e) {
                throw e.withLocation("in " + value.type());
            }
            slowRestoreBytes = window.cost().bytesIfWorthSplitting();
        }
        return slowRestoreBytes;
    }

    /** A generous estimate of the length of the commands that build it; 0 unless it is slow to restore. */
    public long estimatedPieceBytes() throws IOException, InterruptedException {
        // Lists and streams are packed in memory, so their commands are several times as long.
        int factor = switch (family()) {
            case STREAM -> 16;
            case LIST -> 4;
            default -> 1;
        };
        return factor * slowRestoreBytes();
    }

    public boolean mayHaveExpiringElements() {
        return targetType.hasElementExpiry();
    }

    /** Whether the target may refuse the payload because it lacks a module. */
    public boolean mayNeedModule() {
        return targetType == RdbType.MODULE_2 || attributes.metadata() != null;
    }

    /** How much of the value {@link #buildByCommands} has read so far, from 0 to 1. */
    public double builtFraction() {
        return (double) builtBytes / value.length();
    }

    /** The length of the payload. Each attribute has a one-byte opcode. */
    public long length() {
        LazyString.Encoded metadata = attributes.metadata();
        return (attributes.blessed() ? 1 : 0)
                + (metadata == null ? 0 : 1 + metadata.to() - metadata.from())
                + RestorePayload.length(body.length());
    }

    public void writeTo(ChunkSink chunks) throws IOException, InterruptedException, RetryLaterException {
        PayloadOutput out = PayloadOutput.to(chunks, length());
        attributes.writeTo(out);
        out.writeByte(targetType.code);
        body.writeTo(out);
        out.finish(attributes.version(Math.max(minVersion, targetType.since().version())));
    }

    public byte[] bytes() throws IOException, InterruptedException, RetryLaterException {
        ByteBuffer whole = ByteBuffer.allocate(Math.toIntExact(length()));
        writeTo((data, length) -> whole.put(data, 0, length));
        return whole.array();
    }

    /**
     * Emits the commands that build the value under a key that does not exist.
     *
     * @param maxArgumentBytes the longest argument that the target accepts
     * @return how many elements without an expiry time the commands add
     * @throws OperatorNeededException if no commands can build it; some may have been emitted by then
     */
    public long buildByCommands(byte[] key, long maxArgumentBytes, CommandSink commands)
            throws IOException, InterruptedException, RetryLaterException {
        SnapshotBytes observed = value.bytes().observed(position -> builtBytes = Math.max(builtBytes, position));
        ValueCommands builder = new ValueCommands(
                new StoredValue(value.type(), observed, value.length(), value.attributes(), value.templates()),
                key,
                maxArgumentBytes,
                commands);
        if (!attributes.isEmpty()) {
            throw builder.tooLarge("its attributes (BLESS or module metadata) cannot be set with separate commands");
        }
        try {
            if (targetType.isStream()) {
                byte[] groups = groupsPayload(builder, maxArgumentBytes);
                builder.buildStream(groups, /* hasCounters= */ targetType.isAtLeast(RdbType.STREAM_2));
            } else {
                // The only loss that a collection can have is that of its elements' expiry times.
                builder.buildCollection(/* supportsExpiry= */ body.losses().isEmpty(), fieldExpiryMapper);
            }
            return builder.persistentElements();
        } catch (RdbDamageException e) {
            throw e.withLocation("in " + value.type());
        }
    }

    /** The payload of this stream with its consumer groups but no messages. It is restored first, and commands add the messages. */
    private byte[] groupsPayload(ValueCommands builder, long maxArgumentBytes)
            throws IOException, InterruptedException, RetryLaterException {
        // The Redis 5 encoding has no lag counters, and a newer server would derive wrong ones from the empty stream.
        boolean addsCounters = targetType == RdbType.STREAM && target.supports(RdbType.STREAM_2.since());
        RdbType type = addsCounters ? RdbType.STREAM_2 : targetType;
        ConvertedValue groups = new ConvertedValue(value, target, type, StreamBody.withoutMessages(value, type));
        if (groups.length() > Math.min(maxArgumentBytes, LazyString.MAX_BYTES)) {
            throw builder.tooLarge("its consumer groups alone take " + groups.length() + " bytes");
        }
        return groups.bytes();
    }
}
