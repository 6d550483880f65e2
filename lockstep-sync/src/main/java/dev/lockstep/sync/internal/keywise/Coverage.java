package dev.lockstep.sync.internal.keywise;

import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.keywise.CommandCounts.Unreported;
import dev.lockstep.sync.internal.keywise.SourcePrimaries.Primary;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.source.ChangeDetection;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;

/**
 * Marks each key that the source reports as changed. If a report may be missing, asks for a round over all keys. It serves one worker
 * in one session, and is confined to its thread.
 */
final class Coverage implements AutoCloseable {

    private enum Trust {
        /** The feeds may be switched off, or report only some commands. */
        UNPROVEN,
        TRUSTED,
        /** There is no feed, or it has failed to report a change. */
        NONE
    }

    /** After a flush, the copy searches so many keys of a database for one that has survived it. */
    private static final int SAMPLE_KEYS = 100;

    private final SourcePrimaries source;
    private final Set<Integer> databases;
    private final Selection selection;
    private final Flushes flushes = new Flushes();
    private final Marks marks;
    private final SilentlyChangingKeys silentKeys;
    private final RoundPlan plan;
    private final ChangeDetection.Kind kind;
    private final ServerAccess access;
    private final Map<Primary, NodeFeeds> feeds = new LinkedHashMap<>();
    private final boolean certain;
    private final Map<Primary, CommandCounts> counts = new HashMap<>();
    private Trust trust;

    /** @param databases the source's databases of which the target may have keys; the session adds to them */
    Coverage(
            SourcePrimaries source,
            ChangeDetection detection,
            ServerAccess access,
            Share share,
            SilentlyChangingKeys silentKeys,
            RoundPlan plan,
            Set<Integer> databases) {
        this.source = source;
        this.databases = databases;
        this.selection = share.selection().atSource();
        this.marks = share.marks();
        this.access = access;
        this.silentKeys = silentKeys;
        this.plan = plan;
        this.kind = detection.kind();
        this.certain = detection.certain();
        this.trust =
                kind == ChangeDetection.Kind.NONE ? Trust.NONE : detection.certain() ? Trust.TRUSTED : Trust.UNPROVEN;
    }

    /** Begins to follow the primaries that have got some of the slots, and stops following those that the source has left. */
    private void followPrimaries() {
        for (Primary primary : kind == ChangeDetection.Kind.NONE ? List.<Primary>of() : source.all()) {
            feeds.computeIfAbsent(
                    primary,
                    same -> new NodeFeeds(
                            listener -> kind.open(access, primary.address(), listener), marks, flushes, selection));
        }
        if (feeds.size() > source.all().size() || counts.size() > source.all().size()) {
            for (Primary primary : List.copyOf(feeds.keySet())) {
                if (!source.all().contains(primary)) {
                    Objects.requireNonNull(feeds.remove(primary)).close();
                }
            }
            counts.keySet().retainAll(source.all());
        }
    }

    /** Replaces broken feeds, and requests a round if reports may be missing. */
    void repairFeeds() throws RetryLaterException, InterruptedException {
        followPrimaries();
        if (flushes.advance() && !flushesSparedCopiedDatabases()) {
            plan.noteFlush();
        }
        boolean gap = false;
        for (NodeFeeds node : feeds.values()) {
            gap |= node.repair();
        }
        if (marks.takeGap() || gap) {
            plan.noteGap();
        }
    }

    /** Whether the latest flushes have certainly emptied only databases that are not copied. A feed that fails here causes a gap. */
    private boolean flushesSparedCopiedDatabases() throws RetryLaterException, InterruptedException {
        if (!areFeedsTrusted()) {
            return false;
        }
        List<List<DatabaseKey>> pages = new ArrayList<>();
        for (Primary primary : source.all()) {
            for (int database : databases) {
                if (selection.hasDatabase(database)) {
                    pages.add(new SourceScan(source, Map.of(primary, List.of(database)), Selection.ALL)
                            .page(SAMPLE_KEYS));
                }
            }
        }
        awaitFence();
        return pages.stream().allMatch(page -> page.stream().anyMatch(key -> flushes.isOlder(key.name())));
    }

