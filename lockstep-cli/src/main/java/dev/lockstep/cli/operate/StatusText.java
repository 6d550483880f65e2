package dev.lockstep.cli.operate;

import static org.jline.utils.AttributedStyle.BOLD;
import static org.jline.utils.AttributedStyle.DEFAULT;
import static org.jline.utils.AttributedStyle.GREEN;
import static org.jline.utils.AttributedStyle.RED;
import static org.jline.utils.AttributedStyle.YELLOW;

import dev.lockstep.cli.operate.DeploymentStatus.FindingStatus;
import dev.lockstep.cli.operate.DeploymentStatus.NodeStatus;
import dev.lockstep.cli.operate.DeploymentStatus.SentinelStatus;
import dev.lockstep.cli.operate.DeploymentStatus.ShardStatus;
import dev.lockstep.cli.shared.SizeConverter;
import dev.lockstep.cli.shared.Table;
import dev.lockstep.doctor.NotChecked;
import dev.lockstep.doctor.Promises;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Promise;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.internal.ShellText;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import org.jline.utils.AttributedString;
import org.jspecify.annotations.Nullable;

/**
 * Formats the output of {@code status} as text. No information is conveyed by colour alone. Text from servers is harmless if
 * it is pasted into a shell.
 */
final class StatusText {
    /* The tables fit into 80 columns unless an address is long. To keep them narrow, problems are printed above them. */

    private static final String UNKNOWN = "-";

    private StatusText() {}

    /** The form for redirected output. */
    static List<AttributedString> lines(DeploymentStatus status) {
        return lines(status, ShellText::quoteUnsafe, List::of);
    }

    /** The form for a terminal. Like the report of {@code doctor}, it puts prose behind a gutter instead of quoting it. */
    static List<AttributedString> terminalLines(DeploymentStatus status, int columns) {
        return lines(status, ShellText::oneLine, line -> DoctorSummary.wrap(line, columns));
    }

    private static List<AttributedString> lines(
            DeploymentStatus status,
            UnaryOperator<String> escape,
            Function<AttributedString, List<AttributedString>> layout) {
        List<AttributedString> lines = new ArrayList<>();
        summary(status, escape).forEach(line -> lines.addAll(layout.apply(line)));
        lines.add(AttributedString.EMPTY);
        appendShards(status, lines);
        if (!status.sentinels().isEmpty()) {
            lines.add(AttributedString.EMPTY);
            lines.addAll(sentinels(status.sentinels()).lines());
        }
        limitations(status.notChecked(), status.unkeptPromises(), escape)
                .forEach(line -> lines.addAll(line.isEmpty() ? List.of(line) : layout.apply(line)));
        return lines;
    }

    private static List<AttributedString> summary(DeploymentStatus status, UnaryOperator<String> escape) {
        List<AttributedString> lines = new ArrayList<>();
        lines.add(new AttributedString(escape.apply(status.uri()) + "  at " + status.observedAt()));
        if (status.isCluster()) {
            lines.add(new AttributedString(formatNumber((long) status.coveredSlots(), "") + " of "
                    + formatNumber((long) DeploymentStatus.SLOTS, "") + " slots are assigned"));
        }
        if (status.backup() != null) {
            lines.add(new AttributedString(escape.apply(status.backup().summary())));
        }
        List<FindingStatus> findings = status.findings().stream()
                .filter(finding -> !finding.awaitsFailover())
                .toList();
        for (FindingStatus finding : findings) {
            lines.add(text(finding, escape));
            if (finding.kind().equals("no-primary")) {
                lines.add(new AttributedString("  " + escape.apply(finding.advice())));
            }
        }
        if (findings.size() < status.findings().size()
                && findings.stream().noneMatch(finding -> finding.kind().equals("no-primary"))) {
            lines.add(new AttributedString("NOTE: " + DoctorSummary.FAILOVER_FINISHING));
        }
        if (!findings.stream().allMatch(FindingStatus::failoverExpected)) {
            lines.add(new AttributedString("For risks and fixes, run lockstep doctor"));
        }
        status.notes().forEach(note -> lines.add(new AttributedString("NOTE: " + escape.apply(note.text()))));
        return lines;
    }

    private static AttributedString text(FindingStatus finding, UnaryOperator<String> escape) {
        String text = escape.apply(finding.text());
        return finding.isError()
                ? Table.styled("ERROR: " + text, DEFAULT.foreground(RED))
                : Table.styled("WARNING: " + text, DEFAULT.foreground(YELLOW));
    }

    /** Uses one table, so that the columns of all shards line up. In a cluster, each shard also gets a heading. */
    private static void appendShards(DeploymentStatus status, List<AttributedString> lines) {
        boolean cluster = status.isCluster();
        String title = cluster ? "SHARD" : status.shards().getFirst().name();
        Table table = new Table(title, "ADDRESS", "STATE", ">LAG", ">ACKED", "LINK", "SERVER");
        status.shards().forEach(shard -> addNodeRows(shard, table));
        Iterator<AttributedString> rows = table.lines().iterator();
        lines.add(rows.next());
        for (ShardStatus shard : status.shards()) {
            if (cluster) {
                lines.add(shardHeading(shard));
            }
            for (int i = 0; i <= shard.replicas().size(); i++) {
                lines.add(rows.next());
            }
        }
    }

