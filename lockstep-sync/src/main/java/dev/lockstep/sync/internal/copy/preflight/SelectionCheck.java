package dev.lockstep.sync.internal.copy.preflight;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.failure.ErrorReplyException;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.KeyFilter;
import dev.lockstep.sync.Existing;
import dev.lockstep.sync.Preflight.Finding;
import dev.lockstep.sync.Preflight.Weight;
import dev.lockstep.sync.internal.transfer.server.Scan;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.state.CopyOptions;
import dev.lockstep.sync.internal.transfer.state.CopyRecord;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.Keyspace;
import dev.lockstep.topology.internal.OutOfMemory;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Checks a copy's selection of databases and key patterns: it must match a key, and cannot grow when the copy resumes, since the target has
 * only the keys selected so far.
 */
public final class SelectionCheck {

    private static final int SCAN_COUNT = 1_000;

    private SelectionCheck() {}

    /** Scans the source up to the first selected key, and reports a failure if there is none. A source without any key passes. */
    static List<Finding> checkAnyKeyMatches(ServerAccess source, CopyOptions options)
            throws RetryLaterException, InterruptedException {
        KeySelection selection = options.selection;
        if (!options.failsOnEmpty || !selection.isPartial()) {
            return List.of();
        }
        boolean hasKeys = false;
        for (NodeAddress node : source.primaries()) {
            try (ServerConnection probe = source.probe(node)) {
                for (Keyspace keyspace : probe.keyspace()) {
                    hasKeys = true;
                    if (selection.hasSourceDatabase(keyspace.database())
                            && hasMatch(probe, keyspace.database(), selection.filter())) {
                        return List.of();
                    }
                }
            } catch (ErrorReplyException e) {
                return unchecked(options, e.error(), "Grant the source's user +scan");
            } catch (OperatorNeededException e) {
                if (OutOfMemory.find(e) == null) {
                    throw e;
                }
                // A key's name is too large to scan. The patterns may be there to exclude it, so do not just fail.
                return unchecked(options, "some names do not fit into the Java heap", "Increase the heap with -Xmx");
            }
        }
        return hasKeys
                ? List.of(new Finding(
                        Weight.FAILS,
                        "None of the source's keys matches the selection '" + selection + "'",
                        "Check --include, --exclude and --databases. If such keys will only be written later, start"
                                + " sync with --no-fail-on-empty"))
                : List.of();
    }

    private static List<Finding> unchecked(CopyOptions options, String reason, String remedy) {
        // If no key matches, a wipe would empty the target and copy nothing. So a wipe needs a successful check.
        return List.of(new Finding(
                options.existing == Existing.WIPE ? Weight.FAILS : Weight.WARNING,
                "Cannot check that the patterns match a key of the source: " + reason,
                remedy + ", or add --no-fail-on-empty"));
    }

    private static boolean hasMatch(ServerConnection node, int database, KeyFilter filter)
            throws RetryLaterException, InterruptedException {
        if (filter.isAll()) {
            return true;
        }
        for (Scan scan = new Scan(database, filter.scanPattern()); !scan.isDone(); ) {
            if (scan.next(node, SCAN_COUNT).stream().anyMatch(filter::selectsUserKey)) {
                return true;
            }
        }
        return false;
    }

    /** Why a copy with the recorded selection (null for all keys) cannot resume with this one; null if it can. It may exclude more. */
    public static @Nullable Finding findConflict(@Nullable String recorded, KeySelection requested) {
        try {
            if (requested.onlyExcludesMoreThan(CopyRecord.parseSelection(recorded))) {
                return null;
            }
        } catch (IllegalArgumentException | IndexOutOfBoundsException unreadable) {
            // The finding shows the recorded text.
        }
        return new Finding(
                Weight.FAILS,
                "Cannot resume with a different key selection. The target was copied with the selection '"
                        + (recorded == null ? KeySelection.ALL : recorded)
                        + "', but '" + requested
                        + "' was requested. When resuming, the only change allowed is adding --exclude patterns",
                "Restart with the same databases and patterns. To start a new full copy instead, "
                        + requested.metadataKeys().startOverAdvice());
    }
}
