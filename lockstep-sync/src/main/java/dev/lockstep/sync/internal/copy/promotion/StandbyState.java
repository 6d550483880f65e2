package dev.lockstep.sync.internal.copy.promotion;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.DivergenceException;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.format.internal.key.SlotSets;
import dev.lockstep.sync.PromotionResult.Shard;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.state.Canaries;
import dev.lockstep.sync.internal.transfer.state.CopyMetadata;
import dev.lockstep.sync.internal.transfer.state.CutOverMark;
import dev.lockstep.sync.internal.transfer.state.EvictionDetector;
import dev.lockstep.sync.internal.transfer.state.ShardRecord;
import dev.lockstep.sync.internal.transfer.state.ShardRecord.Phase;
import dev.lockstep.sync.internal.transfer.state.SlotAssignment;
import dev.lockstep.sync.internal.transfer.state.TargetStore;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import dev.lockstep.topology.SlotRange;
import java.time.Instant;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * What a target has of its source, by the copy's records. A promotion replaces the records with this, so that it can be repeated.
 */
record StandbyState(List<Shard> shards, Pending pending) {

    /** The first step that a promotion has left to do. The names are stored. */
    enum Pending {
        /** Some keys may have expiry times with grace. */
        EXPIRY_TIMES,
        CLEANUP,
        NONE
    }

    private static final String UNFINISHED = "the full copy has not finished";

    private static final String TIME_FIELD = "time";
    private static final String SHARDS_FIELD = "shards";
    private static final String PENDING_FIELD = "pending";

    /** Reads the records of a copy, and checks that the target still has what they claim. It changes nothing. */
    static StandbyState inspect(TargetNodes primaries) throws RetryLaterException, InterruptedException {
        TargetStore store = new TargetStore(primaries);
        SlotAssignment assignment = SlotAssignment.read(store.connection(), store.metadataKeys());
        List<Shard> shards = new ArrayList<>();
        BitSet uncovered = SlotSets.all();
        boolean isLive = true;
        for (ShardRecord record : store.readCopyRecord().shards()) {
            if (record.isKeywise() && record.phase() == Phase.DIVERGED) {
                continue; // it only identifies a source shard
            }
            BitSet slots = slotsOf(record, assignment);
            CopyMetadata metadata = new CopyMetadata(store, record.shardNumber());
            ShardRecord held = record;
            String problem = switch (record.phase()) {
                case COPY -> UNFINISHED;
                case DIVERGED -> "the target diverged from the source, and has not been resynced";
                case CATCH_UP, BEHIND, LIVE -> "";
            };
            boolean isTimeValid = false;
            try {
                if (problem.isEmpty()) {
                    held = new Canaries(primaries, record).check();
                    EvictionDetector evictions = new EvictionDetector(primaries, metadata);
                    if (metadata.read(CopyMetadata.Field.EVICTED) != null) { // or the check would write it
                        evictions.check();
                    }
                    // After a restart, a server may lack writes that the stored time claims. A key-by-key copy has no
                    // offsets that would show this, and does not wait for replicas.
                    isTimeValid = record.isKeywise() ? evictions.knowsAllPrimaries() : held.offset() == record.offset();
                }
            } catch (DivergenceException e) {
                problem = String.valueOf(e.getMessage());
            }
            // The keys of a shard that holds no slot yet are in the target from their former shards, whose times allow
            // for it.
            if (!slots.isEmpty()) {
                shards.add(new Shard(SlotRange.of(slots), isTimeValid ? metadata.readSyncedTime() : null, problem));
            }
            uncovered.andNot(slots);
            isLive &= problem.isEmpty() && held.phase() == Phase.LIVE;
        }
        if (!uncovered.isEmpty()) {
            shards.add(new Shard(SlotRange.of(uncovered), null, "the target has no record of a full copy"));
        }
        shards.sort(Comparator.comparingInt(
                shard -> shard.slots().isEmpty() ? -1 : shard.slots().getFirst().first()));
        return new StandbyState(shards, isLive && uncovered.isEmpty() ? Pending.CLEANUP : Pending.EXPIRY_TIMES);
    }

    /** A key-by-key copy has one record for all slots of a process. */
    private static BitSet slotsOf(ShardRecord record, @Nullable SlotAssignment assignment) {
        if (!record.isKeywise()) {
            return SlotRange.toSet(record.slots());
        }
        if (assignment == null) {
            return SlotSets.all();
        }
        return assignment.members().stream()
                .filter(member -> member.owns(record.shardNumber()))
                .map(assignment::slotsOf)
                .findFirst()
                .orElseGet(BitSet::new);
    }

    boolean isComplete() {
        return shards.stream().allMatch(Shard::isComplete);
    }

    /** Each shard is a line with its slots, its time and its problem. */
    RespCommand writeCommand(MetadataKeys keys, CutOverMark mark) {
        String lines = shards.stream()
                .map(shard -> ShardRecord.formatRanges(shard.slots()) + " "
                        + (shard.syncedUntil() == null ? "" : shard.syncedUntil()) + " " + shard.problem())
                .collect(Collectors.joining("\n"));
        return RespCommand.of(
                "HSET",
                keys.promotionKey(),
                TIME_FIELD,
                mark.time().toString(),
                SHARDS_FIELD,
                lines,
                PENDING_FIELD,
                pending.name());
    }

    static RespCommand finishCommand(MetadataKeys keys) {
        return RespCommand.of("HSET", keys.promotionKey(), PENDING_FIELD, Pending.NONE.name());
    }

    /** What was stored with this mark; null if the mark is not that of a promotion. */
    static @Nullable StandbyState read(ServerConnection node, MetadataKeys keys, CutOverMark mark)
            throws RetryLaterException, InterruptedException {
        Map<String, Reply> fields = node.call("HGETALL", keys.promotionKey()).fields();
        if (!mark.time().toString().equals(text(fields, TIME_FIELD))) {
            return null;
        }
        try {
            List<Shard> shards = String.valueOf(text(fields, SHARDS_FIELD))
                    .lines()
                    .map(line -> line.split(" ", 3))
                    .map(parts -> new Shard(
                            ShardRecord.parseRanges(parts[0]),
                            parts[1].isEmpty() ? null : Instant.parse(parts[1]),
                            parts[2]))
                    .toList();
            return new StandbyState(shards, Pending.valueOf(String.valueOf(text(fields, PENDING_FIELD))));
        } catch (RuntimeException e) {
            throw new OperatorNeededException(
                    "The target was promoted at " + mark.time() + ", but its key " + keys.promotionKey()
                            + " cannot be parsed. Use the version of Lockstep that promoted it",
                    e);
        }
    }

    private static @Nullable String text(Map<String, Reply> fields, String name) {
        return fields.getOrDefault(name, Reply.Nil.NIL).string();
    }
}