    /** Call it each second, after {@link #readCounters} has shown that the primaries answer. */
    void pingFeeds() {
        feeds.values().forEach(NodeFeeds::ping);
    }

    /** Reads the source's command counts, and marks the keys that they put in doubt. Returns whether functions may have changed. */
    boolean readCounters() throws RetryLaterException, InterruptedException {
        if (!counts.keySet().containsAll(source.all())) {
            repairFeeds(); // its feeds must be open before the round that a new primary causes
        }
        if (kind == ChangeDetection.Kind.EVENTS
                && certain
                && !source.askAll(ChangeDetection.GET_SETTING).stream().allMatch(ChangeDetection::sendsAllEvents)) {
            throw new RetryLaterException("the source's notify-keyspace-events does not hold E and A any more");
        }
        List<Reply> infos = source.askAll(CommandCounts.INFO);
        Set<Unreported> unreported = new HashSet<>();
        for (int i = 0; i < infos.size(); i++) {
            CommandCounts now = CommandCounts.of(infos.get(i));
            CommandCounts before = counts.put(source.all().get(i), now);
            if (before != null) {
                unreported.addAll(now.since(before, kind));
            } else if (kind != ChangeDetection.Kind.NONE) {
                unreported.add(Unreported.EVERYTHING);
            }
        }
        if (unreported.contains(Unreported.EVERYTHING)) {
            plan.noteGap();
        } else if (unreported.contains(Unreported.FLUSH)) {
            plan.noteFlush();
        }
        for (Unreported keys : List.of(Unreported.STREAMS, Unreported.HYPERLOGLOGS)) {
            if (unreported.contains(keys) && !silentKeys.mark(keys, marks)) {
                plan.request();
            }
        }
        return unreported.contains(Unreported.FUNCTIONS);
    }

    /** Returns when each change before this call is marked, or a round is requested for it. */
    void fence() throws RetryLaterException, InterruptedException {
        awaitFence();
        repairFeeds();
    }

    private void awaitFence() throws InterruptedException {
        feeds.values().forEach(NodeFeeds::beginFence);
        for (NodeFeeds node : feeds.values()) {
            node.awaitFence();
        }
    }

    /** Tells other threads how the copy learns of changes. */
    void report(KeywiseProgress.Part progress) {
        progress.detects(
                areFeedsTrusted() ? kind : ChangeDetection.Kind.NONE,
                provablySeesAllChanges() && silentKeys.isComplete());
    }

    /** Whether the feeds are taken to report each change that their kind can report. */
    boolean areFeedsTrusted() {
        return trust == Trust.TRUSTED;
    }

    /** Whether feeds and command counts together reveal every change. If not, only a round does. */
    boolean seesAllChanges() {
        return areFeedsTrusted() && counts.values().stream().allMatch(CommandCounts::areKnown);
    }

    /** As {@link #seesAllChanges}, and the source's settings confirm it. Otherwise events may be on for some commands only. */
    boolean provablySeesAllChanges() {
        return certain && seesAllChanges();
    }

    /**
     * Whether an unreported change, found by a round, proves the feeds unreliable. Without command counts, FLUSHDB or SWAPDB may have
     * caused it.
     */
    boolean canAuditFeeds() {
        return trust != Trust.NONE
                && plan.hasCompleted(plan.afterGapOrFlush())
                && counts.values().stream().allMatch(CommandCounts::areKnown);
    }

    void distrustFeeds() {
        trust = Trust.NONE;
    }

    /** Call it when a complete round has found no unreported change. It trusts the feeds if every primary has reported some key. */
    void trustFeeds() {
        if (trust == Trust.UNPROVEN && feeds.values().stream().allMatch(NodeFeeds::hasReportedKeys)) {
            trust = Trust.TRUSTED;
        }
    }

    @Override
    public void close() {
        feeds.values().forEach(NodeFeeds::close);
    }
}
