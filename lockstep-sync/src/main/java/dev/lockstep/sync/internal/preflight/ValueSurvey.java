package dev.lockstep.sync.internal.preflight;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.Preflight.Finding;
import dev.lockstep.sync.Preflight.Weight;
import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.sink.CopyOptions;
import dev.lockstep.sync.internal.rdb.Conversion;
import dev.lockstep.sync.internal.rdb.DumpPayload;
import dev.lockstep.sync.internal.rdb.Gap;
import dev.lockstep.sync.internal.rdb.Loss;
import dev.lockstep.sync.internal.rdb.RdbFormat;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ScanPage;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.Keyspace;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;

/** Finds values of the source that the target cannot hold: converts a bounded number of them as the copy would. Confined to one thread. */
final class ValueSurvey {

    /** For all nodes together. A page costs four round trips, unless its values are large. */
    private static final int MOST_PAGES = 100;

    /** DUMP holds up the source's clients for a time that grows with the value. */
    private static final long LARGEST_VALUE = 1 << 20;

    private static final long BATCH_BYTES = 4 << 20;
    private static final long MOST_BYTES = 128 << 20;
    private static final int MODULE_TYPE_LENGTH = 9;
    private static final int MOST_NAMED = 10;

    private final RdbFormat target;
    private final Set<Loss> allowed;
    private final Selection selection;
    private final int nodes;
    private final List<Finding> refusals = new ArrayList<>();
    /** For each warning, the first key that got it. */
    private final Map<String, DatabaseKey> warned = new LinkedHashMap<>();

    private final List<String> unchecked = new ArrayList<>();
    private long refused;
    private long expiring;
    private long keys;
    private long scanned;
    private long skipped;
    private boolean sampled;
    private int pagesLeft;
    private long bytesLeft;

    private ValueSurvey(RdbFormat target, Set<Loss> allowed, Selection selection, int nodes) {
        this.target = target;
        this.allowed = allowed;
        this.selection = selection;
        this.nodes = nodes;
    }

    /** No findings if the formats leave no doubt, or are unknown: {@link PreflightChecks} reports both. */
    static List<Finding> run(CopyOptions options, ServerAccess from, ServerAccess to)
            throws RetryLaterException, InterruptedException {
        List<NodeAddress> sources = from.primaries();
        RdbFormat target;
        try (ServerConnection probe = to.probe(to.primaries().get(0))) {
            target = new ServerInspection(probe).format();
        }
        if (target == null) {
            return List.of();
        }
        ValueSurvey survey = new ValueSurvey(target, options.losses, options.selection.atSource(), sources.size());
        boolean surveyed = false;
        int libraries = 0;
        for (NodeAddress node : sources) {
            try (ServerConnection probe = from.probe(node)) {
                RdbFormat source = new ServerInspection(probe).format();
                Gap gap = source == null ? null : Gap.between(source, target);
                if (gap != null && gap.libraries()) {
                    libraries = Math.max(libraries, new ServerInspection(probe).libraries());
                }
                if (gap != null && (gap.types() || !gap.losses().isEmpty())) {
                    survey.surveyNode(probe, gap);
                    surveyed = true;
                }
            }
        }
        List<Finding> findings = new ArrayList<>(surveyed ? survey.findings() : List.of());
        if (libraries > 0) {
            findings.add(new Finding(
                    Weight.FAILS,
                    "The source has function libraries (" + libraries
                            + "), and a target before Redis 7.0 has no functions",
                    "Remove them at the source with FUNCTION DELETE, or choose a newer target"));
        }
        return findings;
    }

    private void surveyNode(ServerConnection node, Gap gap) throws RetryLaterException, InterruptedException {
        pagesLeft = Math.max(1, MOST_PAGES / nodes);
        bytesLeft = MOST_BYTES / nodes;
        try {
            for (Keyspace keyspace : node.keyspace()) {
                if (selection.hasDatabase(keyspace.database())) {
                    surveyDatabase(node, keyspace, gap);
                }
            }
        } catch (OperatorNeededException e) {
            unchecked.add(String.valueOf(e.getMessage()));
        }
    }

