package dev.lockstep.sync.internal.apply;

import dev.lockstep.sync.internal.key.KeyText;
import dev.lockstep.sync.internal.key.OwnKeys;
import dev.lockstep.sync.internal.rdb.RdbSplitter;
import dev.lockstep.sync.internal.rdb.RdbString;
import dev.lockstep.sync.internal.rdb.SnapshotBytes;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.function.BiConsumer;

/** Reads the keys of a snapshot from its beginning, without copying them. */
public final class SnapshotKeys {

    private final SnapshotBytes snapshot;

    public SnapshotKeys(SnapshotBytes snapshot) {
        this.snapshot = snapshot;
    }

    /** Whether this is an own key of another copy, whose target is this source. */
    static boolean isOwn(int database, RdbString key) {
        return database == 0 && OwnKeys.has(bytes(key));
    }

    private static ByteBuffer bytes(RdbString key) {
        return ByteBuffer.wrap(key.data(), key.from(), key.length());
    }

    private RdbSplitter walk() {
        return new RdbSplitter(snapshot, RdbSplitter.USUAL_WINDOW, false);
    }

    /** Passes each key and its database to the consumer. */
    public void forEach(BiConsumer<Integer, ByteBuffer> present) throws IOException, InterruptedException {
        RdbSplitter keys = walk();
        for (RdbSplitter.Item item = keys.next(); item != RdbSplitter.Item.END; item = keys.next()) {
            if (item == RdbSplitter.Item.KEY) {
                present.accept(keys.db(), bytes(keys.key()));
            }
        }
    }

    /** The number of keys, if all are own keys of another copy; -1 at the first other key. */
    public long ownOnly() throws IOException, InterruptedException {
        RdbSplitter keys = walk();
        long own = 0;
        for (RdbSplitter.Item item = keys.next(); item != RdbSplitter.Item.END; item = keys.next()) {
            if (item == RdbSplitter.Item.KEY) {
                if (!isOwn(keys.db(), keys.key())) {
                    return -1;
                }
                own++;
            }
        }
        return own;
    }

    /** The key whose value begins at a place, as text for the user. */
    public String nameAt(long place) throws IOException, InterruptedException {
        RdbSplitter keys = walk();
        while (keys.next() != RdbSplitter.Item.END) {
            if (keys.value().from() == place) {
                return "key '" + shown(keys.key()) + "' (database " + keys.db() + ")";
            }
        }
        return "what stands at byte " + place;
    }

    static String shown(RdbString key) {
        return KeyText.brief(key.data(), key.from(), key.length());
    }
}
