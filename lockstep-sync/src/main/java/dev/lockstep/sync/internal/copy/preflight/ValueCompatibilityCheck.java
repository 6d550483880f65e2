package dev.lockstep.sync.internal.copy.preflight;

import static dev.lockstep.format.internal.command.Resp.ascii;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.format.internal.rdb.ConvertedValue;
import dev.lockstep.format.internal.rdb.DumpPayload;
import dev.lockstep.format.internal.rdb.FormatGap;
import dev.lockstep.format.internal.rdb.Loss;
import dev.lockstep.format.internal.rdb.RdbFormat;
import dev.lockstep.sync.Preflight.Finding;
import dev.lockstep.sync.Preflight.Weight;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.Scan;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.state.CopyOptions;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.Keyspace;
import dev.lockstep.topology.internal.Plural;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;

/**
 * Looks, in a dry run, for source data that the target cannot hold: function libraries for a target without functions, and values such as a
 * hash with expiring fields. It scans a bounded sample of keys, DUMPs those whose type may be affected, and converts each payload to the
 * target's RDB format as the copy would. Confined to one thread.
 *
 * <p>A {@code Loss} is a feature that the conversion would have to drop from a value. The conversion fails unless the user has allowed that
 * loss with {@code --lose}.
 */
final class ValueCompatibilityCheck {

    /** The limit on SCAN pages over all nodes. A page costs four round trips, unless its values are large. */
    private static final int MAX_PAGES = 100;

    /** DUMP holds up the source's clients for a time that grows with the value. */
    private static final long MAX_VALUE_BYTES = 1 << 20;

    private static final long BATCH_BYTES = 4 << 20;
    private static final long MAX_TOTAL_BYTES = 128 << 20;
    /** The length of the name of every module's type. */
    private static final int MODULE_TYPE_LENGTH = 9;

    private static final int MAX_REPORTED_KEYS = 10;

    private final RdbFormat targetFormat;
    private final Set<Loss> allowedLosses;
    private final KeySelection selection;
    private final int nodeCount;
    private final List<Finding> refusals = new ArrayList<>();
    private final Map<String, DatabaseKey> firstKeyByWarning = new LinkedHashMap<>();

    private final List<String> scanErrors = new ArrayList<>();
    private long refusedCount;
    private long keysWithExpiringFields;
    private long totalKeys;
    private long scannedKeys;
    private long skippedKeys;
    private boolean isIncomplete;
    private int pagesLeft;
    private long bytesLeft;

    private ValueCompatibilityCheck(
            RdbFormat targetFormat, Set<Loss> allowedLosses, KeySelection selection, int nodeCount) {
        this.targetFormat = targetFormat;
        this.allowedLosses = allowedLosses;
        this.selection = selection;
        this.nodeCount = nodeCount;
    }

    /** Returns no findings if the RDB formats are fully compatible, or unknown: {@link PreflightChecks} reports both cases. */
    static List<Finding> run(CopyOptions options, ServerAccess from, ServerAccess to)
            throws RetryLaterException, InterruptedException {
        List<NodeAddress> sources = from.primaries();
        RdbFormat targetFormat;
        try (ServerConnection probe = to.probe(to.primaries().getFirst())) {
            targetFormat = new ServerInspection(probe).format();
        }
        if (targetFormat == null) {
            return List.of();
        }
        ValueCompatibilityCheck check = new ValueCompatibilityCheck(
                targetFormat, options.allowedLosses, options.selection.withoutMapping(), sources.size());
        boolean anyScanned = false;
        int libraries = 0;
        for (NodeAddress node : sources) {
            try (ServerConnection probe = from.probe(node)) {
                ServerInspection inspection = new ServerInspection(probe);
                RdbFormat sourceFormat = inspection.format();
                if (sourceFormat == null) {
                    continue;
                }
                FormatGap formatGap = FormatGap.between(sourceFormat, targetFormat);
                if (formatGap.lacksFunctions()) {
                    libraries = Math.max(libraries, inspection.libraryCount());
                }
                if (formatGap.lacksTypes() || !formatGap.losses().isEmpty()) {
                    check.scanNode(probe, formatGap);
                    anyScanned = true;
                }
            }
        }
        List<Finding> findings = new ArrayList<>(anyScanned ? check.findings() : List.of());
        if (libraries > 0) {
            findings.add(new Finding(
                    Weight.FAILS,
                    "The source has " + PreflightChecks.describeLibraries(libraries)
                            + ", but targets older than Redis 7.0 do not support functions",
                    "Remove them at the source with FUNCTION DELETE, or choose a newer target"));
        }
        return Collections.unmodifiableList(findings);
    }

