package dev.lockstep.format.internal.rdb;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.format.internal.key.KeyText;
import dev.lockstep.format.internal.key.SlotImport;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.internal.KeySlot;
import java.io.IOException;
import java.util.BitSet;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A cursor over the keys and function libraries of an RDB snapshot. It finds the bounds of each value without decoding it, and blocks for
 * bytes that have not arrived yet. Not thread-safe.
 *
 * <p>The current key and value are valid only until the next call of {@code next()}. The cursor cannot be used after an exception.
 */
public final class RdbSplitter {

    /* The file is a sequence of frames. Each begins with a byte: an opcode above 240, or the type of a value, whose key and value
     * follow. Opcodes that describe the next key are collected until it comes.
     *
     * A payload for RESTORE is the type byte and the value's bytes from the snapshot, followed by a version and a checksum. So it
     * is enough to find where the value ends, which needs only its lengths. Where a length cannot be known the walk ends: nothing
     * is guessed. */

    public enum Item {
        KEY,
        /** A function library; it has a value, and no key. */
        FUNCTION,
        /** A write that Valkey ran while it sent the snapshot to a replica. Only {@link #withCommands} returns it. */
        COMMAND,
        /** The end; the checksum was right, or the server wrote none. */
        END
    }

    public static final int DEFAULT_WINDOW_BYTES = 1 << 20;

    // Redis and Valkey use 242 and 243 differently.
    private static final int REDIS_HASH_TEMPLATE = 242;
    private static final int VALKEY_COMMAND = 242;
    private static final int VALKEY_SLOT_IMPORT = 243;

    private static final int FIRST_OPCODE = 240;
    private static final int SLOT_INFO = 244;
    private static final int FUNCTION_LIBRARY = 245;
    private static final int MODULE_DATA = 247;
    private static final int LRU_IDLE_TIME = 248;
    private static final int LFU_COUNTER = 249;
    private static final int AUX_FIELD = 250;
    private static final int KEY_COUNTS = 251;
    private static final int EXPIRY_MILLIS = 252;
    private static final int EXPIRY_SECONDS = 253;
    private static final int SELECT_DB = 254;
    private static final int EOF = 255;

    /** A key's name is on the heap several times on its way to a target. */
    private static final int HEAP_BYTES_PER_KEY_BYTE = 8;

    private static final long MAX_KEY_BYTES =
            Math.min(1 << 30, Runtime.getRuntime().maxMemory() / HEAP_BYTES_PER_KEY_BYTE);
    /** How much is kept of a name that exceeds {@link #MAX_KEY_BYTES}, for filters and messages. */
    private static final int KEY_PREFIX_BYTES = 4 << 10;

    /** Up to this length, a name is copied into a reused buffer. A longer one gets an array of its own. */
    private static final int MAX_BUFFERED_KEY_BYTES = 64 << 10;

    private static final int MAX_AUX_TEXT_BYTES = 1024;
    private static final int FIRST_WITH_CHECKSUM = 5;

    private final SnapshotBytes snapshot;
    private final HashTemplates templates;
    /** The read buffer. {@code pin()} keeps the following bytes in it; {@code pinnedIndex()} is their start, or -1 if they do not fit. */
    private final RdbWindow window;

    private final RawValue value;
    private final boolean verifiesChecksum;
    private final SnapshotMetadata facts = new SnapshotMetadata();
    private final RdbString auxText = new RdbString();
    private RdbString key = new RdbString();
    /** Takes the next name, so that a failure can still name the previous key. */
    private RdbString spareKey = new RdbString();

    private long keyBytes;
    private boolean allowsCommands;
    private @Nullable EmbeddedCommand command;
    private boolean headerRead;
    private @Nullable Item item;
    private int db;
    private long expireAtMillis;
    private boolean keySeen;

    public RdbSplitter(SnapshotBytes snapshot) {
        this(snapshot, DEFAULT_WINDOW_BYTES, /* verifiesChecksum= */ true);
    }

    /** @param windowBytes the maximum size of the read buffer. A name or value that does not fit is read from the snapshot a second time */
    public RdbSplitter(SnapshotBytes snapshot, int windowBytes, boolean verifiesChecksum) {
        this.window = new RdbWindow(snapshot, windowBytes, verifiesChecksum);
        this.verifiesChecksum = verifiesChecksum;
        this.snapshot = snapshot;
        this.templates = new HashTemplates(snapshot);
        this.value = new RawValue(snapshot, window, templates, this::describeValue);
    }

