package dev.lockstep.cli.data;

import dev.lockstep.cli.shared.Output;
import dev.lockstep.cli.shared.Table;
import dev.lockstep.sync.Member;
import dev.lockstep.sync.verify.Difference;
import dev.lockstep.sync.verify.VerifyResult;
import dev.lockstep.topology.internal.Plural;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The result of comparing two deployments, as text and as JSON.
 *
 * @param keys how many keys of the source were compared
 * @param differences keys that differ, up to the limit of {@code --name}
 * @param unsettledKeys keys without a result, for example because they kept changing, up to the same limit
 * @param functions descriptions of the differences between the Redis functions
 * @param doubts reasons why keys may have been missed
 * @param noKeyChosen whether patterns were given and no key of either side matches them
 * @param member the share of the keys that was compared, such as 0/3; null for all
 */
record VerifyFacts(
        int schemaVersion,
        VerifyResult.Verdict verdict,
        String from,
        String to,
        long keys,
        long differing,
        long unsettled,
        List<Difference> differences,
        List<Difference> unsettledKeys,
        List<String> functions,
        List<String> doubts,
        long elapsedMillis,
        boolean noKeyChosen,
        @Nullable String member) {

    static VerifyFacts of(DeploymentPair pair, KeySelectionOptions keys, Member member, VerifyResult result) {
        return of(pair.from().toString(), pair.to().toString(), keys.hasPatterns(), member, result);
    }

    static VerifyFacts of(String from, String to, boolean byPattern, Member member, VerifyResult result) {
        return new VerifyFacts(
                1,
                result.verdict(),
                from,
                to,
                result.keys(),
                result.differing(),
                result.unsettled(),
                result.differences(),
                result.unsettledKeys(),
                result.functions(),
                result.doubts(),
                result.elapsed().toMillis(),
                byPattern && result.keys() + result.differing() + result.unsettled() == 0,
                member.isOnly() ? null : member.toString());
    }

    void print(Output output) {
        output.line(String.format(
                Locale.ROOT,
                "%s%s: %s compared, %,d different%s",
                verdict,
                member == null ? "" : " for --member " + member,
                Plural.of(keys, "key"),
                differing,
                unsettled == 0 ? "" : String.format(Locale.ROOT, ", %,d inconclusive", unsettled)));
        if (differing > keys) {
            output.line("The differences include keys that exist only in the target.");
        }
        if (member != null) {
            output.line("Only the subset of keys selected by --member was compared. Source and target are equal if"
                    + " verify reports EQUAL for every subset.");
        }
        print(output, "DIFFERENCE", differences, differing);
        print(output, "WHY INCONCLUSIVE", unsettledKeys, unsettled);
        if (verdict == VerifyResult.Verdict.UNSETTLED && unsettled > 0) {
            output.line("");
            output.line(
                    "A key that keeps changing can be proven neither equal nor different. It is found equal if it rests within"
                            + " --patience, and different if it rests for a fifth of that. Change --patience to suit its"
                            + " pauses, or leave it out with --exclude. A cut-over compares such keys while writes are paused.");
        }
        if (!functions.isEmpty()) {
            output.line("");
            functions.forEach(text -> output.line("  functions: " + text));
        }
        if (!doubts.isEmpty()) {
            output.line("");
            doubts.forEach(text -> output.line("  note: " + text));
        }
    }

    private static void print(Output output, String title, List<Difference> listed, long total) {
        if (listed.isEmpty()) {
            return;
        }
        Table table = new Table("KEY", ">DATABASE", title);
        for (Difference difference : listed) {
            table.row(
                    difference.key().isEmpty() ? "(empty key name)" : difference.key(),
                    difference.database() == 0 ? "" : String.valueOf(difference.database()),
                    difference.findings().stream().map(Difference.Finding::text).collect(Collectors.joining("; ")));
        }
        output.line("");
        output.lines(table.indented(2));
        if (total > listed.size()) {
            output.line(String.format(
                    Locale.ROOT, "  ... and %,d more; use --name N to list up to N keys", total - listed.size()));
        }
    }
}
