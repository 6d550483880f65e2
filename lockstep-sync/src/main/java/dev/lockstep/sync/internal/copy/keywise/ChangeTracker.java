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
 * Finds the source keys that a key-by-key copy must read again. Change feeds add keys to the dirty-key queue, and command statistics reveal
 * changes that feeds omit. After a gap it requests a round. Serves one worker until it reconnects, and is confined to its thread.
 */
final class ChangeTracker implements AutoCloseable {

    private enum FeedTrust {
        /** The feeds may be switched off, or report only some commands. */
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
    /** Records the keys written since a reported flush. Any other key that still exists shows that its database was not flushed. */
    private final FlushTracker flushes = new FlushTracker();

    private final DirtyKeyQueue dirtyKeys;
    /** The streams and HyperLogLogs, which can change without a notification. */
    private final SilentlyChangingKeys silentKeys;

    private final RoundSchedule rounds;
    private final ChangeDetection.Kind feedKind;
    private final ServerAccess access;
    /** The two redundant feed connections to each primary. */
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
        if (feeds.size() > source.primaries().size()
                || commandCountsByPrimary.size() > source.primaries().size()) {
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

    /** Replaces broken feeds, and requests a round if reports may be missing. */
    void repairFeeds() throws RetryLaterException, InterruptedException {
        syncFeedsWithPrimaries();
        boolean wasFlushReported = flushes.advance();
        if (wasFlushReported && !flushesSparedCopiedDatabases()) {
            rounds.onFlush();
        }
        // There is a gap if all feeds of a primary were down, or if the queue has dropped its entries.
        boolean gap = false;
        for (NodeFeeds node : feeds.values()) {
            gap |= node.repair();
        }
        if (dirtyKeys.takeGap() || gap) {
            rounds.onGap();
        }
    }

    /**
     * Whether the latest flushes have certainly emptied only databases that are not copied. A flush notification names no database, so this
     * samples each copied database for a key that is older than the flush. A feed that fails here causes a gap.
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
        awaitFence();
        return pages.stream().allMatch(page -> page.stream().anyMatch(key -> flushes.predatesFlush(key.name())));
    }

    /** Call it each second, after {@link #readCounters} has shown that the primaries answer. Returns whether all feeds had answered. */
    boolean pingFeeds() {
        boolean hadAnswered = feeds.values().stream().allMatch(NodeFeeds::hasAnswered);
        feeds.values().forEach(NodeFeeds::ping);
        return hadAnswered;
    }

    /**
     * Reads the source's command statistics, and queues the keys that may have changed unreported. Returns whether functions may have
     * changed.
     */
    boolean readCounters() throws RetryLaterException, InterruptedException {
        if (!commandCountsByPrimary.keySet().containsAll(source.primaries())) {
            repairFeeds(); // its feeds must be open before the round that a new primary causes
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
        // Queue all keys of each affected kind. If there were too many of them to track, only a round finds the
        // changes.
        for (Unreported keyKind : List.of(Unreported.STREAMS, Unreported.HYPERLOGLOGS)) {
            if (unreported.contains(keyKind) && !silentKeys.queueAllOfKind(keyKind, dirtyKeys)) {
                rounds.request();
            }
        }
        return unreported.contains(Unreported.FUNCTIONS);
    }

    /** A barrier: returns when every earlier change is in the dirty-key queue, or a round has been requested for it. */
    void awaitNotifications() throws RetryLaterException, InterruptedException {
        awaitFence();
        repairFeeds();
    }

    /** Waits until every feed has delivered the notifications that the source has sent so far. */
    private void awaitFence() throws InterruptedException {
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

    /** Whether the feeds are taken to report each change that their kind can report. */
    boolean areFeedsTrusted() {
        return trust == FeedTrust.TRUSTED;
    }

    /** Whether feeds and command counts together reveal every change. If not, only a round does. */
    boolean seesAllChanges() {
        return areFeedsTrusted() && commandCountsByPrimary.values().stream().allMatch(CommandCounts::areAvailable);
    }

    /** As {@link #seesAllChanges}, and the source's settings confirm it. Otherwise events may be on for some commands only. */
    boolean provablySeesAllChanges() {
        return isFeedConfigVerified && seesAllChanges();
    }

    /**
     * Whether a round can test the feeds: whether a change that the round finds, and that no feed reported, proves the feeds unreliable. It
     * does not if a gap or flush is still unrepaired, or without command counts, when FLUSHDB or SWAPDB may be the cause.
     */
    boolean canAuditFeeds() {
        return trust != FeedTrust.NONE
                && rounds.hasCompletedSinceGapOrFlush()
                && commandCountsByPrimary.values().stream().allMatch(CommandCounts::areAvailable);
    }

    void distrustFeeds() {
        trust = FeedTrust.NONE;
    }

    /**
     * Call this when a complete round has found no unreported change. Unproven feeds become trusted if every primary has reported a key.
     */
    void trustFeeds() {
        if (trust == FeedTrust.UNPROVEN && feeds.values().stream().allMatch(NodeFeeds::hasReportedKeys)) {
            trust = FeedTrust.TRUSTED;
        }
    }

    @Override
    public void close() {
        feeds.values().forEach(NodeFeeds::close);
    }
}
