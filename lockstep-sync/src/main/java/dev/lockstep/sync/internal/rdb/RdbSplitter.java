package dev.lockstep.sync.internal.rdb;

import dev.lockstep.sync.internal.key.KeyText;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.SlotsMovedException;
import dev.lockstep.topology.internal.KeySlot;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * A cursor over a snapshot that finds where each value begins and ends, and never decodes one. It waits for bytes that have not
 * arrived, and shows one item at a time: what it shows is valid until it advances. Not thread-safe.
 *
 * <p>It cannot be used after an exception.
 */
public final class RdbSplitter {

    /* The file is a sequence of frames. Each begins with a byte: an opcode above 240, or the type of a value, whose key and value
     * follow. Opcodes that describe the next key are collected until it comes.
     *
     * A payload for RESTORE is the type byte and the value's bytes from the snapshot, followed by a version and a checksum. So it
     * is enough to find where the value ends, which needs only its lengths. Where a length cannot be known the walk ends: nothing
     * is guessed. */

    /** The kind of the current item. */
    public enum Item {
        /** A key with its value. */
        KEY,
        /** A function library; it has a value, and no key. */
        FUNCTION,
        /** The end; the checksum was right, or the server wrote none. */
        END
    }

    public static final int USUAL_WINDOW = 1 << 20;

    /** Valkey's opcode for slots that are being imported. */
    private static final int SLOT_IMPORT = 243;

    /** Redis' opcode for the field names that hashes share. */
    private static final int TEMPLATE = 242;

    private static final int FIRST_OPCODE = 240;

    private static final int LONGEST_AUX_TEXT = 1024;
    private static final int FIRST_WITH_CHECKSUM = 5;

    private final SnapshotBytes snapshot;
    private final Templates templates;
    private final RdbWindow window;
    private final CutValue value;
    private final boolean checked;
    private final int keyLimit;
    private final SnapshotFacts facts = new SnapshotFacts();
    private final RdbString key = new RdbString();
    private final RdbString auxText = new RdbString();
    private boolean begun;
    private @Nullable Item item;
    private int db;
    private long expireAt;
    private boolean keySeen;

    public RdbSplitter(SnapshotBytes snapshot) {
        this(snapshot, USUAL_WINDOW, true);
    }

    /**
     * @param windowSize how many bytes are held; half of it is the longest key that is read, and a value that fits beside
     *     what came before it can be copied without reading it again
     * @param checked whether the checksum at the end is compared
     */
    public RdbSplitter(SnapshotBytes snapshot, int windowSize, boolean checked) {
        this.window = new RdbWindow(snapshot, windowSize, checked);
        this.keyLimit = windowSize / 2;
        this.checked = checked;
        this.snapshot = snapshot;
        this.templates = new Templates(snapshot);
        this.value = new CutValue(snapshot, window, templates, this::place);
    }

    /**
     * Goes to the next item; waits until all of it has arrived.
     *
     * @throws OperatorNeededException if the snapshot ends too early, is damaged, or has something of unknown length
     * @throws IOException if the bytes cannot be read
     */
    public Item next() throws IOException, InterruptedException {
        if (item == Item.END) {
            return Item.END;
        }
        try {
            if (!begun) {
                begin();
            }
            item = advance();
            return item;
        } catch (RdbDamageException e) {
            throw e.in(place());
        }
    }

    /** Describes the cursor's position by the nearest key. */
    private String place() {
        if (value.isOpen() && value.type() == RdbType.FUNCTION) {
            return "in a function library";
        }
        String named = "'" + KeyText.brief(key.data(), key.from(), key.length()) + "' (database " + db + ")";
        if (value.isOpen()) {
            return "in the value of the key " + named + ", " + value.type();
        }
        return keySeen ? "after the key " + named : "before the first key";
    }

    private void begin() throws IOException, InterruptedException {
        begun = true;
        window.pin();
        window.skip(RdbFormat.MAGIC);
        facts.setFormat(RdbFormat.ofMagic(window.data(), window.pinned()));
    }

    private Item advance() throws IOException, InterruptedException {
        expireAt = -1;
        KeyMarks marks = KeyMarks.NONE;
        while (true) {
            long at = window.position();
            int code = window.octet();
            switch (code) {
                case 244 -> slotInfo();
                case 245 -> {
                    value.walk(RdbType.FUNCTION, KeyMarks.NONE);
                    return Item.FUNCTION;
                }
                case 247 -> facts.leftOut(ModuleData.skip(window));
                case 248 -> window.count(); // the key's LRU idle time
                case 249 -> window.octet(); // the key's LFU counter
                case 250 -> auxField();
                case 251 -> skipKeyCounts();
                case 252 -> expireAt = window.int64();
                case 253 -> expireAt = window.int32() * 1000L;
                case 254 -> selectDb();
                case 255 -> {
                    end();
                    return Item.END;
                }
                default -> {
                    RdbType known = RdbType.of(code, facts.format());
                    if (known != null) {
                        readKey();
                        value.walk(known, marks);
                        return Item.KEY;
                    } else if (KeyMarks.begins(code, facts.format())) {
                        marks = marks.and(code, window, snapshot);
                    } else {
                        opcodeOfOneProduct(code, at);
                    }
                }
            }
        }
    }

