package dev.lockstep.sync.internal.backup.recorder;

import dev.lockstep.format.internal.key.SlotSets;
import dev.lockstep.sync.internal.backup.archive.RecordedMoment;
import dev.lockstep.sync.internal.backup.archive.ShardSlots;
import dev.lockstep.sync.internal.transfer.server.SlotView;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.internal.NodeLine;
import java.time.Instant;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * One primary's state, read in a single transaction. The samples of all primaries combine into a moment of a backup.
 *
 * @param clusterNodes the reply to {@code CLUSTER NODES}; empty outside a Redis Cluster
 * @param migrationsIn how many keys it has received through {@code MIGRATE}
 * @param migrationsOut how often it has run {@code MIGRATE}
 */
record PrimarySample(Position position, long keyCount, String clusterNodes, long migrationsIn, long migrationsOut) {

    /** Whether each slot has exactly one owner, and none is migrating. */
    static boolean areSlotsStable(List<PrimarySample> samples) {
        BitSet owned = new BitSet();
        BitSet known = new BitSet();
        for (PrimarySample sample : samples) {
            SlotView view = SlotView.parse(sample.clusterNodes);
            if (!view.isStable() || view.owned().intersects(owned)) {
                return false;
            }
            owned.or(view.owned());
            view.others().values().forEach(known::or);
        }
        known.andNot(owned);
        return known.isEmpty();
    }

    /**
     * Picks one of two samples for each primary, so that the moment contains every migrating key. A key would be missed if its receiver was
     * sampled before the move and its sender after. So the second sample is used for each primary that received keys in between.
     *
     * @return null if such a primary has also sent keys
     */
    static @Nullable List<PrimarySample> mergeRounds(List<PrimarySample> first, List<PrimarySample> second) {
        List<PrimarySample> chosen = new ArrayList<>();
        for (int i = 0; i < first.size(); i++) {
            boolean received = first.get(i).migrationsIn != second.get(i).migrationsIn;
            if (received && first.get(i).migrationsOut != second.get(i).migrationsOut) {
                return null;
            }
            chosen.add((received ? second : first).get(i));
        }
        return chosen;
    }

    /** Combines the samples, giving each shard its owned and its importing slots. Returns null if an unsampled node has keys of a slot. */
    static @Nullable RecordedMoment toMoment(Instant time, List<PrimarySample> samples) {
        List<SlotView> views = samples.stream()
                .map(sample -> SlotView.parse(sample.clusterNodes))
                .toList();
        // First find the slots in which each node may have keys. A sender may see a migration before its receiver does.
        Map<String, BitSet> slotsByNodeId = new HashMap<>();
        views.forEach(view -> slotsByNodeId.put(view.id(), view.ownedOrImporting()));
        BitSet uncoveredSlots = new BitSet();
        for (int i = 0; i < views.size(); i++) {
            views.get(i).others().values().forEach(uncoveredSlots::or);
            for (Map.Entry<Integer, String> move : views.get(i).migrating().entrySet()) {
                BitSet receiver = slotsByNodeId.get(move.getValue());
                if (receiver != null) {
                    receiver.set(move.getKey());
                } else if (samples.get(i).seesAsPrimary(move.getValue())) {
                    return null;
                }
            }
        }
        // Then split those into owned and incoming slots. A node with neither is no shard of the moment.
        List<RecordedMoment.ShardState> shards = new ArrayList<>();
        for (int i = 0; i < views.size(); i++) {
            PrimarySample sample = samples.get(i);
            SlotView view = views.get(i);
            BitSet claimed = sample.clusterNodes.isEmpty() ? SlotSets.all() : view.owned();
            BitSet incoming = Objects.requireNonNull(slotsByNodeId.get(view.id()));
            incoming.andNot(claimed);
            BitSet owned = withoutHandedOver(claimed, i, samples, views);
            if (!owned.isEmpty() || !incoming.isEmpty()) {
                ShardSlots slots = new ShardSlots(SlotRange.of(owned), SlotRange.of(incoming));
                shards.add(new RecordedMoment.ShardState(sample.position, slots, sample.keyCount));
            }
        }
        shards.forEach(shard -> uncoveredSlots.andNot(shard.slots().all()));
        return uncoveredSlots.isEmpty() && !shards.isEmpty() ? new RecordedMoment(time, shards) : null;
    }

    /**
     * Drops the slots that another primary also claims with a higher configuration epoch. That happens at the end of an atomic migration,
     * until the former owner learns of it; the new owner has all the keys. A slot that still migrates key by key is kept.
     */
    private static BitSet withoutHandedOver(
            BitSet claimed, int index, List<PrimarySample> samples, List<SlotView> views) {
        BitSet kept = (BitSet) claimed.clone();
        for (int other = 0; other < views.size(); other++) {
            if (other != index
                    && views.get(other).owned().intersects(kept)
                    && samples.get(other).epoch() > samples.get(index).epoch()) {
                kept.andNot(views.get(other).owned());
            }
        }
        views.get(index).migrating().keySet().stream().filter(claimed::get).forEach(kept::set);
        return kept;
    }

    private long epoch() {
        return NodeLine.parseAll(clusterNodes).stream()
                .filter(NodeLine::isMyself)
                .mapToLong(NodeLine::epoch)
                .findFirst()
                .orElse(0);
    }

    /** Whether this primary sees a node as a living primary. A slot may still be marked as migrating to a node that is gone. */
    private boolean seesAsPrimary(String id) {
        return NodeLine.parseAll(clusterNodes).stream()
                .anyMatch(line -> line.id().equals(id)
                        && line.isPrimary()
                        && !line.flags().contains("fail"));
    }
}
