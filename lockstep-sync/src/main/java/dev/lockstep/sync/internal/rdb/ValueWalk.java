package dev.lockstep.sync.internal.rdb;

import java.io.IOException;
import java.util.EnumMap;
import java.util.Map;
import java.util.Objects;

/** Finds the end of a value in a snapshot: walks over its lengths, and does not look at its bytes. Not thread-safe. */
final class ValueWalk {

    private final RdbWindow window;
    /** Made once, not for every value. */
    private final Map<RdbType, Part> layouts = new EnumMap<>(RdbType.class);

    private final StreamWalk stream;
    private final SnapshotBytes source;
    private final Templates templates;

    /** @param source what the window slides over */
    ValueWalk(RdbWindow window, SnapshotBytes source, Templates templates) {
        this.source = source;
        this.templates = templates;
        this.window = window;
        this.stream = new StreamWalk(window, false);
        for (RdbType type : RdbType.values()) {
            layouts.put(type, layout(type));
        }
    }

    /** Goes from the first byte of a value of this type to the one after its last. */
    void skip(RdbType type) throws IOException, InterruptedException {
        Objects.requireNonNull(layouts.get(type)).skip();
    }

    private interface Part {
        void skip() throws IOException, InterruptedException;
    }

    /** A switch expression, so that the compiler names it when a type is missing. */
    private Part layout(RdbType type) {
        Part string = window::skipString;
        Part number = window::number;
        Part eightBytes = () -> window.skip(8); // a time, or a score
        Part pair = both(string, string);
        return switch (type) {
            case STRING, HASH_ZIPMAP, LIST_ZIPLIST, SET_INTSET, ZSET_ZIPLIST, HASH_ZIPLIST -> string;
            case HASH_LISTPACK, ZSET_LISTPACK, SET_LISTPACK, HASH_TEMPLATE_LISTPACK_REF, FUNCTION -> string;
            case LIST, SET, LIST_QUICKLIST -> each(string);
            case LIST_QUICKLIST_2 -> each(both(number, string));
            case HASH -> each(pair);
            case ZSET -> each(both(string, this::scoreAsText));
            case ZSET_2, SET_2 -> each(both(string, eightBytes));
            case HASH_2 -> each(both(pair, eightBytes));
            case HASH_METADATA -> both(eightBytes, each(both(number, pair)));
            case SET_METADATA -> both(eightBytes, each(both(number, string)));
            case HASH_LISTPACK_EX, SET_LISTPACK_EX -> both(eightBytes, string);
            case ARRAY -> this::array;
            case PATH_HASH -> each(both(string, each(pair)));
            case HASH_TEMPLATE_LISTPACK -> both(this::names, string);
            case HASH_TEMPLATE_ARRAY -> () -> strings(names());
            case HASH_TEMPLATE_ARRAY_REF -> () -> strings(templates.size(window.count()));
            case BITMAP -> both(window::count, string);
            case MODULE_2 -> both(number, () -> ModuleData.skipFields(window));
            case STREAM, STREAM_2, STREAM_3, STREAM_4, STREAM_5 -> () -> stream.skip(type);
        };
    }

    private static Part both(Part first, Part second) {
        return () -> {
            first.skip();
            second.skip();
        };
    }

    /** A count, and so many parts. Each has a byte at least, so that a wrong count ends where the snapshot does. */
    private Part each(Part part) {
        return () -> {
            for (long left = window.count(); left > 0; left--) {
                part.skip();
            }
        };
    }

    private void scoreAsText() throws IOException, InterruptedException {
        int digits = window.octet();
        window.skip(digits >= 253 ? 0 : digits); // 253 to 255 are NaN and the infinities, without digits
    }

    private void strings(long many) throws IOException, InterruptedException {
        for (long left = many; left > 0; left--) {
            window.skipString();
        }
    }

    private void array() throws IOException, InterruptedException {
        long elements = window.count();
        if (window.number() == 1) {
            window.number(); // where ARINSERT goes on
        }
        for (; elements > 0; elements--) {
            window.number();
            long tag = window.number();
            if (tag == 1 || tag == 2) { // an integer or a float
                window.skip(8);
            } else if (tag == 0 || tag == 3) {
                window.skipString();
            } else {
                throw new RdbDamageException(
                        "before byte " + window.position() + " an array has an element of the kind " + tag);
            }
        }
    }

    /** Skips the names of a hash that brings its template along, and returns how many they are. */
    private long names() throws IOException, InterruptedException {
        long form = window.number();
        if (form == 0) {
            Packed names = Packed.listpack(Piece.read(window, source).bytes());
            long count = 0;
            for (; names.hasNext(); names.next()) {
                count++;
            }
            return count;
        } else if (form != 1) {
            throw new RdbDamageException("before byte " + window.position() + " a template has the form " + form);
        }
        long count = window.count();
        strings(count);
        return count;
    }
}
