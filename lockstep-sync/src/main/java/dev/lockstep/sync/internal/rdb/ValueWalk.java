package dev.lockstep.sync.internal.rdb;

import java.io.IOException;

/** Finds the end of a value in a snapshot: walks over its lengths, and does not look at its bytes. Not thread-safe. */
final class ValueWalk {

    private final RdbWindow window;
    // made once, not for every value
    private final Part string = this::string;
    private final Part pair = this::pair;
    private final Part quicklistNode = this::quicklistNode;
    private final Part memberWithText = this::memberWithText;
    private final Part memberWithNumber = this::memberWithNumber;
    private final Part pairWithTime = this::pairWithTime;
    private final Part pairWithTtl = this::pairWithTtl;
    private final StreamWalk stream;

    ValueWalk(RdbWindow window) {
        this.window = window;
        this.stream = new StreamWalk(window);
    }

    /** Goes from the first byte of a value of this type to the one after its last. */
    void over(RdbType type) throws IOException, InterruptedException {
        switch (type) {
            case STRING, HASH_ZIPMAP, LIST_ZIPLIST, SET_INTSET, ZSET_ZIPLIST, HASH_ZIPLIST -> window.skipString();
            case HASH_LISTPACK, ZSET_LISTPACK, SET_LISTPACK, FUNCTION -> window.skipString();
            case LIST, SET, LIST_QUICKLIST -> each(string);
            case LIST_QUICKLIST_2 -> each(quicklistNode);
            case HASH -> each(pair);
            case ZSET -> each(memberWithText);
            case ZSET_2 -> each(memberWithNumber);
            case HASH_2 -> each(pairWithTime);
            case HASH_METADATA -> {
                window.skip(8);
                each(pairWithTtl);
            }
            case HASH_LISTPACK_EX -> {
                window.skip(8);
                window.skipString();
            }
            case MODULE_2 -> {
                window.number();
                moduleFields();
            }
            case STREAM, STREAM_2, STREAM_3, STREAM_4, STREAM_5 -> stream.over(type);
        }
    }

    /** What the walk over the last stream has found. */
    StreamWalk stream() {
        return stream;
    }

    private interface Part {
        void over() throws IOException, InterruptedException;
    }

    /** A count, and so many parts. Each has a byte at least, so that a wrong count ends where the snapshot does. */
    private void each(Part part) throws IOException, InterruptedException {
        for (long left = window.count(); left > 0; left--) {
            part.over();
        }
    }

    private void tail(int bytes) throws IOException, InterruptedException {
        window.skipString();
        window.skip(bytes);
    }

    private void string() throws IOException, InterruptedException {
        window.skipString();
    }

    private void memberWithNumber() throws IOException, InterruptedException {
        tail(8);
    }

    private void pair() throws IOException, InterruptedException {
        window.skipString();
        window.skipString();
    }

    private void pairWithTime() throws IOException, InterruptedException {
        window.skipString();
        tail(8);
    }

    private void pairWithTtl() throws IOException, InterruptedException {
        window.number();
        pair();
    }

    private void quicklistNode() throws IOException, InterruptedException {
        window.number();
        window.skipString();
    }

    private void memberWithText() throws IOException, InterruptedException {
        window.skipString();
        int digits = window.octet();
        window.skip(digits >= 253 ? 0 : digits); // 253 to 255 are NaN and the infinities, without digits
    }

    /** Skips a module's data: a sequence of fields, each with its kind. */
    void moduleFields() throws IOException, InterruptedException {
        while (true) {
            long place = window.position();
            long kind = window.number();
            if (kind == 0) {
                return;
            } else if (kind == 1 || kind == 2) {
                window.number();
            } else if (kind == 3) {
                window.skip(4);
            } else if (kind == 4) {
                window.skip(8);
            } else if (kind == 5) {
                window.skipString();
            } else {
                throw new RdbDamageException("at byte " + place + " a module's data cannot have a part of the kind "
                        + Long.toUnsignedString(kind));
            }
        }
    }
}
