package dev.lockstep.sync.internal.preflight;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.Preflight.Finding;
import dev.lockstep.sync.Preflight.Weight;
import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ScanPage;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.server.ServerFacts;
import dev.lockstep.sync.internal.source.WholeValues;
import dev.lockstep.sync.internal.failure.ErrorReplyException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.util.ArrayList;
import java.util.List;

/** Looks among a bounded number of keys for those that are too large for a copy key by key. Confined to one thread. */
final class LargeKeys {

    /** For all nodes together. A page costs two round trips. */
    private static final int MOST_PAGES = 200;

    private static final int MOST_NAMED = 10;

    private final Selection selection;
    private final long heapBytes;
    private final List<Finding> findings = new ArrayList<>();
    private long scanned;
    private boolean sampled;

    private LargeKeys(Selection selection, long heapBytes) {
        this.selection = selection;
        this.heapBytes = heapBytes;
    }

    /** @param selection by the source's names */
    static List<Finding> find(ServerAccess source, List<ServerFacts> primaries, Selection selection, long heapBytes)
            throws RetryLaterException, InterruptedException {
        long most = WholeValues.mostBytes(heapBytes);
        // No key is larger than its server. A server that hides its memory reports 0.
        List<ServerFacts> suspects = primaries.stream()
                .filter(server -> server.number("used_memory") == 0 || server.number("used_memory") > most)
                .toList();
        LargeKeys search = new LargeKeys(selection, heapBytes);
        String question = "a key larger than " + (most >> 20) + " MiB, at which a copy key by key ends";
        for (ServerFacts server : suspects) {
            try (ServerConnection probe = source.probe(server.address())) {
                search.scan(probe, server, Math.max(1, MOST_PAGES / suspects.size()));
            } catch (ErrorReplyException e) {
                search.findings.add(
                        Finding.unchecked("sync could not look for " + question + ": " + e.getMessage(), ""));
                return search.findings;
            }
        }
        if (search.sampled) {
            search.findings.add(Finding.unchecked(
                    "sync looked at only " + PreflightChecks.number(search.scanned) + " keys for " + question,
                    "redis-cli --memkeys looks at all of them"));
        }
        return search.findings;
    }

    private void scan(ServerConnection node, ServerFacts server, int mostPages)
            throws RetryLaterException, InterruptedException {
        int pages = 0;
        for (int database : server.keys().keySet()) {
            if (!selection.hasDatabase(database)) {
                continue;
            }
            String cursor = ScanPage.START;
            do {
                if (pages++ == mostPages) {
                    sampled = true;
                    return;
                }
                ScanPage page = node.scan(database, cursor);
                cursor = page.cursor();
                scanned += page.keys().size();
                measure(node, database, page.keys());
            } while (!cursor.equals(ScanPage.START));
        }
    }

    private void measure(ServerConnection node, int database, List<byte[]> page)
            throws RetryLaterException, InterruptedException {
        List<byte[]> names =
                page.stream().filter(name -> selection.takes(database, name)).toList();
        List<Reply> sizes = ValueSurvey.askForEach(
                node, database, names, name -> CommandWords.of(ascii("MEMORY"), ascii("USAGE"), name));
        for (int i = 0; i < names.size() && findings.size() < MOST_NAMED; i++) {
            long size = sizes.get(i).number(0);
            if (size > WholeValues.mostBytes(heapBytes)) {
                DatabaseKey key = DatabaseKey.of(database, names.get(i));
                findings.add(new Finding(Weight.FAILS, WholeValues.tooLarge(key, size, heapBytes), ""));
            }
        }
    }
}