    /** @param formatGap the types and features that the source's RDB format has and the target's lacks */
    private void scanNode(ServerConnection node, FormatGap formatGap) throws RetryLaterException, InterruptedException {
        pagesLeft = Math.max(1, MAX_PAGES / nodeCount);
        bytesLeft = MAX_TOTAL_BYTES / nodeCount;
        try {
            for (Keyspace keyspace : node.keyspace()) {
                if (selection.hasDatabase(keyspace.database())) {
                    scanDatabase(node, keyspace, formatGap);
                }
            }
        } catch (OperatorNeededException e) {
            scanErrors.add(String.valueOf(e.getMessage()));
        }
    }

    private void scanDatabase(ServerConnection node, Keyspace keyspace, FormatGap formatGap)
            throws RetryLaterException, InterruptedException {
        int database = keyspace.database();
        boolean checksHashes = // the count is -1 if the server does not report it
                keyspace.withExpiringFields() != 0 && formatGap.losses().contains(Loss.FIELD_EXPIRY);
        boolean checksSets = formatGap.losses().contains(Loss.MEMBER_EXPIRY);
        boolean checksStreams = formatGap.losses().contains(Loss.DUPLICATE_IDS)
                || formatGap.losses().contains(Loss.RELEASED_ENTRIES);
        if (!checksHashes && !checksSets && !checksStreams && !formatGap.lacksTypes()) {
            return;
        }
        keysWithExpiringFields += checksHashes ? Math.max(0, keyspace.withExpiringFields()) : 0;
        totalKeys += keyspace.keys();
        Scan scan = new Scan(database);
        do {
            if (pagesLeft-- <= 0) {
                isIncomplete = true;
                return;
            }
            List<byte[]> page = scan.next(node);
            scannedKeys += page.size();
            List<byte[]> names = page.stream()
                    .filter(name -> selection.selects(database, name))
                    .toList();
            List<Reply> types = callForEach(node, database, names, name -> RespCommand.of(ascii("TYPE"), name));
            List<byte[]> candidates = new ArrayList<>();
            for (int i = 0; i < names.size(); i++) {
                String type = String.valueOf(types.get(i).string());
                if (refuseIfTypeUnsupported(DatabaseKey.of(database, names.get(i)), type)) {
                    continue;
                }
                boolean mayLoseParts = switch (type) {
                    case "string", "list", "zset" -> false;
                    case "hash" -> checksHashes;
                    case "set" -> checksSets;
                    case "stream" -> checksStreams;
                    // A module's type is left out: its size may be unknown, and it is never converted.
                    default -> formatGap.lacksTypes() && type.length() != MODULE_TYPE_LENGTH;
                };
                if (mayLoseParts) {
                    candidates.add(names.get(i));
                }
            }
            convertSmallValues(node, database, candidates);
        } while (!scan.isDone());
    }

    private void convertSmallValues(ServerConnection node, int database, List<byte[]> names)
            throws RetryLaterException, InterruptedException {
        List<Reply> sizes = callForEach(node, database, names, RespCommand::memoryUsage);
        List<byte[]> small = new ArrayList<>();
        long batchBytes = 0;
        for (int i = 0; i < names.size(); i++) {
            long size = sizes.get(i).number(0);
            if (size > Math.min(MAX_VALUE_BYTES, bytesLeft)) {
                skippedKeys++;
                continue;
            }
            small.add(names.get(i));
            bytesLeft -= size;
            batchBytes += size;
            if (batchBytes >= BATCH_BYTES) {
                convert(node, database, small);
                small.clear();
                batchBytes = 0;
            }
        }
        convert(node, database, small);
    }