    private void surveyDatabase(ServerConnection node, Keyspace keyspace, Gap gap)
            throws RetryLaterException, InterruptedException {
        int database = keyspace.database();
        boolean hashes = keyspace.withExpiringFields() != 0 && gap.losses().contains(Loss.FIELD_EXPIRY);
        boolean sets = gap.losses().contains(Loss.MEMBER_EXPIRY);
        boolean streams =
                gap.losses().contains(Loss.DUPLICATE_IDS) || gap.losses().contains(Loss.RELEASED_ENTRIES);
        if (!hashes && !sets && !streams && !gap.types()) {
            return;
        }
        expiring += hashes ? Math.max(0, keyspace.withExpiringFields()) : 0;
        keys += keyspace.keys();
        Map<String, Boolean> mayLoseParts =
                Map.of("string", false, "list", false, "zset", false, "hash", hashes, "set", sets, "stream", streams);
        String cursor = ScanPage.START;
        do {
            if (pagesLeft-- <= 0) {
                sampled = true;
                return;
            }
            ScanPage page = node.scan(database, cursor);
            cursor = page.cursor();
            scanned += page.keys().size();
            List<byte[]> names = page.keys().stream()
                    .filter(name -> selection.takes(database, name))
                    .toList();
            List<Reply> types = askForEach(node, database, names, name -> CommandWords.of(ascii("TYPE"), name));
            List<byte[]> suspects = new ArrayList<>();
            for (int i = 0; i < names.size(); i++) {
                String type = String.valueOf(types.get(i).string());
                if (!passesByType(DatabaseKey.of(database, names.get(i)), type)) {
                    continue;
                }
                // The name of a module's type has nine characters. Such a value may hide its size, and is never
                // rewritten.
                if (mayLoseParts.getOrDefault(type, gap.types() && type.length() != MODULE_TYPE_LENGTH)) {
                    suspects.add(names.get(i));
                }
            }
            trySmall(node, database, suspects);
        } while (!cursor.equals(ScanPage.START));
    }

    private void trySmall(ServerConnection node, int database, List<byte[]> names)
            throws RetryLaterException, InterruptedException {
        List<Reply> sizes =
                askForEach(node, database, names, name -> CommandWords.of(ascii("MEMORY"), ascii("USAGE"), name));
        List<byte[]> small = new ArrayList<>();
        long batchBytes = 0;
        for (int i = 0; i < names.size(); i++) {
            long size = sizes.get(i).number(0);
            if (size > Math.min(LARGEST_VALUE, bytesLeft)) {
                skipped++;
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
        List<Reply> payloads = askForEach(node, database, names, name -> CommandWords.of(ascii("DUMP"), name));
        for (int i = 0; i < names.size(); i++) {
            byte[] payload = payloads.get(i).bytes();
            DatabaseKey key = DatabaseKey.of(database, names.get(i));
            try {
                if (payload != null) {
                    DumpPayload.conversion(payload, target, allowed)
                            .warnings()
                            .forEach(warning -> warned.putIfAbsent(warning, key));
                }
            } catch (OperatorNeededException e) {
                refuse(key, e);
            }
        }
    }

    /** Checks a key by its type alone. That needs no DUMP, so the value may have any size. */
    private boolean passesByType(DatabaseKey key, String type) {
        try {
            Conversion.requireType(type, target);
            return true;
        } catch (OperatorNeededException e) {
            refuse(key, e);
            return false;
        }
    }

    private void refuse(DatabaseKey key, OperatorNeededException e) {
        if (refused++ < MOST_NAMED) {
            String why = String.valueOf(e.getMessage()).replaceFirst("\\.$", "");
            refusals.add(new Finding(Weight.FAILS, "The " + key + " cannot be copied: " + why, ""));
        }
    }

    /** One command for each key, in a pipeline. */
    static List<Reply> askForEach(
            ServerConnection node, int database, List<byte[]> names, Function<byte[], CommandWords> command)
            throws RetryLaterException, InterruptedException {
        return names.isEmpty()
                ? List.of()
                : node.askIn(database, names.stream().map(command).toList(), Reply.Failure::isSlotMove);
    }

    private List<Finding> findings() {
        List<Finding> findings = new ArrayList<>(refusals);
        if (refused > MOST_NAMED) {
            findings.add(new Finding(Weight.FAILS, (refused - MOST_NAMED) + " more keys cannot be copied", ""));
        }
        warned.forEach((warning, key) ->
                findings.add(new Finding(Weight.WARNING, warning + ". One of them is the " + key, "")));
        if (!unchecked.isEmpty()) {
            findings.add(
                    Finding.unchecked(
                            "sync could not look for values that the target cannot hold: " + unchecked.get(0),
                            "It needs +scan +type +memory|usage +dump at the source for that. The copy itself checks every value"));
        }
        if (sampled || skipped > 0) {
            findings.add(Finding.unchecked(
                    "sync only sampled the values: it went over " + scanned + " of " + keys + " keys, and left "
                            + skipped + " of these unread for their size",
                    "The copy itself checks every value of the snapshot before it writes one"));
        }
        if ((sampled || skipped > 0 || !unchecked.isEmpty()) && expiring > 0 && !allowed.contains(Loss.FIELD_EXPIRY)) {
            // The count includes the keys that a pattern leaves out, and at some servers the sets.
            boolean isCertain = selection.keys().isAll() && !allowed.contains(Loss.MEMBER_EXPIRY);
            findings.add(new Finding(
                    isCertain ? Weight.FAILS : Weight.WARNING,
                    "INFO of the source counts " + expiring
                            + " values with fields that expire, which the target cannot hold",
                    "Accept the loss with --lose field-expiry, or leave the keys out with --exclude"));
        }
        if (findings.isEmpty()) {
            findings.add(new Finding(Weight.OK, "The source has no value now that the target cannot hold", ""));
        }
        return findings;
    }
}