    private static AttributedString shardHeading(ShardStatus shard) {
        String slots = shard.slots().isEmpty()
                ? "no slots"
                : "slots " + SlotRange.abbreviate(String.join(" ", shard.slots())) + " ("
                        + formatNumber((long) shard.slotCount(), "") + ")";
        return Table.styled(shard.name() + "  " + slots + ", epoch " + shard.epoch(), BOLD);
    }

    /** Adds one row for the shard's primary, and one for each replica. */
    private static void addNodeRows(ShardStatus shard, Table table) {
        if (shard.primary() == null) {
            table.row(Table.styled("no primary", DEFAULT.foreground(RED)), "", "", "", "", "", "");
        } else {
            table.row(nodeRow("primary", shard.primary()));
        }
        shard.replicas().forEach(replica -> table.row(nodeRow("replica", replica)));
    }

    private static List<CharSequence> nodeRow(String expectedRole, NodeStatus node) {
        boolean primary = expectedRole.equals("primary");
        return List.of(
                Table.styled(expectedRole, primary ? BOLD : DEFAULT),
                node.address(),
                state(expectedRole, node),
                primary ? "" : formatBytes(node.lagBytes()),
                primary ? "" : formatNumber(node.lagSeconds(), " s ago"),
                link(node),
                node.version() == null ? UNKNOWN : ShellText.quoteUnsafe(node.version()));
    }

    private static String formatBytes(@Nullable Long bytes) {
        return bytes == null ? UNKNOWN : SizeConverter.format(bytes);
    }

    private static AttributedString state(String expectedRole, NodeStatus node) {
        if (node.hidden()) {
            return new AttributedString("hidden");
        }
        if (!node.reachable()) {
            return unreachableState(node.polled());
        }
        return node.role() == null || expectedRole.equals(node.role())
                ? Table.styled("up", DEFAULT.foreground(GREEN))
                : Table.styled("reports " + node.role(), DEFAULT.foreground(YELLOW));
    }

    private static AttributedString unreachableState(boolean polled) {
        return polled ? Table.styled("down", DEFAULT.foreground(RED)) : Table.styled("?", DEFAULT.foreground(YELLOW));
    }

    private static AttributedString link(NodeStatus node) {
        if (node.link() == null || !node.reachable()) {
            return AttributedString.EMPTY;
        }
        String since = node.linkDownSeconds() == null ? "" : " " + node.linkDownSeconds() + " s";
        return Table.styled(node.link() + since, node.link().equals("up") ? DEFAULT : DEFAULT.foreground(YELLOW));
    }

    private static Table sentinels(List<SentinelStatus> sentinels) {
        Table table = new Table("SENTINEL", "STATE", "PRIMARY", ">EPOCH", ">REPLICAS", ">PEERS", "FLAGS");
        for (SentinelStatus sentinel : sentinels) {
            boolean isFlagged = !sentinel.flags().equals("master");
            table.row(
                    sentinel.address(),
                    sentinel.reachable()
                            ? Table.styled("up", DEFAULT.foreground(GREEN))
                            : unreachableState(sentinel.polled()),
                    sentinel.primary() == null ? UNKNOWN : sentinel.primary(),
                    formatNumber(sentinel.configEpoch(), ""),
                    String.valueOf(sentinel.replicas()),
                    String.valueOf(sentinel.otherSentinels()),
                    Table.styled(
                            sentinel.flags().replaceFirst("\\bmaster,|,master\\b", ""),
                            isFlagged ? DEFAULT.foreground(YELLOW) : DEFAULT));
        }
        return table;
    }

    private static String formatNumber(@Nullable Long number, String unit) {
        return number == null ? UNKNOWN : String.format(Locale.ROOT, "%,d", number) + unit;
    }

    /** Lists the skipped checks and the client guarantees that this deployment does not support. Empty if there are none. */
    private static List<AttributedString> limitations(
            List<NotChecked> notChecked, Map<Promise, Message> unsupported, UnaryOperator<String> escape) {
        List<AttributedString> lines = new ArrayList<>();
        appendNotChecked(notChecked, escape, lines);
        if (!unsupported.isEmpty()) {
            lines.add(AttributedString.EMPTY);
            Promises.describe(unsupported)
                    .forEach(text -> lines.add(new AttributedString(escape.apply(text.toString()))));
        }
        return lines;
    }

    /** One line for each server and reason. */
    private static void appendNotChecked(
            List<NotChecked> notChecked, UnaryOperator<String> escape, List<AttributedString> lines) {
        Map<String, List<String>> codesByReason = new LinkedHashMap<>();
        for (NotChecked rule : notChecked) {
            codesByReason
                    .computeIfAbsent(rule.where() + ": " + rule.why(), _ -> new ArrayList<>())
                    .add(rule.code());
        }
        if (!codesByReason.isEmpty()) {
            lines.add(AttributedString.EMPTY);
            lines.add(new AttributedString("Not checked:"));
            codesByReason.forEach((why, codes) ->
                    lines.add(new AttributedString("  " + escape.apply(why + " (" + String.join(", ", codes) + ")"))));
        }
    }
}
