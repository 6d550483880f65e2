package dev.lockstep.sync.internal.rdb;

import dev.lockstep.topology.internal.Plural;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/**
 * The edits that give a value's listpacks the {@link BacklenForm} of a target. A listpack that changes is written without compression. No
 * listpack is held in memory, since one entry may have hundreds of megabytes. Not thread-safe.
 */
final class BacklenEdits {

    /** No shorter value has an ambiguous backlen, however well it is compressed. */
    private static final long MIN_VALUE_BYTES = BacklenForm.MIN_AMBIGUOUS_BYTES / Lzf.MAX_COMPRESSION_RATIO;

    private static final int HEADER_BYTES = 6;
    private static final int END = 255;

    private final BacklenForm form;
    private final List<Edit> edits = new ArrayList<>();
    private boolean hasAmbiguousEntry;

    /** For a value that needs none. */
    BacklenEdits(BacklenForm form) {
        this.form = form;
    }

    /** @throws RdbDamageException if the value, or one of its long listpacks, is malformed */
    static BacklenEdits of(StoredValue value, BacklenForm form) throws IOException, InterruptedException {
        BacklenEdits found = new BacklenEdits(form);
        if (value.type().hasListpacks() && value.length() >= MIN_VALUE_BYTES) {
            RdbWindow window = value.open();
            window.setLongListpackListener((from, to) -> found.add(new LazyString.Encoded(value.bytes(), from, to)));
            new ValueSkipper(window, value.bytes(), value.templates()).skip(value.type());
        }
        return found;
    }

    /** In order, with positions in the value. */
    List<Edit> edits() {
        return edits;
    }

    /** The lowest RDB version for the edited value's payload. */
    int minVersion() {
        return hasAmbiguousEntry ? form.minVersion : 0;
    }

    /** Whether some primary of the target misreads the value in either form. */
    boolean isUnsatisfiable() {
        return hasAmbiguousEntry && form == BacklenForm.MIXED;
    }

    /** Whether the target reads the value as it is, under any RDB version. */
    boolean isEmpty() {
        return edits.isEmpty() && minVersion() == 0 && !isUnsatisfiable();
    }

    private void add(LazyString.Encoded listpack) throws IOException, InterruptedException {
        DecodedString content = listpack.decoded();
        RdbWindow window = RdbWindow.over(content.open(), content.length());
        List<Edit> changes = new ArrayList<>();
        long growth = 0;
        window.skip(HEADER_BYTES);
        for (long start = HEADER_BYTES; start < content.length() - 1; start = window.position()) {
            long entryBytes = readEntryBytes(window);
            if (entryBytes < 0 || start + entryBytes >= content.length() - 1) {
                throw malformed(content);
            }
            long from = start + entryBytes;
            window.skip(from - window.position());
            int storedBytes = BacklenForm.storedBytes(entryBytes, window.readUnsignedByte());
            window.skip(storedBytes - 1);
            if (BacklenForm.isAmbiguous(entryBytes)) {
                hasAmbiguousEntry = true;
                byte[] backlen = form.encode(entryBytes);
                if (backlen.length != storedBytes) {
                    changes.add(new Edit(from, from + storedBytes, out -> out.writeBytes(backlen)));
                    growth += backlen.length - storedBytes;
                }
            }
        }
        if (window.position() != content.length() - 1 || window.readUnsignedByte() != END) {
            throw malformed(content);
        }
        if (!changes.isEmpty()) {
            long newLength = content.length() + growth;
            // A listpack begins with its own length.
            changes.add(0, new Edit(0, Integer.BYTES, out -> out.writeIntLE((int) newLength)));
            edits.add(new Edit(listpack.from(), listpack.to(), out -> {
                out.writeLength(newLength);
                Edit.apply(changes, content.open(), content.length(), out);
            }));
        }
    }

    /** Reads an entry's header, and returns its length without the backlen; -1 if it is invalid. {@link PackedCursor} has the layout. */
    private static long readEntryBytes(RdbWindow window) throws IOException, InterruptedException {
        int first = window.readUnsignedByte();
        return switch (first >>> 4) {
            case 0x8, 0x9, 0xa, 0xb -> 1 + (first & 0x3f);
            case 0xc, 0xd -> 2;
            case 0xe -> 2 + (first & 0x0f) * 256L + window.readUnsignedByte();
            case 0xf ->
                switch (first) {
                    case 0xf0 -> 5 + Integer.toUnsignedLong(window.readIntLE());
                    case 0xf1, 0xf2, 0xf3 -> 2 + (first & 0x0f);
                    case 0xf4 -> 9;
                    default -> -1;
                };
            default -> 1;
        };
    }

    private static RdbDamageException malformed(DecodedString content) {
        return new RdbDamageException("a listpack of " + Plural.of(content.length(), "byte") + " is malformed");
    }
}
