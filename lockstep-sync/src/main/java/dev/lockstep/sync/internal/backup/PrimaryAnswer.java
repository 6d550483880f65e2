package dev.lockstep.sync.internal.backup;

import dev.lockstep.sync.internal.archive.RecordedMoment;
import dev.lockstep.sync.internal.archive.ShardSlots;
import dev.lockstep.sync.internal.key.SlotSets;
import dev.lockstep.sync.internal.server.SlotView;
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
 * What one primary has answered for a moment, all within one transaction.
 *
 * @param nodes the text of {@code CLUSTER NODES}; empty unless it is a node of a Redis Cluster
 * @param keysIn how often {@code MIGRATE} has brought it a key
 * @param keysOut how often it has run {@code MIGRATE}
 */
record PrimaryAnswer(Position position, long keys, String nodes, long keysIn, long keysOut) {

    /** Whether these answers give each slot one owner, and none is marked as moving. */
    static boolean areAtRest(List<PrimaryAnswer> answers) {
        BitSet owned = new BitSet();
        BitSet known = new BitSet();
        for (PrimaryAnswer answer : answers) {
            SlotView view = SlotView.parse(answer.nodes);
            if (!view.isAtRest() || view.owned().intersects(owned)) {
                return false;
            }
            owned.or(view.owned());
            view.others().values().forEach(known::or);
        }
        known.andNot(owned);
        return known.isEmpty();
    }

    /**
     * Chooses one answer of each primary, so that the moment has every key that moves. It would miss a key if the receiver answered
     * before the move, and the giver after it. So this takes the second answer of each primary that received keys between the rounds.
     *
     * @return null if such a primary has also given keys away
     */
    static @Nullable List<PrimaryAnswer> withoutLoss(List<PrimaryAnswer> first, List<PrimaryAnswer> second) {
        List<PrimaryAnswer> chosen = new ArrayList<>();
        for (int i = 0; i < first.size(); i++) {
            boolean received = first.get(i).keysIn != second.get(i).keysIn;
            if (received && first.get(i).keysOut != second.get(i).keysOut) {
                return null;
            }
            chosen.add((received ? second : first).get(i));
        }
        return chosen;
    }

    /** Null if a slot, or a part of its keys, is with a node that has not answered. */
    static @Nullable RecordedMoment moment(Instant time, List<PrimaryAnswer> answers) {
        List<SlotView> views =
                answers.stream().map(answer -> SlotView.parse(answer.nodes)).toList();
        Map<String, BitSet> importing = new HashMap<>();
        views.forEach(view -> importing.put(view.id(), view.taken()));
        BitSet unseen = new BitSet();
        for (int i = 0; i < views.size(); i++) {
            views.get(i).others().values().forEach(unseen::or);
            for (Map.Entry<Integer, String> move : views.get(i).leaving().entrySet()) {
                BitSet receiver = importing.get(move.getValue());
                if (receiver != null) {
                    receiver.set(move.getKey());
                } else if (answers.get(i).seesAsPrimary(move.getValue())) {
                    return null;
                }
            }
        }
        List<RecordedMoment.Part> parts = new ArrayList<>();
        for (int i = 0; i < views.size(); i++) {
            BitSet owned = answers.get(i).nodes.isEmpty()
                    ? SlotSets.all()
                    : views.get(i).owned();
            BitSet coming = Objects.requireNonNull(importing.get(views.get(i).id()));
            coming.andNot(owned);
            if (!owned.isEmpty() || !coming.isEmpty()) {
                parts.add(new RecordedMoment.Part(
                        answers.get(i).position,
                        new ShardSlots(SlotRange.of(owned), SlotRange.of(coming)),
                        answers.get(i).keys));
            }
        }
        parts.forEach(part -> unseen.andNot(part.slots().all()));
        return unseen.isEmpty() && !parts.isEmpty() ? new RecordedMoment(time, parts) : null;
    }

    /** Whether this primary sees a node as a living primary. A slot may still be marked as migrating to a node that is gone. */
    private boolean seesAsPrimary(String id) {
        return NodeLine.parseAll(nodes).stream()
                .anyMatch(line -> line.id().equals(id)
                        && line.isPrimary()
                        && !line.flags().contains("fail"));
    }
}
