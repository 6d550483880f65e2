package dev.lockstep.drill.internal.copy;

import dev.lockstep.drill.CopyDrillSettings;
import dev.lockstep.drill.CopyResult;
import dev.lockstep.drill.internal.faults.Waiter;
import dev.lockstep.drill.internal.report.Formats;
import dev.lockstep.local.LocalServer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The faults of a copy drill whose source refuses PSYNC and is copied key by key: broken feeds (the connections on which the copier is
 * notified of changed keys), and FLUSHDB and SWAPDB, which change keys without naming them. Each fault takes a random {@code selector} that
 * chooses a primary, and returns a description of its target.
 */
final class KeyByKeyFaults {
    /* The target must reflect a FLUSHDB or SWAPDB before the next fault. That fault may trigger a scan of all keys, which would hide that
     * the copier has missed the command. */

    /** Less than the minute after which the copier scans all keys to check its feeds. */
    private static final Duration TIMEOUT = Duration.ofSeconds(30);

    private static final Pattern FEED_CLIENT = Pattern.compile("(?m)^id=(\\d+) .* name=lockstep-feed ");
    private static final String MARKER_KEY = "swapped";
    private static final String SET_MARKER_SCRIPT = "redis.call('SELECT', 1) return redis.call('SET', KEYS[1], 1)";
    /** Returns one digit each for databases 1 and 2: whether KEYS[1] exists there. */
    private static final String FIND_MARKER_SCRIPT = "local found = '' for db = 1, 2 do redis.call('SELECT', db)"
            + " found = found .. redis.call('EXISTS', KEYS[1]) end return found";

    private final CopySource source;
    private final CopySide target;
    private final Waiter waiter;
    private final List<String> missed = new ArrayList<>();
    private int checkedCount;

    KeyByKeyFaults(CopySource source, CopySide target, Waiter waiter) {
        this.source = source;
        this.target = target;
        this.waiter = waiter;
    }

    /** Kills one or both feeds of a primary. A copier without feeds loses its other connections to that primary instead. */
    String breakFeed(int selector) throws InterruptedException {
        LocalServer primary = source.side().primary(selector);
        String label = source.side().label(primary);
        SourceWithoutPsync restrictions = source.side().restrictions();
        if (restrictions != null && restrictions.changes() == CopyDrillSettings.Changes.NONE) {
            waiter.await(
                    () -> !"0"
                            .equals(String.valueOf(primary.command("CLIENT", "KILL", "USER", SourceWithoutPsync.USER))),
                    TIMEOUT,
                    "the sync process is connected to " + label);
            return "the copier's connections to " + label;
        }
        waiter.await(() -> killFeed(primary), TIMEOUT, "the sync process is subscribed to changes on " + label);
        boolean both = selector % 2 == 0;
        return (both && killFeed(primary) ? "two notification connections to " : "one notification connection to ")
                + label;
    }

    private static boolean killFeed(LocalServer primary) {
        Matcher feed = FEED_CLIENT.matcher(String.valueOf(primary.command("CLIENT", "LIST")));
        return feed.find() && "1".equals(String.valueOf(primary.command("CLIENT", "KILL", "ID", feed.group(1))));
    }

    /** Flushes database 0 of a source primary, and checks that a sample of its keys disappears from the target. */
    String flush(int selector) throws InterruptedException {
        LocalServer primary = source.side().primary(selector);
        List<String> existsCommand = new ArrayList<>(List.of("EXISTS"));
        existsCommand.addAll(CopySide.keys(primary, "filler:1??")); // nobody writes these again
        primary.command("FLUSHDB");
        source.writer().recreateConsumerGroups();
        LocalServer targetPrimary = target.deployment().primary();
        expectInTarget(
                "FLUSHDB",
                () -> "0".equals(String.valueOf(targetPrimary.command(existsCommand.toArray(String[]::new)))));
        return "database 0 of " + source.side().label(primary);
    }

    /** Writes a marker key to database 1, swaps databases 1 and 2, and checks that the marker also moves in the target. */
    String swap(int selector) throws InterruptedException {
        LocalServer primary = source.side().primary(selector);
        LocalServer targetPrimary = target.deployment().primary();
        primary.command("EVAL", SET_MARKER_SCRIPT, "1", MARKER_KEY);
        expectInTarget(
                "a write to database 1",
                () -> "10".equals(targetPrimary.command("EVAL", FIND_MARKER_SCRIPT, "1", MARKER_KEY)));
        primary.command("SWAPDB", "1", "2");
        expectInTarget("SWAPDB", () -> "01".equals(targetPrimary.command("EVAL", FIND_MARKER_SCRIPT, "1", MARKER_KEY)));
        return "databases 1 and 2 of " + source.side().label(primary);
    }

    private void expectInTarget(String command, BooleanSupplier isApplied) throws InterruptedException {
        checkedCount++;
        if (!waiter.tryAwait(isApplied, TIMEOUT)) {
            missed.add(command + " on the source did not reach the target within " + Formats.duration(TIMEOUT));
        }
    }

    CopyResult.Judged finding() {
        return new CopyResult.Judged(
                "changes of databases that the target missed", checkedCount, missed.size(), missed);
    }
}
