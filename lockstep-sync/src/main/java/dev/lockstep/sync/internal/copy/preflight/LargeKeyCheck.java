package dev.lockstep.sync.internal.copy.preflight;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.ErrorReplyException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.sync.Preflight.Finding;
import dev.lockstep.sync.Preflight.Weight;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.Scan;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.server.ServerFacts;
import dev.lockstep.sync.internal.transfer.source.ValueSizeLimit;
import dev.lockstep.topology.internal.Plural;
import java.util.ArrayList;
import java.util.List;

/**
 * Scans a bounded number of source keys for values that are too large for a key-by-key copy, which holds each value in the heap. Confined
 * to one thread.
 */
final class LargeKeyCheck {

    /** The limit on SCAN pages over all nodes. A page costs two round trips. */
    private static final int MAX_PAGES = 200;

    private static final int MAX_REPORTED_KEYS = 10;

    private final KeySelection selection;
    private final long heapBytes;
    private final List<Finding> findings = new ArrayList<>();
    private long scannedKeys;
    private boolean isIncomplete;

    private LargeKeyCheck(KeySelection selection, long heapBytes) {
        this.selection = selection;
        this.heapBytes = heapBytes;
    }

    /** @param selection the selected keys, under their source names */
    static List<Finding> find(ServerAccess source, List<ServerFacts> primaries, KeySelection selection, long heapBytes)
            throws RetryLaterException, InterruptedException {
        long maxBytes = ValueSizeLimit.maxBytes(heapBytes);
        // No key is larger than its server. A server that hides its memory reports 0.
        List<ServerFacts> candidates = primaries.stream()
                .filter(server -> server.number("used_memory") == 0 || server.number("used_memory") > maxBytes)
                .toList();
        LargeKeyCheck search = new LargeKeyCheck(selection, heapBytes);
        String subject = "keys that are too large for a key-by-key copy (over " + (maxBytes >> 20) + " MiB)";
        for (ServerFacts server : candidates) {
            try (ServerConnection probe = source.probe(server.address())) {
                search.scan(probe, server, Math.max(1, MAX_PAGES / candidates.size()));
            } catch (ErrorReplyException e) {
                search.findings.add(Finding.unchecked("Cannot check for " + subject + ": " + e.getMessage(), ""));
                return search.findings;
            }
        }
        if (search.isIncomplete) {
            search.findings.add(Finding.unchecked(
                    "Checked only a sample (" + Plural.of(search.scannedKeys, "key") + ") for " + subject,
                    "Run redis-cli --memkeys to check all keys"));
        }
        return search.findings;
    }

    private void scan(ServerConnection node, ServerFacts server, int maxPages)
            throws RetryLaterException, InterruptedException {
        int pages = 0;
        for (int database : server.keysByDatabase().keySet()) {
            if (!selection.hasDatabase(database)) {
                continue;
            }
            Scan scan = new Scan(database);
            do {
                if (pages++ == maxPages) {
                    isIncomplete = true;
                    return;
                }
                List<byte[]> page = scan.next(node);
                scannedKeys += page.size();
                measure(node, database, page);
            } while (!scan.isDone());
        }
    }

    private void measure(ServerConnection node, int database, List<byte[]> page)
            throws RetryLaterException, InterruptedException {
        List<byte[]> names =
                page.stream().filter(name -> selection.selects(database, name)).toList();
        List<Reply> sizes = ValueCompatibilityCheck.callForEach(node, database, names, RespCommand::memoryUsage);
        for (int i = 0; i < names.size() && findings.size() < MAX_REPORTED_KEYS; i++) {
            long size = sizes.get(i).number(0);
            if (size > ValueSizeLimit.maxBytes(heapBytes)) {
                DatabaseKey key = DatabaseKey.of(database, names.get(i));
                findings.add(new Finding(Weight.FAILS, ValueSizeLimit.tooLargeMessage(key, size, heapBytes), ""));
            }
        }
    }
}
