package dev.lockstep.sync.internal.copy.keywise;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.copy.keywise.SourcePrimaries.Primary;
import dev.lockstep.sync.internal.copy.keywise.SourcePrimaries.Request;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.Scan;
import dev.lockstep.sync.internal.transfer.server.ScanPage;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Map;

/** Scans the keys of some primaries of the source, page by page. Confined to one thread. */
final class SourceScan {

    private record PrimaryScan(Primary primary, Scan scan) {}

    private final SourcePrimaries source;
    private final KeySelection selection;
    private final ArrayDeque<PrimaryScan> remaining = new ArrayDeque<>();

    /** @param databases of each primary that is to be scanned */
    SourceScan(SourcePrimaries source, Map<Primary, List<Integer>> databases, KeySelection selection) {
        this.source = source;
        this.selection = selection;
        databases.forEach((primary, numbers) -> numbers.stream()
                .filter(selection::hasDatabase)
                .forEach(database -> remaining.add(new PrimaryScan(
                        primary, new Scan(database, selection.filter().scanPattern())))));
    }

    boolean isDone() {
        return remaining.isEmpty();
    }

    /** Scans about {@code count} more keys, and returns the selected ones. A copy's metadata keys are never included. */
    List<DatabaseKey> nextPage(int count) throws RetryLaterException, InterruptedException {
        Primary primary = remaining.element().primary();
        Scan scan = remaining.element().scan();
        RespCommand command = scan.command(count);
        Reply reply = source.execute(List.of(new Request(primary, scan.database(), List.of(command))))
                .getFirst()
                .getFirst();
        List<byte[]> keys =
                scan.advance(ScanPage.of(primary.connection().requireSuccess(reply, command), primary.address()));
        if (scan.isDone()) {
            remaining.remove();
        }
        return keys.stream()
                .map(key -> DatabaseKey.of(scan.database(), key))
                .filter(selection::selectsUserKey)
                .toList();
    }
}
