package dev.lockstep.sync.internal.keywise;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.keywise.SourcePrimaries.Pending;
import dev.lockstep.sync.internal.keywise.SourcePrimaries.Primary;
import dev.lockstep.sync.internal.keywise.SourcePrimaries.Question;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ScanPage;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Scans the keys of some primaries of the source, page by page. Confined to one thread. */
final class SourceScan {

    private record Place(Primary primary, int database) {}

    private final SourcePrimaries source;
    private final Selection selection;
    private final ArrayDeque<Place> left = new ArrayDeque<>();
    private String cursor = ScanPage.START;
    private @Nullable Pending<ScanPage> ahead;

    /** @param databases of each primary that is to be scanned */
    SourceScan(SourcePrimaries source, Map<Primary, List<Integer>> databases, Selection selection) {
        this.source = source;
        this.selection = selection;
        databases.forEach((primary, numbers) -> numbers.stream()
                .filter(selection::hasDatabase)
                .forEach(database -> left.add(new Place(primary, database))));
    }

    boolean isDone() {
        return left.isEmpty();
    }

    /** Scans about so many further keys, and returns the selected ones. The own keys of a copy are never among them. */
    List<DatabaseKey> page(int count) throws RetryLaterException, InterruptedException {
        Place place = left.element();
        ScanPage page = (ahead == null ? send(count) : ahead).await();
        ahead = null;
        cursor = page.cursor();
        if (page.isLast()) {
            left.remove();
        }
        return page.keys().stream()
                .map(key -> DatabaseKey.of(place.database(), key))
                .filter(selection::copies)
                .toList();
    }

    /** Has the source scan the next page while the caller works on the last one. */
    void prefetch(int count) {
        if (!isDone()) {
            ahead = send(count);
        }
    }

    private Pending<ScanPage> send(int count) {
        Place place = left.element();
        ServerConnection node = place.primary().connection();
        CommandWords scan = ScanPage.command(cursor, count, selection.keys().match());
        Pending<List<List<Reply>>> replies =
                source.send(List.of(new Question(place.primary(), place.database(), List.of(scan))));
        return () -> ScanPage.of(node.accepted(replies.await().get(0).get(0), scan), node.node());
    }
}
