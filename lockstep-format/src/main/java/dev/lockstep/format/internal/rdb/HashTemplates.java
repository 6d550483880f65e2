package dev.lockstep.format.internal.rdb;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** The lists of field names that hashes of Redis 8.10 share. They stand before the first key of a snapshot. Not thread-safe. */
final class HashTemplates {
    /* Only the location of each is kept, since their names may not fit into memory. */

    private static final int MAX_TEMPLATES = 1 << 20;

    private record Location(long from, long to, long nameCount) {}

    private final SnapshotBytes snapshot;
    private final Map<Long, Location> locationById = new HashMap<>();
    private long cachedId = -1;
    private List<LazyString> cachedNames = List.of();

    HashTemplates(SnapshotBytes snapshot) {
        this.snapshot = snapshot;
    }

    /** Skips the template that begins at the cursor of a window over the snapshot, and remembers where it is. */
    void skip(RdbWindow window) throws IOException, InterruptedException {
        long id = window.readCount();
        long nameCount = window.readCount();
        long from = window.position();
        for (long left = nameCount; left > 0; left--) {
            window.skipString();
        }
        if (locationById.size() == MAX_TEMPLATES) {
            throw new OperatorNeededException("The snapshot has more than " + MAX_TEMPLATES
                    + " hash templates, the maximum that Lockstep supports. Set hash-min-template-entries to 0"
                    + " on the source, and rewrite the hashes");
        }
        locationById.put(id, new Location(from, window.position(), nameCount));
    }

    long size(long id) {
        return location(id).nameCount();
    }

    List<LazyString> names(long id) throws IOException, InterruptedException {
        Location location = location(id);
        if (id != cachedId) {
            SnapshotBytes bytes = snapshot.slice(location.from(), location.to());
            RdbWindow window = RdbWindow.over(bytes, location.to() - location.from());
            List<LazyString> names = new ArrayList<>();
            for (long left = location.nameCount(); left > 0; left--) {
                names.add(LazyString.read(window, bytes));
            }
            cachedNames = names;
            cachedId = id;
        }
        return cachedNames;
    }

    private Location location(long id) {
        Location location = locationById.get(id);
        if (location == null) {
            throw new RdbDamageException("a hash refers to undefined template " + id);
        }
        return location;
    }
}