    /** A cursor that also returns commands. A file may have them, but a source sends them only to a replica that asks for them. */
    public static RdbSplitter withCommands(SnapshotBytes snapshot, boolean verifiesChecksum) {
        RdbSplitter splitter = new RdbSplitter(snapshot, DEFAULT_WINDOW_BYTES, verifiesChecksum);
        splitter.allowsCommands = true;
        return splitter;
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
            if (!headerRead) {
                readHeader();
            }
            item = readItem();
            return item;
        } catch (RdbDamageException e) {
            throw e.withLocation(describePosition());
        }
    }

    /** Describes the cursor's position by the nearest key. */
    private String describePosition() {
        if (value.isBeingRead()) {
            return describeValue();
        }
        return keySeen ? "after the " + databaseKey() : "before the first key";
    }

    private String describeValue() {
        return value.type() == RdbType.FUNCTION
                ? "in a function library"
                : "in the value of the " + databaseKey() + ", " + value.type();
    }

    private DatabaseKey databaseKey() {
        return DatabaseKey.of(db, key.copy());
    }

    private void readHeader() throws IOException, InterruptedException {
        headerRead = true;
        window.pin();
        window.skip(RdbFormat.MAGIC_BYTES);
        facts.setFormat(RdbFormat.ofMagic(window.data(), window.pinnedIndex()));
    }

    private Item readItem() throws IOException, InterruptedException {
        expireAtMillis = -1;
        KeyAttributes attributes = KeyAttributes.NONE;
        while (true) {
            long position = window.position();
            int code = window.readUnsignedByte();
            switch (code) {
                case SLOT_INFO -> skipSlotInfo();
                case FUNCTION_LIBRARY -> {
                    value.scan(RdbType.FUNCTION, KeyAttributes.NONE);
                    return Item.FUNCTION;
                }
                case MODULE_DATA -> facts.addSkippedModuleType(ModuleData.skip(window));
                case LRU_IDLE_TIME -> window.readCount();
                case LFU_COUNTER -> window.readUnsignedByte();
                case AUX_FIELD -> readAuxField();
                case KEY_COUNTS -> skipKeyCounts();
                case EXPIRY_MILLIS -> expireAtMillis = window.readLongLE();
                case EXPIRY_SECONDS -> expireAtMillis = window.readIntLE() * 1000L;
                case SELECT_DB -> selectDb();
                case EOF -> {
                    readChecksum();
                    return Item.END;
                }
                default -> {
                    RdbType type = RdbType.of(code, facts.format());
                    if (type != null) {
                        readKey();
                        value.scan(type, attributes);
                        return Item.KEY;
                    } else if (KeyAttributes.isAttributeOpcode(code, facts.format())) {
                        attributes = attributes.readNext(code, window, snapshot);
                    } else if (code == VALKEY_COMMAND
                            && allowsCommands
                            && facts.format().supports(EmbeddedCommand.SINCE)) {
                        command = EmbeddedCommand.skip(window, snapshot);
                        return Item.COMMAND;
                    } else {
                        readVendorOpcode(code, position);
                    }
                }
            }
        }
    }

    private void readVendorOpcode(int code, long position) throws IOException, InterruptedException {
        if (code == VALKEY_SLOT_IMPORT && facts.format().isValkey()) {
            readSlotImport(position);
        } else if (code == REDIS_HASH_TEMPLATE && facts.format().mayContain(RdbType.HASH_TEMPLATE_ARRAY_REF.since())) {
            templates.skip(window);
        } else {
            throw unknownOpcode(code, position);
        }
    }

    private void readSlotImport(long position) throws IOException, InterruptedException {
        String name = readAuxText();
        BitSet slots = new BitSet();
        for (long ranges = window.readCount(); ranges > 0; ranges--) {
            long first = window.readCount();
            long last = window.readCount();
            if (first > last || last >= KeySlot.COUNT) {
                throw new RdbDamageException(
                        "invalid slot range " + first + "-" + last + " in the slot import at byte " + position);
            }
            slots.set((int) first, (int) last + 1);
        }
        facts.addSlotImport(new SlotImport(String.valueOf(name), "", SlotRange.of(slots)));
        facts.addImportRecord(position, window.position());
    }

    private OperatorNeededException unknownOpcode(int code, long position) throws IOException, InterruptedException {
        String explanation = UnknownOpcodes.explain(code, facts.format());
        String location = describePosition();
        if (code < FIRST_OPCODE) { // an unknown type, so a key follows, which the message can name
            try {
                readKey();
                location = "before the " + databaseKey();
            } catch (RdbDamageException e) {
                location += " and before an unreadable key";
            }
        }
        String place = "at byte " + position + ", " + location;
        return new OperatorNeededException(
                "Cannot parse the snapshot " + place + ": found " + explanation,
                "the entry " + place + ", has " + explanation,
                null);
    }

    private void readKey() throws IOException, InterruptedException {
        long from = window.position();
        window.pin();
        long length = window.skipString();
        RdbString next = spareKey;
        boolean isCopied = window.pinnedIndex() >= 0
                && next.readCopy(window.data(), window.pinnedIndex(), window.index(), MAX_BUFFERED_KEY_BYTES);
        if (!isCopied) { // a long name, which is read from the snapshot again
            DecodedString name = new LazyString.Encoded(snapshot, from, window.position()).decoded();
            next = RdbString.of(name.read(length <= MAX_KEY_BYTES ? (int) length : KEY_PREFIX_BYTES));
        }
        spareKey = key;
        key = next;
        keyBytes = Math.max(length, next.length()); // length is 0 for a name that is stored as an integer
        keySeen = true;
    }

    private void selectDb() throws IOException, InterruptedException {
        long number = window.readCount();
        if (number > Integer.MAX_VALUE) {
            throw new RdbDamageException("invalid database number " + number + " before byte " + window.position());
        }
        db = (int) number;
    }

    private void skipSlotInfo() throws IOException, InterruptedException {
        long slot = window.readCount();
        skipKeyCounts();
        if (slot >= KeySlot.COUNT) {
            throw new RdbDamageException("invalid slot number " + slot + " before byte " + window.position());
        }
    }

    /** Skips two counts of a database or slot: all keys, and expiring keys. */
    private void skipKeyCounts() throws IOException, InterruptedException {
        window.readCount();
        window.readCount();
    }

    private void readAuxField() throws IOException, InterruptedException {
        String name = readAuxText();
        String value = readAuxText();
        if (name != null && value != null) {
            facts.addAuxField(name, value);
        }
        // Redis records a running slot import in this field.
        if ("cluster-asm-task".equals(name) && value != null && value.contains(":import:")) {
            try {
                facts.addSlotImport(SlotImport.ofRedisTask(value));
            } catch (IndexOutOfBoundsException | IllegalArgumentException e) {
                // A server ignores a malformed one too. The import's end marker then forces a new full copy.
            }
        }
    }

    private @Nullable String readAuxText() throws IOException, InterruptedException {
        window.pin();
        window.skipString();
        int from = window.pinnedIndex();
        boolean small = from >= 0 && auxText.read(window.data(), from, window.index(), MAX_AUX_TEXT_BYTES);
        return small ? auxText.text() : null;
    }

    private void readChecksum() throws IOException, InterruptedException {
        if (facts.format().version() < FIRST_WITH_CHECKSUM) {
            return;
        }
        long computed = verifiesChecksum ? window.checksum() : 0;
        long position = window.position();
        long stored = window.readLongLE();
        if (verifiesChecksum && stored != 0 && stored != computed) {
            RdbDamageException damage = RdbDamageException.checksumMismatch();
            throw new OperatorNeededException(
                    "Snapshot checksum mismatch at byte " + position + " (stored " + Long.toHexString(stored)
                            + ", computed " + Long.toHexString(computed)
                            + "). The snapshot was corrupted in transit or on disk, so the keys copied from it cannot"
                            + " be trusted.",
                    String.valueOf(damage.getMessage()),
                    damage);
        }
    }

    /** The metadata before a snapshot's first key, even if that key cannot be read. */
    public static SnapshotMetadata factsOf(SnapshotBytes snapshot) throws IOException, InterruptedException {
        RdbSplitter splitter = new RdbSplitter(snapshot);
        try {
            splitter.next();
        } catch (OperatorNeededException e) {
            // The auxiliary fields have been read. The pass that needs the keys reports this one.
        }
        return splitter.facts;
    }

    /** The snapshot's metadata, as far as it has been read. */
    public SnapshotMetadata facts() {
        return facts;
    }

    /** The position in the snapshot at which the current item ends. */
    public long position() {
        return window.position();
    }

    public int db() {
        return db;
    }

    /** The current key, or the last one before a function library. Only its beginning, if it {@link #isKeyTruncated}. */
    public RdbString key() {
        return key;
    }

    /** Whether the current key's name is too long for this process. */
    public boolean isKeyTruncated() {
        return keyBytes > MAX_KEY_BYTES;
    }

    /**
     * @param otherAdvice continues the message's advice to increase the heap; may be empty
     * @throws OperatorNeededException if the current key {@link #isKeyTruncated}
     */
    public void requireWholeKey(String otherAdvice) {
        if (!isKeyTruncated()) {
            return;
        }
        throw new OperatorNeededException("The key that begins with '" + KeyText.abbreviatePrefix(key.copy())
                + "' (database " + db + ") has a name of " + keyBytes
                + " bytes. Lockstep's limit is an eighth of its Java heap, and at most 1 GB; now "
                + MAX_KEY_BYTES + " bytes. Increase the heap, for example with JDK_JAVA_OPTIONS=-Xmx"
                + (((HEAP_BYTES_PER_KEY_BYTE + 1) * keyBytes) >> 20) + "m" + otherAdvice);
    }

    /** When the key expires, in milliseconds since 1970; -1 if it does not. */
    public long expireAtMillis() {
        return expireAtMillis;
    }

    /** The name and the arguments of the current command. */
    public byte[][] command() throws IOException, InterruptedException {
        return Objects.requireNonNull(command).arguments();
    }

    public RawValue value() {
        return value;
    }
}
