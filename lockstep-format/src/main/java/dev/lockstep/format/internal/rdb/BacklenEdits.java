package dev.lockstep.format.internal.rdb;

import dev.lockstep.topology.internal.Plural;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/**
 * Finds the edits that make a value's listpacks readable for a target. Not thread-safe.
 *
 * <p>A listpack has a 6-byte header, its entries and an end byte. Each entry ends with a <em>backlen</em>, which repeats its length. For
 * three entry lengths the backlen is <em>ambiguous</em>: releases disagree on its {@link BacklenForm}. Such backlens are rewritten, and
 * their listpack is then written without compression. No listpack is held in memory, since one entry may have hundreds of megabytes.
 */
final class BacklenEdits {

    /** No shorter value has an ambiguous backlen, however well it is compressed. */
    private static final long MIN_VALUE_BYTES = BacklenForm.MIN_AMBIGUOUS_BYTES / Lzf.MAX_COMPRESSION_RATIO;

    private static final int HEADER_BYTES = 6;
    private static final int END = 255;

    private final BacklenForm form;
    private final List<Edit> edits = new ArrayList<>();
    private boolean hasAmbiguousEntry;

    /** Starts without edits, as for a value that is known to need none. */
    BacklenEdits(BacklenForm form) {
        this.form = form;
    }

    /** @throws RdbDamageException if the value, or one of its long listpacks, is malformed */
    static BacklenEdits of(StoredValue value, BacklenForm form) throws IOException, InterruptedException {
        BacklenEdits found = new BacklenEdits(form);
        if (value.type().hasListpacks() && value.length() >= MIN_VALUE_BYTES) {
            RdbWindow window = value.open();
            // Skipping the value reports each listpack that is long enough to have an ambiguous backlen.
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

    /** Whether no form suits the target, because its primaries disagree. */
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
            int first = window.readUnsignedByte();
            long lengthField = 0;
            for (int i = 0; i < ListpackEntry.lengthFieldBytes(first); i++) {
                lengthField |= (long) window.readUnsignedByte() << (8 * i);
            }
            long contentBytes = ListpackEntry.contentBytes(first, lengthField);
            long backlenStart = window.position() + contentBytes;
            if (contentBytes < 0 || backlenStart >= content.length() - 1) {
                throw malformed(content);
            }
            window.skip(contentBytes);
            long entryBytes = backlenStart - start;
            int storedBytes = BacklenForm.storedBytes(entryBytes, window.readUnsignedByte());
            window.skip(storedBytes - 1);
            if (BacklenForm.isAmbiguous(entryBytes)) {
                hasAmbiguousEntry = true;
                byte[] backlen = form.encode(entryBytes);
                if (backlen.length != storedBytes) {
                    changes.add(new Edit(backlenStart, backlenStart + storedBytes, out -> out.writeBytes(backlen)));
                    growth += backlen.length - storedBytes;
                }
            }
        }
        if (window.position() != content.length() - 1 || window.readUnsignedByte() != END) {
            throw malformed(content);
        }
        if (!changes.isEmpty()) {
            long newLength = content.length() + growth;
            changes.addFirst(new Edit(0, Integer.BYTES, out -> out.writeIntLE((int) newLength))); // in the header
            edits.add(new Edit(listpack.from(), listpack.to(), out -> {
                out.writeLength(newLength);
                Edit.apply(changes, content.open(), content.length(), out);
            }));
        }
    }

    private static RdbDamageException malformed(DecodedString content) {
        return new RdbDamageException("a listpack of " + Plural.of(content.length(), "byte") + " is malformed");
    }
}
