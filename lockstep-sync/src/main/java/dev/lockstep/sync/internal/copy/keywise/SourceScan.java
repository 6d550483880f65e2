package dev.lockstep.sync.internal.copy.keywise;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.copy.keywise.SourcePrimaries.Primary;
import dev.lockstep.sync.internal.copy.keywise.SourcePrimaries.Request;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ScanPage;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Map;

/** Scans the keys of some primaries of the source, page by page. Confined to one thread. */
final class SourceScan {

    private record PrimaryDatabase(Primary primary, int database) {}

    private final SourcePrimaries source;
    private final KeySelection selection;
    private final ArrayDeque<PrimaryDatabase> remaining = new ArrayDeque<>();
    private String cursor = ScanPage.START;

    /** @param databases of each primary that is to be scanned */
    SourceScan(SourcePrimaries source, Map<Primary, List<Integer>> databases, KeySelection selection) {
        this.source = source;
        this.selection = selection;
        databases.forEach((primary, numbers) -> numbers.stream()
                .filter(selection::hasDatabase)
                .forEach(database -> remaining.add(new PrimaryDatabase(primary, database))));
    }

    boolean isDone() {
        return remaining.isEmpty();
    }

    /** Scans about {@code count} more keys, and returns the selected ones. A copy's metadata keys are never included. */
    List<DatabaseKey> nextPage(int count) throws RetryLaterException, InterruptedException {
        PrimaryDatabase current = remaining.element();
        ScanPage page = scan(current, count);
        cursor = page.cursor();
        if (page.isLast()) {
            remaining.remove();
        }
        return page.keys().stream()
                .map(key -> DatabaseKey.of(current.database(), key))
                .filter(selection::selectsUserKey)
                .toList();
    }

    private ScanPage scan(PrimaryDatabase current, int count) throws RetryLaterException, InterruptedException {
        ServerConnection node = current.primary().connection();
        RespCommand scan = ScanPage.command(cursor, count, selection.filter().scanPattern());
        List<List<Reply>> replies =
                source.execute(List.of(new Request(current.primary(), current.database(), List.of(scan))));
        return ScanPage.of(node.requireSuccess(replies.get(0).get(0), scan), node.node());
    }
}
