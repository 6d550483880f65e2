package dev.lockstep.format.internal.rdb;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import io.netty.buffer.ByteBuf;
import java.io.IOException;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The current value of an {@code RdbSplitter}. Valid only until that cursor advances. Not thread-safe.
 *
 * <p>Most values need no decoding: their bytes, between a type byte and a footer, already form a RESTORE payload. The others need a
 * {@code conversion}. A {@code RestoreEncoding} parameter says whether, and as which RDB type, the target accepts this kind of value.
 */
public final class RawValue {

    private final SnapshotBytes snapshot;
    /** The cursor's read buffer, which slides over the snapshot. */
    private final RdbWindow window;

    private final ValueSkipper skipper;
    private final Supplier<String> positionDescription;
    private final RdbString decoded = new RdbString();
    /** The snapshot's shared lists of field names, to which a hash may refer. */
    private final HashTemplates templates;
    /** The key's eviction protection (BLESS) and module metadata, if any. */
    private KeyAttributes attributes = KeyAttributes.NONE;

    private RdbType type = RdbType.STRING;
    private long startPosition;
    private boolean isBeingRead;
    /** Whether the whole value is still in the read buffer. */
    private boolean inWindow;
    /** Whether a listpack is so long that releases may disagree on the length fields of its entries, so that it needs a conversion. */
    private boolean hasLongListpack;

    /** @param positionDescription describes the current value's position for messages */
    RawValue(SnapshotBytes snapshot, RdbWindow window, HashTemplates templates, Supplier<String> positionDescription) {
        this.snapshot = snapshot;
        this.window = window;
        this.skipper = new ValueSkipper(window, snapshot, templates);
        this.templates = templates;
        this.positionDescription = positionDescription;
        window.setLongListpackListener((from, to) -> hasLongListpack = true);
    }

    /** Advances the cursor past the value that begins there, and records its bounds. */
    void scan(RdbType valueType, KeyAttributes keyAttributes) throws IOException, InterruptedException {
        type = valueType;
        attributes = keyAttributes;
        isBeingRead = true;
        // The pin keeps the value's bytes in the buffer. If they do not fit, pinnedIndex() becomes -1.
        window.pin();
        startPosition = window.position();
        window.cost().reset();
        hasLongListpack = false;
        skipper.skip(valueType); // also adds up window.cost(), and may set hasLongListpack
        inWindow = window.pinnedIndex() >= 0 && window.index() - window.pinnedIndex() == length();
        isBeingRead = false;
    }

    /** Whether {@link #scan} has begun and not ended, so that a failure is located within this value. */
    boolean isBeingRead() {
        return isBeingRead;
    }

    public RdbType type() {
        return type;
    }

    /** The name that a module gave the type of this value; null if it is not a module's. */
    public @Nullable String moduleType() throws IOException, InterruptedException {
        return type == RdbType.MODULE_2
                ? ModuleData.typeName(RdbWindow.over(bytes(), 0).readLength())
                : null;
    }

    private SnapshotBytes bytes() {
        return inWindow
                ? SnapshotBytes.of(window.data(), window.pinnedIndex(), window.index())
                : snapshot.slice(startPosition, window.position());
    }

    public long startPosition() {
        return startPosition;
    }

    long length() {
        return window.position() - startPosition;
    }

    /** Whether the target is known to take its bytes as they are. If not, it needs a {@link #conversion}. */
    public boolean isRestorableAsIs(RestoreEncoding encoding) {
        return encoding.isAccepted() && encoding.targetType() == type && attributes.isEmpty() && !hasLongListpack;
    }

    /** Whether a {@link #conversion} may be refused. This test costs far less than the conversion. */
    public boolean mayBeRefused(RestoreEncoding encoding) {
        return !isRestorableAsIs(encoding)
                && (!encoding.isAccepted()
                        || !attributes.isEmpty()
                        || !type.possibleLossesAs(encoding.targetType()).isEmpty());
    }

    /**
     * The value in a form that the target reads; valid until the splitter advances.
     *
     * @throws OperatorNeededException if the value is damaged, or the target cannot hold it without a loss that is not allowed
     */
    public ConvertedValue conversion(RdbFormat target, Set<Loss> allowedLosses)
            throws IOException, InterruptedException, RetryLaterException {
        try {
            StoredValue stored = new StoredValue(type, bytes(), length(), attributes, templates);
            return ConvertedValue.of(stored, target, allowedLosses, hasLongListpack);
        } catch (RdbDamageException e) {
            throw e.withLocation(positionDescription.get());
        }
    }

    /** Whether one RESTORE of it would block a server for long. The value may still be of a type that cannot be split. */
    public boolean mayBeSlowToRestore() {
        return window.cost().bytesIfWorthSplitting() > 0;
    }

    /** Whether its bytes can be written at once; if not, they are read from the snapshot once more. */
    public boolean isInMemory() {
        return inWindow;
    }

    /** The length of its payload, if it {@link #isRestorableAsIs}. */
    public long payloadLength() {
        return RestorePayload.length(length());
    }

    /** Appends its payload. Requires {@link #isRestorableAsIs} and {@link #isInMemory}. */
    public void writePayload(ByteBuf out, RestoreEncoding encoding) {
        requireInMemory(encoding);
        RestorePayload.write(out, encoding, window.data(), window.pinnedIndex(), (int) length());
    }

    /** Writes the payload into an array, which must have room for {@code payloadLength()} bytes at {@code offset}. */
    public void writePayload(byte[] out, int offset, RestoreEncoding encoding) {
        requireInMemory(encoding);
        RestorePayload.write(out, offset, encoding, window.data(), window.pinnedIndex(), (int) length());
    }

    private void requireInMemory(RestoreEncoding encoding) {
        if (!inWindow || !isRestorableAsIs(encoding)) {
            throw new IllegalStateException("Internal error: a value of " + length()
                    + " bytes is not buffered in memory as " + encoding.targetType());
        }
    }

    /** Its payload, whatever its size, to be read from the snapshot. Requires {@link #isRestorableAsIs}. */
    public RestorePayload payload(RestoreEncoding encoding) {
        if (!isRestorableAsIs(encoding)) {
            throw new IllegalStateException(
                    "Internal error: " + type + " was not converted to " + encoding.targetType());
        }
        return new RestorePayload(snapshot, encoding, startPosition, window.position());
    }

    /**
     * The decoded bytes of a string or of a library's code; null if they exceed {@code maxBytes} or are not in the read buffer.
     *
     * @throws OperatorNeededException if it does not decompress to its announced length
     */
    public @Nullable RdbString decodeString(int maxBytes) {
        if ((type != RdbType.STRING && type != RdbType.FUNCTION) || !inWindow) {
            return null;
        }
        try {
            return decoded.read(window.data(), window.pinnedIndex(), window.index(), maxBytes) ? decoded : null;
        } catch (RdbDamageException e) {
            throw e.withLocation(positionDescription.get());
        }
    }
}