    private void opcodeOfOneProduct(int code, long at) throws IOException, InterruptedException {
        if (code == SLOT_IMPORT && facts.format().isValkey()) {
            throw new SlotsMovedException("the source made its snapshot while whole slots were on their way to it");
        } else if (code != TEMPLATE || !facts.format().mayHave(RdbType.HASH_TEMPLATE_ARRAY_REF.since())) {
            throw unknown(code, at);
        }
        templates.skip(window);
    }

    private OperatorNeededException unknown(int code, long at) throws IOException, InterruptedException {
        String why = RdbUnknown.of(code, facts.format());
        String place = place();
        if (code < FIRST_OPCODE) {
            try {
                readKey();
                place = "before the key '" + KeyText.brief(key.data(), key.from(), key.length()) + "' (database " + db
                        + ")";
            } catch (RdbDamageException e) {
                place += " and before one that cannot be read";
            }
        }
        String seen = "byte " + at + ", " + place + ": there stands " + why;
        return new OperatorNeededException("The snapshot cannot be copied beyond " + seen, "at " + seen, null);
    }

    private void readKey() throws IOException, InterruptedException {
        long at = window.position();
        window.pin();
        window.skipString(keyLimit);
        if (!key.readCopy(window.data(), window.pinned(), window.index(), keyLimit)) {
            throw new RdbDamageException(
                    "at byte " + at + " a key begins that has more than the " + keyLimit + " bytes that are taken");
        }
        keySeen = true;
    }

    private void selectDb() throws IOException, InterruptedException {
        long number = window.count();
        if (number > Integer.MAX_VALUE) {
            throw new RdbDamageException("before byte " + window.position() + " the database " + number + " is chosen");
        }
        db = (int) number;
    }

    private void slotInfo() throws IOException, InterruptedException {
        long slot = window.count();
        skipKeyCounts();
        if (slot >= KeySlot.COUNT) {
            throw new RdbDamageException("before byte " + window.position() + " the slot " + slot + " begins");
        }
    }

    /** How many keys a database or a slot has, and how many of them expire. */
    private void skipKeyCounts() throws IOException, InterruptedException {
        window.count();
        window.count();
    }

    private void auxField() throws IOException, InterruptedException {
        String name = readAuxText();
        String value = readAuxText();
        if (name != null && value != null) {
            facts.auxField(name, value);
        }
    }

    private @Nullable String readAuxText() throws IOException, InterruptedException {
        window.pin();
        window.skipString();
        int from = window.pinned();
        boolean small = from >= 0 && auxText.read(window.data(), from, window.index(), LONGEST_AUX_TEXT);
        return small ? auxText.text() : null;
    }

    private void end() throws IOException, InterruptedException {
        if (facts.format().version() < FIRST_WITH_CHECKSUM) {
            return;
        }
        long sum = checked ? window.sum() : 0;
        long at = window.position();
        long written = window.int64();
        if (checked && written != 0 && written != sum) {
            RdbDamageException damage =
                    new RdbDamageException("the checksum at its end does not match, so any value may be wrong");
            throw new OperatorNeededException(
                    "The snapshot's checksum at byte " + at + " is " + Long.toHexString(written)
                            + ", but the bytes before it give " + Long.toHexString(sum)
                            + ": they were damaged on their way or on"
                            + " disk. What was copied of them cannot be trusted; start the copy again.",
                    damage.getMessage() + ", " + place(),
                    damage);
        }
    }

    /** The metadata before a snapshot's first key, even if that key cannot be read. */
    public static SnapshotFacts factsOf(SnapshotBytes snapshot) throws IOException, InterruptedException {
        RdbSplitter splitter = new RdbSplitter(snapshot);
        try {
            splitter.next();
        } catch (OperatorNeededException e) {
            // The auxiliary fields have been read. A key of an unknown type must not stop a backup.
        }
        return splitter.facts;
    }

    /** The snapshot's metadata, as far as it has been read. */
    public SnapshotFacts facts() {
        return facts;
    }

    /** How many bytes have been walked over: where the current item ends. */
    public long position() {
        return window.position();
    }

    public int db() {
        return db;
    }

    /** The current key, or the last one before a function library. */
    public RdbString key() {
        return key;
    }

    /** When the key expires, in milliseconds since 1970; -1 if it does not. */
    public long expireAt() {
        return expireAt;
    }

    public CutValue value() {
        return value;
    }
}
