package dev.lockstep.cli.data;

import static org.jline.utils.AttributedStyle.DEFAULT;
import static org.jline.utils.AttributedStyle.GREEN;
import static org.jline.utils.AttributedStyle.YELLOW;

import dev.lockstep.cli.data.SyncFacts.ShardFacts;
import dev.lockstep.cli.shared.SizeConverter;
import dev.lockstep.cli.shared.Table;
import dev.lockstep.sync.SyncProgress.Phase;
import dev.lockstep.topology.internal.Plural;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;
import org.jline.utils.AttributedString;
import org.jspecify.annotations.Nullable;

/** Formats the progress of {@code sync}: as a table for a terminal, or as one line. No information is conveyed by colour alone. */
final class SyncText {
    private static final long MILLIS_PER_SECOND = 1_000;

    private SyncText() {}

    static List<AttributedString> lines(SyncFacts facts) {
        List<AttributedString> lines = new ArrayList<>();
        lines.add(new AttributedString("Source: " + facts.from() + "  Target: " + facts.to() + member(facts)
                + "  Elapsed: " + formatSeconds(facts.elapsedMillis() / MILLIS_PER_SECOND)));
        lines.add(AttributedString.EMPTY);
        Table table =
                new Table("SHARD", "PHASE", ">SNAPSHOT", ">KEYS", ">RATE", ">ETA", ">LAG", ">LAG TIME", "PROBLEM");
        for (ShardFacts shard : facts.shards()) {
            table.row(
                    shard.shard(),
                    Table.styled(phase(shard), DEFAULT.foreground(shard.problem() != null ? YELLOW : GREEN)),
                    isCopying(shard) ? snapshot(shard) : "",
                    String.format(Locale.ROOT, "%,d", shard.keys()),
                    rate(shard),
                    shard.secondsLeft() == null ? "" : formatSeconds(shard.secondsLeft()),
                    lagSize(shard),
                    lagTime(shard.lagMillis()),
                    problem(shard));
        }
        lines.addAll(table.lines());
        return lines;
    }

    static String line(SyncFacts facts) {
        return formatSeconds(facts.elapsedMillis() / MILLIS_PER_SECOND) + member(facts) + "  "
                + facts.shards().stream().map(SyncText::text).collect(Collectors.joining("; "));
    }

    private static String member(SyncFacts facts) {
        return facts.member() == null ? "" : "  --member " + facts.member();
    }

    private static String text(ShardFacts shard) {
        String details;
        if (isCopying(shard)) {
            details = snapshot(shard) + ", " + Plural.of(shard.keys(), "key")
                    + (shard.keysPerSecond() == null
                            ? ""
                            : ", " + rate(shard) + String.format(Locale.ROOT, ", %,d keys/s", shard.keysPerSecond()))
                    + (shard.secondsLeft() == null ? "" : ", " + formatSeconds(shard.secondsLeft()) + " left");
        } else if (shard.lagBytes() == null) {
            details = "";
        } else {
            details = "lag " + lagSize(shard) + ", " + lagTime(shard.lagMillis())
                    + (shard.bytesPerSecond() == null ? "" : ", " + rate(shard));
        }
        return shard.shard() + ": " + phase(shard) + (details.isEmpty() ? "" : ", " + details)
                + (shard.problem() == null ? "" : " (" + problem(shard) + ")");
    }

    /** A stalled shard keeps its phase, even "live", so the problem must say whether data still flows. */
    private static String problem(ShardFacts shard) {
        if (shard.problem() == null) {
            return "";
        }
        return (shard.stalled() ? "stalled, retrying: " : "warning: ") + shard.problem();
    }

    private static boolean isCopying(ShardFacts shard) {
        return shard.phase() == Phase.FULL_COPY;
    }

    private static String phase(ShardFacts shard) {
        return shard.awaitsSnapshot() ? "waiting for snapshot" : phase(shard.phase());
    }

    static String phase(Phase phase) {
        return switch (phase) {
            case CONNECTING -> "connecting";
            case FULL_COPY -> "full copy";
            case CATCH_UP -> "catching up";
            case LIVE -> "live";
        };
    }

    private static String snapshot(ShardFacts shard) {
        Long total = shard.snapshotTotalBytes();
        if (total == null) {
            return SizeConverter.format(shard.snapshotBytes());
        }
        long percent = total == 0 ? 100 : 100 * shard.snapshotBytes() / total;
        return SizeConverter.format(shard.snapshotBytes()) + " of " + SizeConverter.format(total) + " (" + percent
                + "%)";
    }

    private static String rate(ShardFacts shard) {
        return shard.bytesPerSecond() == null ? "" : SizeConverter.format(shard.bytesPerSecond()) + "/s";
    }

    /** The size covers only received writes, whereas the time also covers those that the source has yet to send. */
    private static String lagSize(ShardFacts shard) {
        Long bytes = shard.lagBytes();
        Long millis = shard.lagMillis();
        if (bytes == null) {
            return "";
        }
        return bytes == 0 && millis != null && millis >= MILLIS_PER_SECOND
                ? "at the source"
                : SizeConverter.format(bytes);
    }

    private static String lagTime(@Nullable Long millis) {
        return millis == null ? "" : String.format(Locale.ROOT, "%.1f s", (double) millis / MILLIS_PER_SECOND);
    }

    static String formatSeconds(long seconds) {
        Duration time = Duration.ofSeconds(seconds);
        if (time.toMinutes() < 1) {
            return seconds + " s";
        }
        return time.toHours() < 1
                ? String.format(Locale.ROOT, "%d:%02d min", time.toMinutes(), time.toSecondsPart())
                : String.format(Locale.ROOT, "%d:%02d h", time.toHours(), time.toMinutesPart());
    }
}
