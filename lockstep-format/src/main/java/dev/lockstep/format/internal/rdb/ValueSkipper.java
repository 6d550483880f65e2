package dev.lockstep.format.internal.rdb;

import java.io.IOException;
import java.util.EnumMap;
import java.util.Map;

/** Finds the end of a value in an RDB snapshot, by reading its lengths and skipping its content. Not thread-safe. */
final class ValueSkipper {

    private final RdbWindow window;
    /** Made once, not for every value. */
    private final Map<RdbType, Part> layouts = new EnumMap<>(RdbType.class);

    private final StreamScanner stream;
    private final SnapshotBytes source;
    /** The lists of field names that hashes share (Redis 8.10). A hash that refers to such a template stores only its values. */
    private final HashTemplates templates;

    /** @param source the snapshot that the window reads */
    ValueSkipper(RdbWindow window, SnapshotBytes source, HashTemplates templates) {
        this.source = source;
        this.templates = templates;
        this.window = window;
        this.stream = new StreamScanner(window, /* recordsParts= */ false);
    }

    /** Advances the cursor past one value of this type. */
    void skip(RdbType type) throws IOException, InterruptedException {
        Part layout = layouts.get(type);
        if (layout == null) {
            layout = layout(type);
            layouts.put(type, layout);
        }
        layout.skip();
    }

    private interface Part {
        void skip() throws IOException, InterruptedException;
    }

    /** Returns the skipper for a type's layout. The switch has no default, so that a new type fails to compile. */
    private Part layout(RdbType type) {
        Part string = window::skipString;
        Part listpack = window::skipListpack;
        Part number = window::readLength;
        Part eightBytes = () -> window.skip(8); // a time, or a score
        Part pair = sequence(string, string);
        return switch (type) {
            case STRING, HASH_ZIPMAP, LIST_ZIPLIST, SET_INTSET, ZSET_ZIPLIST, HASH_ZIPLIST, FUNCTION -> string;
            case HASH_LISTPACK, ZSET_LISTPACK, SET_LISTPACK, HASH_TEMPLATE_LISTPACK_REF -> listpack;
            case LIST, SET, LIST_QUICKLIST -> repeated(string);
            case LIST_QUICKLIST_2 -> repeated(this::skipQuicklistNode);
            case HASH -> repeated(pair);
            case ZSET -> repeated(sequence(string, this::skipTextScore));
            case ZSET_2, SET_2 -> repeated(sequence(string, eightBytes));
            case HASH_2 -> repeated(sequence(pair, eightBytes));
            case HASH_METADATA -> sequence(eightBytes, repeated(sequence(number, pair)));
            case HASH_METADATA_RC -> repeated(sequence(number, pair));
            case HASH_LISTPACK_EX_RC -> listpack;
            case SET_METADATA -> sequence(eightBytes, repeated(sequence(number, string)));
            case HASH_LISTPACK_EX, SET_LISTPACK_EX -> sequence(eightBytes, listpack);
            case ARRAY -> this::skipArray;
            case PATH_HASH -> repeated(sequence(string, repeated(pair)));
            case HASH_TEMPLATE_LISTPACK -> sequence(this::skipInlineNames, listpack);
            case HASH_TEMPLATE_ARRAY -> () -> skipStrings(skipInlineNames());
            case HASH_TEMPLATE_ARRAY_REF -> () -> skipStrings(templates.size(window.readCount()));
            case BITMAP -> sequence(window::readCount, string);
            case MODULE_2 -> sequence(number, () -> ModuleData.skipFields(window));
            case STREAM, STREAM_2, STREAM_3, STREAM_4, STREAM_5 -> () -> stream.skip(type);
        };
    }

    private static Part sequence(Part first, Part second) {
        return () -> {
            first.skip();
            second.skip();
        };
    }

    /** A count followed by that many parts. Each part has at least one byte, so a corrupt count fails at the end of the snapshot. */
    private Part repeated(Part part) {
        return () -> {
            for (long left = window.readCount(); left > 0; left--) {
                part.skip();
            }
        };
    }

    private void skipQuicklistNode() throws IOException, InterruptedException {
        if (window.readLength() == ElementReader.PLAIN_NODE) {
            window.skipString();
        } else {
            window.skipListpack();
        }
    }

    private void skipTextScore() throws IOException, InterruptedException {
        int digits = window.readUnsignedByte();
        window.skip(digits >= ElementReader.SCORE_NAN ? 0 : digits); // NaN and the infinities have no digits
    }

    private void skipStrings(long count) throws IOException, InterruptedException {
        for (long left = count; left > 0; left--) {
            window.skipString();
        }
    }

    private void skipArray() throws IOException, InterruptedException {
        long elements = window.readCount();
        if (window.readLength() == 1) { // whether the position of the next ARINSERT follows
            window.readLength();
        }
        for (; elements > 0; elements--) {
            window.readLength(); // the element's index
            long tag = window.readLength();
            if (tag == 1 || tag == 2) { // an integer or a float
                window.skip(8);
            } else if (tag == 0 || tag == 3) { // a string
                window.skipString();
            } else {
                throw new RdbDamageException("unknown array element type " + tag + " before byte " + window.position());
            }
        }
    }

    /** Skips the field names of a template hash that stores them inline. Returns their number. */
    private long skipInlineNames() throws IOException, InterruptedException {
        long form = window.readLength();
        if (form == ElementReader.NAMES_IN_LISTPACK) {
            long from = window.position();
            window.skipListpack();
            PackedCursor names = PackedCursor.listpack(new LazyString.Encoded(source, from, window.position()).bytes());
            long count = 0;
            for (; names.hasNext(); names.next()) {
                count++;
            }
            return count;
        } else if (form != ElementReader.NAMES_AS_STRINGS) {
            throw new RdbDamageException(
                    "unknown hash template encoding " + form + " before byte " + window.position());
        }
        long count = window.readCount();
        skipStrings(count);
        return count;
    }
}