    private void convert(ServerConnection node, int database, List<byte[]> names)
            throws RetryLaterException, InterruptedException {
        List<Reply> payloads = callForEach(node, database, names, RespCommand::dump);
        for (int i = 0; i < names.size(); i++) {
            byte[] payload = payloads.get(i).bytes();
            DatabaseKey key = DatabaseKey.of(database, names.get(i));
            try {
                if (payload != null) {
                    DumpPayload.convert(payload, targetFormat, allowedLosses)
                            .warnings()
                            .forEach(warning -> firstKeyByWarning.putIfAbsent(warning, key));
                }
            } catch (OperatorNeededException e) {
                refuse(key, e);
            }
        }
    }

    /** Returns whether the key was refused. That needs no DUMP, so the value may have any size. */
    private boolean refuseIfTypeUnsupported(DatabaseKey key, String type) {
        try {
            ConvertedValue.requireType(type, targetFormat);
            return false;
        } catch (OperatorNeededException e) {
            refuse(key, e);
            return true;
        }
    }

    private void refuse(DatabaseKey key, OperatorNeededException e) {
        if (refusedCount++ < MAX_REPORTED_KEYS) {
            String reason = String.valueOf(e.getMessage()).replaceFirst("\\.$", "");
            refusals.add(new Finding(Weight.FAILS, "The " + key + " cannot be copied: " + reason, ""));
        }
    }

    /** One command for each key, in a pipeline. */
    static List<Reply> callForEach(
            ServerConnection node, int database, List<byte[]> names, Function<byte[], RespCommand> command)
            throws RetryLaterException, InterruptedException {
        return names.isEmpty()
                ? List.of()
                : node.callInDatabase(database, names.stream().map(command).toList(), Reply.Failure::isSlotMove);
    }

    private List<Finding> findings() {
        List<Finding> findings = new ArrayList<>(refusals);
        if (refusedCount > MAX_REPORTED_KEYS) {
            findings.add(new Finding(
                    Weight.FAILS, Plural.of(refusedCount - MAX_REPORTED_KEYS, "more key") + " cannot be copied", ""));
        }
        firstKeyByWarning.forEach((warning, key) ->
                findings.add(new Finding(Weight.WARNING, warning + ". This affects, for example, the " + key, "")));
        if (!scanErrors.isEmpty()) {
            findings.add(Finding.unchecked(
                    "Cannot check for values that the target does not support: " + scanErrors.getFirst(),
                    "This check requires +scan +type +memory|usage +dump on the source. Sync still"
                            + " checks every value while copying"));
        }
        if (isIncomplete || skippedKeys > 0) {
            findings.add(Finding.unchecked(
                    "Only a sample of the values was checked for compatibility with the target: scanned " + scannedKeys
                            + " of " + totalKeys + " keys, and skipped " + skippedKeys + " of these as too large",
                    "Sync checks every value in the snapshot before it writes to the target"));
        }
        if ((isIncomplete || skippedKeys > 0 || !scanErrors.isEmpty())
                && keysWithExpiringFields > 0
                && !allowedLosses.contains(Loss.FIELD_EXPIRY)) {
            // The sample may have missed such hashes, but INFO counts them. That count may be too high: it includes
            // excluded keys, and on some servers sets with expiring members.
            boolean isCertain = selection.filter().isAll() && !allowedLosses.contains(Loss.MEMBER_EXPIRY);
            findings.add(new Finding(
                    isCertain ? Weight.FAILS : Weight.WARNING,
                    "The source reports " + Plural.of(keysWithExpiringFields, "hash key")
                            + " with field TTLs, which the target does not support",
                    "Accept the loss with --lose field-expiry, or leave the keys out with --exclude"));
        }
        if (findings.isEmpty()) {
            findings.add(new Finding(Weight.OK, "The target supports all values currently in the source", ""));
        }
        return findings;
    }
}
