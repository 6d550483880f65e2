package dev.lockstep.sync.internal.keywise;

import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.keywise.CommandCounts.Untold;
import dev.lockstep.sync.internal.keywise.SourcePrimaries.Primary;
import dev.lockstep.sync.internal.server.ChangeFeed;
import dev.lockstep.sync.internal.source.ChangeDetection;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import dev.lockstep.topology.NodeAddress;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** Watches the source for one session: turns its feeds and its counters into marks, and the rest into gaps. Confined to one thread. */
final class Coverage implements AutoCloseable {

    private enum Trust {
        /** The feeds may be switched off, or tell only of some commands. */
        UNPROVEN,
        BELIEVED,
        /** There is no feed, or it has kept silent about a change. */
        NONE
    }

    /** Among so many keys of a database the copy looks for one that has outlasted a flush. */
    private static final int WITNESSES = 100;

    private final SourcePrimaries source;
    private final Set<Integer> databases;
    private final Selection selection;
    private final Flushes flushes = new Flushes();
    private final Marks marks;
    private final QuietKeys quiet;
    private final RoundPlan plan;
    private final ChangeDetection.Kind kind;
    private final List<NodeFeeds> feeds = new ArrayList<>();
    private final boolean certain;
    private List<CommandCounts> counts = List.of();
    private Trust trust;

    /** @param databases the source's databases of which the target may have keys; the session adds to them */
    Coverage(
            SourcePrimaries source,
            ChangeDetection news,
            KeywiseCopier.Setup setup,
            Marks marks,
            QuietKeys quiet,
            RoundPlan plan,
            Set<Integer> databases) {
        this.source = source;
        this.databases = databases;
        this.selection = setup.context().selection().atSource();
        this.marks = marks;
        this.quiet = quiet;
        this.plan = plan;
        this.kind = news.kind();
        this.certain = news.certain();
        this.trust = kind == ChangeDetection.Kind.NONE ? Trust.NONE : news.certain() ? Trust.BELIEVED : Trust.UNPROVEN;
        for (NodeAddress node : kind == ChangeDetection.Kind.NONE ? List.<NodeAddress>of() : source.addresses()) {
            feeds.add(new NodeFeeds(
                    listener -> kind == ChangeDetection.Kind.TRACKING
                            ? ChangeFeed.tracking(setup.source(), node, listener)
                            : ChangeFeed.events(setup.source(), node, listener),
                    marks,
                    flushes,
                    selection));
        }
    }

    /** Replaces broken feeds, and owes a round for each gap. */
    void mend() throws RetryLaterException, InterruptedException {
        if (flushes.next() && !wereSpared()) {
            plan.flush();
        }
        boolean gap = false;
        for (NodeFeeds node : feeds) {
            gap |= node.mend();
        }
        if (marks.takeGap() || gap) {
            plan.gap();
        }
    }

    /** Whether the latest flushes have certainly emptied only databases that are not copied. A feed that fails here causes a gap. */
    private boolean wereSpared() throws RetryLaterException, InterruptedException {
        if (!isBelieved()) {
            return false;
        }
        List<List<DatabaseKey>> pages = new ArrayList<>();
        for (Primary primary : source.all()) {
            for (int database : databases) {
                if (selection.hasDatabase(database)) {
                    pages.add(
                            new SourceScan(source, Map.of(primary, List.of(database)), Selection.ALL).page(WITNESSES));
                }
            }
        }
        awaitFence();
        return pages.stream().allMatch(page -> page.stream().anyMatch(key -> flushes.isOlder(key.name())));
    }

    /** Call it each second, after {@link #count}. */
    void beat() {
        feeds.forEach(NodeFeeds::beat);
    }

    /** Reads the counters, and marks what they show. Returns whether libraries of functions may have changed. */
    boolean count() throws RetryLaterException, InterruptedException {
        if (kind == ChangeDetection.Kind.EVENTS
                && certain
                && !source.askAll(ChangeDetection.GET_SETTING).stream().allMatch(ChangeDetection::sendsAllEvents)) {
            throw new RetryLaterException("the source's notify-keyspace-events does not hold E and A any more");
        }
        List<CommandCounts> before = counts;
        counts = source.askAll(CommandCounts.QUESTION).stream()
                .map(CommandCounts::of)
                .toList();
        Set<Untold> untold = new HashSet<>();
        for (int i = 0; i < before.size(); i++) {
            untold.addAll(counts.get(i).since(before.get(i), kind));
        }
        if (untold.contains(Untold.EVERYTHING)) {
            plan.gap();
        } else if (untold.contains(Untold.FLUSH)) {
            plan.flush();
        }
        for (Untold keys : List.of(Untold.STREAMS, Untold.HYPERLOGLOGS)) {
            if (untold.contains(keys) && !quiet.mark(keys, marks)) {
                plan.owe();
            }
        }
        return untold.contains(Untold.FUNCTIONS);
    }

    /** Returns when all that the feeds have to tell of the time before this call is marked, or a gap. */
    void fence() throws RetryLaterException, InterruptedException {
        awaitFence();
        mend();
    }

    private void awaitFence() throws InterruptedException {
        feeds.forEach(NodeFeeds::beginFence);
        for (NodeFeeds node : feeds) {
            node.awaitFence();
        }
    }

    /** Whether the feeds tell of each change that feeds can tell of. */
    boolean isBelieved() {
        return trust == Trust.BELIEVED;
    }

    /** Whether marks and gaps account for every change. If not, only a round does. */
    boolean isComplete() {
        return isBelieved() && counts.stream().allMatch(CommandCounts::areKnown);
    }

    /** As {@link #isComplete}, and the source has said so itself. Events that have not failed yet may be on for some commands only. */
    boolean isProof() {
        return certain && isComplete();
    }

    /** Whether a change that a round finds must have been told. Without counters it may stem from a flush or a swap. */
    boolean isAnswerable() {
        return trust != Trust.NONE
                && plan.hasDone(plan.afterGap())
                && counts.stream().allMatch(CommandCounts::areKnown);
    }

    void distrust() {
        trust = Trust.NONE;
    }

    /** A whole round has found no change that was not told. That proves feeds which have told something. */
    void vindicate() {
        if (trust == Trust.UNPROVEN && feeds.stream().allMatch(NodeFeeds::hasTold)) {
            trust = Trust.BELIEVED;
        }
    }

    @Override
    public void close() {
        feeds.forEach(NodeFeeds::close);
    }
}
