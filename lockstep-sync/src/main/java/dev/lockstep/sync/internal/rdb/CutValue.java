package dev.lockstep.sync.internal.rdb;

import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import io.netty.buffer.ByteBuf;
import java.io.IOException;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The {@link RdbSplitter}'s current value, and its payload for RESTORE. A flyweight: valid until the splitter
 * advances. Not thread-safe.
 */
public final class CutValue {

    private final SnapshotBytes snapshot;
    private final RdbWindow window;
    private final ValueWalk walk;
    private final Supplier<String> place;
    private final RdbString plain = new RdbString();
    private final Templates templates;
    private KeyMarks marks = KeyMarks.NONE;
    private RdbType type = RdbType.STRING;
    private long from;
    private boolean open;
    /** Whether all of it is in the window. */
    private boolean inWindow;

    /** @param place describes the cursor's position for messages */
    CutValue(SnapshotBytes snapshot, RdbWindow window, Templates templates, Supplier<String> place) {
        this.snapshot = snapshot;
        this.window = window;
        this.walk = new ValueWalk(window, snapshot, templates);
        this.templates = templates;
        this.place = place;
    }

    /** Skips the value that begins at the cursor. */
    void walk(RdbType of, KeyMarks keyMarks) throws IOException, InterruptedException {
        type = of;
        marks = keyMarks;
        open = true;
        window.pin();
        from = window.position();
        walk.skip(of);
        inWindow = window.pinned() >= 0 && window.index() - window.pinned() == length();
        open = false;
    }

    /** Whether the cursor is inside the value. */
    boolean isOpen() {
        return open;
    }

    public RdbType type() {
        return type;
    }

    /** The name that a module gave the type of this value; null if it is not a module's. */
    public @Nullable String moduleType() throws IOException, InterruptedException {
        return type == RdbType.MODULE_2
                ? ModuleData.typeName(RdbWindow.over(bytes(), 0).number())
                : null;
    }

    private SnapshotBytes bytes() {
        return inWindow
                ? SnapshotBytes.of(window.data(), window.pinned(), window.index())
                : snapshot.part(from, window.position());
    }

    /** Where its bytes begin in the snapshot. */
    public long from() {
        return from;
    }

    /** How many bytes it has in the snapshot. */
    long length() {
        return window.position() - from;
    }

    /** Whether the target takes its bytes as they are. If not, it needs a {@link #conversion}. */
    public boolean fits(RestoreStamp stamp) {
        return stamp.isAccepted() && stamp.as() == type && marks.isEmpty();
    }

    /** Whether a {@link #conversion} may be refused. This test costs far less than the conversion. */
    public boolean mayBeRefused(RestoreStamp stamp) {
        return !fits(stamp)
                && (!stamp.isAccepted()
                        || !marks.isEmpty()
                        || !type.mayLoseAs(stamp.as()).isEmpty());
    }

    /**
     * The value in a form that the target reads; valid until the splitter advances.
     *
     * @throws OperatorNeededException if the value is damaged, or the target cannot hold it without a loss that is not allowed
     */
    public Conversion conversion(RdbFormat target, Set<Loss> allowed)
            throws IOException, InterruptedException, RetryLaterException {
        try {
            return Conversion.of(new StoredValue(type, bytes(), length(), marks, templates), target, allowed);
        } catch (RdbDamageException e) {
            throw e.in(here());
        }
    }

    /** Whether its bytes can be written at once; if not, they are read from the snapshot once more. */
    public boolean isInMemory() {
        return inWindow;
    }

    /** The length of its payload, if it {@link #fits}. */
    public long payloadLength() {
        return RestorePayload.length(length());
    }

    /** Appends its payload. It must {@link #fits fit}, and be {@link #isInMemory}. */
    public void writePayload(ByteBuf out, RestoreStamp stamp) {
        requireAtHand(stamp);
        RestorePayload.write(out, stamp, window.data(), window.pinned(), (int) length());
    }

    /** The same into an array, which has room for {@link #payloadLength} bytes from an index on. */
    public void writePayload(byte[] out, int at, RestoreStamp stamp) {
        requireAtHand(stamp);
        RestorePayload.write(out, at, stamp, window.data(), window.pinned(), (int) length());
    }

    private void requireAtHand(RestoreStamp stamp) {
        if (!inWindow || !fits(stamp)) {
            throw new IllegalStateException("A value of " + length() + " bytes is not at hand as " + stamp.as());
        }
    }

    /** Its payload, whatever its size, to be read from the snapshot. It must {@link #fits fit}. */
    public RestorePayload payload(RestoreStamp stamp) {
        if (!fits(stamp)) {
            throw new IllegalStateException(type + " has to be converted to " + stamp.as());
        }
        return new RestorePayload(snapshot, stamp, from, window.position());
    }

    /**
     * The plain bytes of a string or of a library's code; null if they exceed {@code atMost} or are not in the window.
     *
     * @throws OperatorNeededException if it does not decompress to its announced length
     */
    public @Nullable RdbString plain(int atMost) {
        if ((type != RdbType.STRING && type != RdbType.FUNCTION) || !inWindow) {
            return null;
        }
        try {
            return plain.read(window.data(), window.pinned(), window.index(), atMost) ? plain : null;
        } catch (RdbDamageException e) {
            throw e.in(here());
        }
    }

    private String here() {
        open = true;
        String here = place.get();
        open = false;
        return here;
    }
}
