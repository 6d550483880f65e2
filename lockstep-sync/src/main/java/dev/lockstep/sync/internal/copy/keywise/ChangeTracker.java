package dev.lockstep.sync.internal.copy.keywise;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.copy.keywise.CommandCounts.Unreported;
import dev.lockstep.sync.internal.copy.keywise.SourcePrimaries.Primary;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.source.ChangeDetection;
import dev.lockstep.topology.Message;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;

/**
 * Finds the source keys that one worker must read again. Serves one session, and is confined to the worker's thread.
 *
 * <p>The change feeds add most such keys to the dirty-key queue. Some commands, such as XACK and SWAPDB, cause no notification, so this
 * class also polls the source's command statistics. Whenever it cannot name the changed keys, it requests a round.
 */
final class ChangeTracker implements AutoCloseable {

    private enum FeedTrust {
        /** The source hides its settings, so the feeds may be off or incomplete. A round must show that they work. */
        UNPROVEN,
        TRUSTED,
        /** There is no feed, or it has failed to report a change. */
        NONE
    }

    /** After a flush, this many keys of each database are sampled to find one that survived. */
    private static final int SAMPLE_KEYS = 100;

    private final SourcePrimaries source;
    private final Set<Integer> databases;
    private final KeySelection selection;
    private final FlushTracker flushes = new FlushTracker();
    private final DirtyKeyQueue dirtyKeys;
    /** The streams and HyperLogLogs, which can change without a notification. */
    private final SilentlyChangingKeys silentKeys;

    private final RoundSchedule rounds;
    private final ChangeDetection.Kind feedKind;
    private final ServerAccess access;
    private final Map<Primary, NodeFeeds> feeds = new LinkedHashMap<>();
    private final boolean isFeedConfigVerified;
    private final Map<Primary, CommandCounts> commandCountsByPrimary = new HashMap<>();
    private FeedTrust trust;

    /** @param databases the source databases whose keys the target may hold; a live set, to which the worker keeps adding */
    ChangeTracker(
            SourcePrimaries source,
            ChangeDetection detection,
            ServerAccess access,
            WorkerPartition partition,
            SilentlyChangingKeys silentKeys,
            RoundSchedule rounds,
            Set<Integer> databases) {
        this.source = source;
        this.databases = databases;
        this.selection = partition.selection().withoutMapping();
        this.dirtyKeys = partition.dirtyKeys();
        this.access = access;
        this.silentKeys = silentKeys;
        this.rounds = rounds;
        this.feedKind = detection.kind();
        this.isFeedConfigVerified = detection.certain();
        if (feedKind == ChangeDetection.Kind.NONE) {
            this.trust = FeedTrust.NONE;
        } else if (detection.certain()) {
            this.trust = FeedTrust.TRUSTED;
        } else {
            this.trust = FeedTrust.UNPROVEN;
        }
    }

    /** Adds feeds for newly connected primaries, and closes those of primaries that are no longer used. */
    private void syncFeedsWithPrimaries() {
        if (feedKind != ChangeDetection.Kind.NONE) {
            for (Primary primary : source.primaries()) {
                feeds.computeIfAbsent(primary, this::newFeeds);
            }
        }
        int primaryCount = source.primaries().size();
        if (feeds.size() > primaryCount || commandCountsByPrimary.size() > primaryCount) {
            for (Primary primary : List.copyOf(feeds.keySet())) {
                if (!source.primaries().contains(primary)) {
                    Objects.requireNonNull(feeds.remove(primary)).close();
                }
            }
            commandCountsByPrimary.keySet().retainAll(source.primaries());
        }
    }

    private NodeFeeds newFeeds(Primary primary) {
        NodeFeeds.Opener opener = listener -> feedKind.open(access, primary.address(), listener);
        return new NodeFeeds(opener, dirtyKeys, flushes, selection);
    }

    /** Opens missing and broken feeds. Requests a round after a gap, and after a flush that may have hit a copied database. */
    void repairFeeds() throws RetryLaterException, InterruptedException {
        syncFeedsWithPrimaries();
        boolean wasFlushReported = flushes.takeNewFlushes();
        if (wasFlushReported && !flushesSparedCopiedDatabases()) {
            rounds.onFlush();
        }
        boolean wereFeedsDown = false;
        for (NodeFeeds node : feeds.values()) {
            wereFeedsDown |= node.repair();
        }
        boolean hasQueueOverflowed = dirtyKeys.takeGap();
        if (wereFeedsDown || hasQueueOverflowed) {
            rounds.onGap();
        }
    }

    /**
     * Whether the latest flushes have certainly emptied only databases that are not copied. A flush notification names no database, so this
     * samples the keys of each copied database. A key that exists, and that no feed has reported as written since the flush, has survived
     * it.
     */
    private boolean flushesSparedCopiedDatabases() throws RetryLaterException, InterruptedException {
        if (!areFeedsTrusted()) {
            return false;
        }
        List<List<DatabaseKey>> pages = new ArrayList<>();
        for (Primary primary : source.primaries()) {
            for (int database : databases) {
                if (selection.hasDatabase(database)) {
                    pages.add(new SourceScan(source, Map.of(primary, List.of(database)), KeySelection.ALL)
                            .nextPage(SAMPLE_KEYS));
                }
            }
        }
        awaitDelivery(); // if a feed fails here, the gap causes a round anyway
        return pages.stream().allMatch(page -> page.stream().anyMatch(key -> flushes.predatesFlush(key.name())));
    }

