package dev.lockstep.sync.internal.rdb;

import dev.lockstep.sync.internal.trouble.OperatorNeededException;
import io.netty.buffer.ByteBuf;
import java.io.IOException;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The {@link RdbSplitter}'s current value, and its payload for RESTORE. A flyweight: valid until the splitter
 * advances. Not thread-safe.
 */
public final class CutValue {

    private static final long[] NOTHING = {};

    private final SnapshotBytes snapshot;
    private final RdbWindow window;
    private final ValueWalk walk;
    private final Supplier<String> place;
    private final RdbString plain = new RdbString();
    private final PlainSet plainSet = new PlainSet();
    private RdbType type = RdbType.STRING;
    private long from;
    private boolean open;
    private boolean rewritten;

    /** @param place describes the cursor's position for messages */
    CutValue(SnapshotBytes snapshot, RdbWindow window, Supplier<String> place) {
        this.snapshot = snapshot;
        this.window = window;
        this.walk = new ValueWalk(window);
        this.place = place;
    }

    /** Skips the value that begins at the cursor. */
    void walk(RdbType of) throws IOException, InterruptedException {
        type = of;
        rewritten = false;
        open = true;
        window.pin();
        from = window.position();
        walk.over(of);
        open = false;
    }

    /** Whether the cursor is inside the value. */
    boolean isOpen() {
        return open;
    }

    public RdbType type() {
        return type;
    }

    /** Where its bytes begin in the snapshot. */
    public long from() {
        return from;
    }

    /** How many bytes it has in the snapshot. */
    long length() {
        return window.position() - from;
    }

    private boolean held() {
        return window.pinned() >= 0;
    }

    /** Why the target cannot take the value in the stamp's form, as a sentence; null if it can. */
    public @Nullable String refusal(RestoreStamp stamp) {
        if (stamp.as() == type || stamp.as() == RdbType.SET) {
            return stamp.refusal();
        }
        String loss = walk.stream().lossIn(stamp.as());
        return loss == null ? null : loss + ", or leave the key out with --exclude, or copy to a newer server.";
    }

    /** Whether its payload can be written at once; if not, it is read from the snapshot once more. */
    public boolean atHand(RestoreStamp stamp) {
        return held() && (stamp.as() == type || stamp.as() == RdbType.SET);
    }

    /** @throws OperatorNeededException if the target needs an older form, and the value is too large to be rewritten or damaged */
    public long payloadLength(RestoreStamp stamp) {
        if (stamp.as() == type) {
            return RestorePayload.length(length());
        }
        return atHand(stamp)
                ? RestorePayload.length(rewritten().length())
                : payload(stamp).length();
    }

    /**
     * Appends its payload, which must be {@link #atHand}.
     *
     * @throws OperatorNeededException if the target needs an older form, and the value is damaged
     */
    public void writePayload(ByteBuf out, RestoreStamp stamp) {
        if (!atHand(stamp)) {
            throw new IllegalStateException("A value of " + length() + " bytes is not at hand as " + stamp.as());
        }
        if (stamp.as() == type) {
            RestorePayload.write(out, stamp, window.data(), window.pinned(), (int) length());
        } else {
            PlainSet set = rewritten();
            RestorePayload.write(out, stamp, set.data(), 0, set.length());
        }
    }

    /**
     * Its payload, whatever its size, to be read from the snapshot.
     *
     * @throws OperatorNeededException if the target needs an older form, and the value is too large to be rewritten
     */
    public RestorePayload payload(RestoreStamp stamp) {
        long[] cuts = stamp.as() == type
                ? NOTHING
                : stamp.as() == RdbType.SET ? null : walk.stream().cutsFor(stamp.as());
        if (cuts == null) {
            throw new OperatorNeededException("A value of " + length() + " bytes is too large to be rewritten as "
                    + stamp.as() + ", which is what the target knows: " + here() + ". Copy to a newer server.");
        }
        return new RestorePayload(snapshot, stamp, from, window.position(), cuts);
    }

    private PlainSet rewritten() {
        if (!rewritten) {
            try {
                plainSet.rewrite(window.data(), window.pinned(), window.index());
            } catch (RdbDamageException e) {
                throw e.in(here());
            }
            rewritten = true;
        }
        return plainSet;
    }

    /**
     * The plain bytes of a string or of a library's code; null if they exceed {@code atMost} or are not in the window.
     *
     * @throws OperatorNeededException if it does not decompress to its announced length
     */
    public @Nullable RdbString plain(int atMost) {
        if ((type != RdbType.STRING && type != RdbType.FUNCTION) || !held()) {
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
