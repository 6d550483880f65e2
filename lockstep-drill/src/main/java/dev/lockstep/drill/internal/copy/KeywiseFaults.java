package dev.lockstep.drill.internal.copy;

import dev.lockstep.drill.CopyDrillSettings;
import dev.lockstep.drill.CopyResult;
import dev.lockstep.drill.internal.faults.Waiter;
import dev.lockstep.drill.internal.report.Words;
import dev.lockstep.local.LocalServer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The faults that only a copy key by key gets: broken feeds, and commands that change keys without naming them. */
final class KeywiseFaults {
    /* The target must follow a flush or a swap before the next fault strikes. That fault may cause a round over all keys, which would
     * hide that the copier has missed the command. */

    /** Less than the minute after which a round checks the feeds. */
    private static final Duration BOUND = Duration.ofSeconds(30);

    private static final Pattern FEED = Pattern.compile("(?m)^id=(\\d+) .* name=lockstep-feed ");
    private static final String MARKER = "swapped";
    private static final String MARK = "redis.call('SELECT', 1) return redis.call('SET', KEYS[1], 1)";
    private static final String FIND = "local found = '' for db = 1, 2 do redis.call('SELECT', db)"
            + " found = found .. redis.call('EXISTS', KEYS[1]) end return found";

    private final CopySource source;
    private final CopySide target;
    private final Waiter waiter;
    private final List<String> missed = new ArrayList<>();
    private int awaited;

    KeywiseFaults(CopySource source, CopySide target, Waiter waiter) {
        this.source = source;
        this.target = target;
        this.waiter = waiter;
    }

    /** Kills one or both feeds of a primary. A copier without feeds loses its other connections to that primary instead. */
    String breakFeed(int pick) throws InterruptedException {
        LocalServer primary = source.side().primary(pick);
        String label = source.side().label(primary);
        SourceWithoutPsync refusal = source.side().refusal();
        if (refusal != null && refusal.changes() == CopyDrillSettings.Changes.NONE) {
            waiter.await(
                    () -> !"0"
                            .equals(String.valueOf(primary.command("CLIENT", "KILL", "USER", SourceWithoutPsync.USER))),
                    BOUND,
                    "the copier is connected to " + label);
            return "the copier's connections to " + label;
        }
        waiter.await(() -> killFeed(primary), BOUND, "the copier has a feed at " + label);
        boolean both = pick % 2 == 0;
        return (both && killFeed(primary) ? "two feeds of " : "one feed of ") + label;
    }

    private static boolean killFeed(LocalServer primary) {
        Matcher feed = FEED.matcher(String.valueOf(primary.command("CLIENT", "LIST")));
        return feed.find() && "1".equals(String.valueOf(primary.command("CLIENT", "KILL", "ID", feed.group(1))));
    }

    String flush(int pick) throws InterruptedException {
        LocalServer primary = source.side().primary(pick);
        List<String> exists = new ArrayList<>(List.of("EXISTS"));
        exists.addAll(CopySide.keys(primary, "filler:1??")); // nobody writes these again
        primary.command("FLUSHDB");
        source.writer().renewGroups();
        LocalServer copy = target.deployment().primary();
        expect("FLUSHDB", () -> "0".equals(String.valueOf(copy.command(exists.toArray(String[]::new)))));
        return "database 0 of " + source.side().label(primary);
    }

    String swap(int pick) throws InterruptedException {
        LocalServer primary = source.side().primary(pick);
        LocalServer copy = target.deployment().primary();
        primary.command("EVAL", MARK, "1", MARKER);
        expect("a write to database 1", () -> "10".equals(copy.command("EVAL", FIND, "1", MARKER)));
        primary.command("SWAPDB", "1", "2");
        expect("SWAPDB", () -> "01".equals(copy.command("EVAL", FIND, "1", MARKER)));
        return "databases 1 and 2 of " + source.side().label(primary);
    }

    private void expect(String command, BooleanSupplier followed) throws InterruptedException {
        awaited++;
        if (!waiter.holdsWithin(followed, BOUND)) {
            missed.add("the target did not follow " + command + " within " + Words.duration(BOUND));
        }
    }

    CopyResult.Judged finding() {
        return new CopyResult.Judged("changes of databases that the target missed", awaited, missed.size(), missed);
    }
}