    /** Call it each second, right after {@link #pollCommandStats}. Returns whether all feeds answered the last ping. */
    boolean pingFeeds() {
        boolean hadAnswered = feeds.values().stream().allMatch(NodeFeeds::hasAnswered);
        feeds.values().forEach(NodeFeeds::ping);
        return hadAnswered;
    }

    /** Queues the keys that may have changed without a notification, or requests a round. Returns whether functions may have changed. */
    boolean pollCommandStats() throws RetryLaterException, InterruptedException {
        if (!commandCountsByPrimary.keySet().containsAll(source.primaries())) {
            repairFeeds(); // a new primary causes a round below, and its feeds must be open before that
        }
        // Keyspace notifications can be switched off at run time, so check the setting again.
        if (feedKind == ChangeDetection.Kind.EVENTS
                && isFeedConfigVerified
                && !source.executeOnAll(ChangeDetection.GET_SETTING).stream()
                        .allMatch(ChangeDetection::sendsAllEvents)) {
            throw new RetryLaterException(Message.of("sync.source.events-disabled"));
        }
        List<Reply> infos = source.executeOnAll(RespCommand.INFO_COMMANDSTATS);
        Set<Unreported> unreported = new HashSet<>();
        for (int i = 0; i < infos.size(); i++) {
            CommandCounts current = CommandCounts.of(infos.get(i));
            CommandCounts before = commandCountsByPrimary.put(source.primaries().get(i), current);
            if (before != null) {
                unreported.addAll(current.unreportedChangesSince(before, feedKind));
            } else if (feedKind != ChangeDetection.Kind.NONE) {
                // A newly connected primary may have changed any key before its feeds were open.
                unreported.add(Unreported.EVERYTHING);
            }
        }
        if (unreported.contains(Unreported.EVERYTHING)) {
            rounds.onGap();
        } else if (unreported.contains(Unreported.FLUSH)) {
            rounds.onFlush();
        }
        for (Unreported keyKind : List.of(Unreported.STREAMS, Unreported.HYPERLOGLOGS)) {
            if (unreported.contains(keyKind) && !silentKeys.queueAllOfKind(keyKind, dirtyKeys)) {
                rounds.request(); // there are too many such keys to know them all
            }
        }
        return unreported.contains(Unreported.FUNCTIONS);
    }

    /** Returns when every change that the feeds should have reported by now is queued, or has a round requested for it. */
    void awaitNotifications() throws RetryLaterException, InterruptedException {
        awaitDelivery();
        repairFeeds();
    }

    /** Waits until every feed has delivered the notifications that the source has sent so far. */
    private void awaitDelivery() throws InterruptedException {
        feeds.values().forEach(NodeFeeds::beginFence);
        for (NodeFeeds node : feeds.values()) {
            node.awaitFence();
        }
    }

    /** Publishes the current method of change detection to other threads. */
    void publishTo(KeywiseProgress.WorkerProgress progress) {
        progress.setDetection(
                areFeedsTrusted() ? feedKind : ChangeDetection.Kind.NONE,
                provablySeesAllChanges() && silentKeys.isComplete());
    }

    /** Whether there are feeds, and they are relied on. Commands without a notification may still go unnoticed. */
    boolean areFeedsTrusted() {
        return trust == FeedTrust.TRUSTED;
    }

    /** Whether the feeds are trusted, and command statistics reveal what they omit. If not, only a round finds every change. */
    boolean seesAllChanges() {
        return areFeedsTrusted() && hasCommandStats();
    }

    /** As {@link #seesAllChanges}, and the trust rests on the source's settings, not merely on a round that found nothing amiss. */
    boolean provablySeesAllChanges() {
        return isFeedConfigVerified && seesAllChanges();
    }

    /**
     * Whether the feeds would be to blame if a round found an unreported change now. They would not if a gap or a flush could explain it,
     * or a FLUSHDB or SWAPDB that nobody can see without command statistics.
     */
    boolean canAuditFeeds() {
        return trust != FeedTrust.NONE && rounds.hasCompletedSinceGapOrFlush() && hasCommandStats();
    }

    private boolean hasCommandStats() {
        return commandCountsByPrimary.values().stream().allMatch(CommandCounts::areAvailable);
    }

    /** Relies on rounds alone from now on. Feeds that were trusted may have missed other changes too, which is a gap. */
    void distrustFeeds() {
        if (areFeedsTrusted()) {
            rounds.onGap();
        }
        trust = FeedTrust.NONE;
    }

    /** Call it when a complete round has found no unreported change. That proves the feeds only if every primary has reported some key. */
    void onAuditPassed() {
        if (trust == FeedTrust.UNPROVEN && feeds.values().stream().allMatch(NodeFeeds::hasReportedKeys)) {
            trust = FeedTrust.TRUSTED;
        }
    }

    @Override
    public void close() {
        feeds.values().forEach(NodeFeeds::close);
    }
}
