package dev.lockstep.sync.internal.rdb;

import dev.lockstep.sync.internal.failure.OperatorNeededException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** The lists of field names that hashes of Redis 8.10 share. They stand before the first key of a snapshot. Not thread-safe. */
final class Templates {
    /* Only the place of each is kept, since their names may be more than fits into memory. */

    private static final int MOST = 1 << 20;

    private record Place(long from, long to, long names) {}

    private final SnapshotBytes snapshot;
    private final Map<Long, Place> places = new HashMap<>();
    private long latestId = -1;
    private List<Piece> latest = List.of();

    Templates(SnapshotBytes snapshot) {
        this.snapshot = snapshot;
    }

    /** Skips the template that begins at the cursor of a window over the snapshot, and remembers where it is. */
    void skip(RdbWindow window) throws IOException, InterruptedException {
        long id = window.count();
        long names = window.count();
        long from = window.position();
        for (long left = names; left > 0; left--) {
            window.skipString();
        }
        if (places.size() == MOST) {
            throw new OperatorNeededException("The snapshot has more than the " + MOST
                    + " templates of hashes that sync keeps track of. Set hash-min-template-entries to 0 at the source,"
                    + " and write the hashes anew");
        }
        places.put(id, new Place(from, window.position(), names));
    }

    long size(long id) {
        return place(id).names();
    }

    List<Piece> names(long id) throws IOException, InterruptedException {
        Place place = place(id);
        if (id != latestId) {
            SnapshotBytes bytes = snapshot.part(place.from(), place.to());
            RdbWindow window = RdbWindow.over(bytes, place.to() - place.from());
            List<Piece> names = new ArrayList<>();
            for (long left = place.names(); left > 0; left--) {
                names.add(Piece.read(window, bytes));
            }
            latest = names;
            latestId = id;
        }
        return latest;
    }

    private Place place(long id) {
        Place place = places.get(id);
        if (place == null) {
            throw new RdbDamageException("a hash refers to the template " + id + ", which did not come before it");
        }
        return place;
    }
}
