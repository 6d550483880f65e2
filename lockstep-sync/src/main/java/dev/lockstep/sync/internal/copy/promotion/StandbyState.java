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
 * How complete and how recent the target's data is, for each source shard. A promotion derives this from the copy's records, and stores it
 * when it deletes them. A repeated run reads it to report the same result, and to do what is still pending.
 */
record StandbyState(List<Shard> shards, Pending pending) {

    /** The first step that a promotion has left to do after it has marked the target. The names are stored. */
    enum Pending {
        /** Take the expiry grace off the keys, which they may have unless all shards were live. */
        EXPIRY_TIMES,
        /** Delete the remaining metadata keys. */
        CLEANUP,
        NONE
    }

    /**
     * @param problem why the shard's data is incomplete; empty if it is complete
     * @param isSyncedTimeValid whether the target still has all writes up to the time that the copy has stored
     */
    private record Verdict(String problem, boolean isLive, boolean isSyncedTimeValid) {
        static Verdict incomplete(String problem) {
            return new Verdict(problem, /* isLive= */ false, /* isSyncedTimeValid= */ false);
        }
    }

    private static final String TIME_FIELD = "time";
    private static final String SHARDS_FIELD = "shards";
    private static final String PENDING_FIELD = "pending";

    /** Reads the records of a copy, and checks that the target still has what they claim. It changes nothing. */
    static StandbyState inspect(TargetNodes primaries) throws RetryLaterException, InterruptedException {
        TargetStore store = new TargetStore(primaries);
        SlotAssignment assignment = SlotAssignment.read(store.connection(), store.metadataKeys());
        List<Shard> shards = new ArrayList<>();
        BitSet uncovered = SlotSets.all();
        boolean areAllLive = true;
        for (ShardRecord record : store.readCopyRecord().shards()) {
            if (record.isKeywise() && record.phase() == Phase.DIVERGED) {
                continue; // such a record only stores the replication ID of a source shard
            }
            BitSet slots = slotsOf(record, assignment);
            CopyMetadata metadata = new CopyMetadata(store, record.shardNumber());
            Verdict verdict = switch (record.phase()) {
                case COPY -> Verdict.incomplete("the full copy has not finished");
                case DIVERGED -> Verdict.incomplete("the target diverged from the source, and has not been resynced");
                case CATCH_UP, BEHIND, LIVE -> checkDataIsThere(primaries, record, metadata);
            };
            // A new shard is not listed until it has slots. Until then, their former shards answer for their keys.
            if (!slots.isEmpty()) {
                Instant syncedUntil = verdict.isSyncedTimeValid() ? metadata.readSyncedTime() : null;
                shards.add(new Shard(SlotRange.of(slots), syncedUntil, verdict.problem()));
            }
            uncovered.andNot(slots);
            areAllLive &= verdict.isLive();
        }
        if (!uncovered.isEmpty()) {
            shards.add(new Shard(
                    SlotRange.of(uncovered), /* syncedUntil= */ null, "the target has no record of a full copy"));
        }
        shards.sort(Comparator.comparingInt(
                shard -> shard.slots().isEmpty() ? -1 : shard.slots().getFirst().first()));
        return new StandbyState(shards, areAllLive && uncovered.isEmpty() ? Pending.CLEANUP : Pending.EXPIRY_TIMES);
    }

    /** Checks whether the target has lost data since the record was written: by a flush, a restart or evictions. */
    private static Verdict checkDataIsThere(TargetNodes primaries, ShardRecord record, CopyMetadata metadata)
            throws RetryLaterException, InterruptedException {
        try {
            // Each server has a copy of the record beside its canaries, which is older if it has restarted from a file.
            ShardRecord earliestCopy = new Canaries(primaries, record).check();
            // The copy has stored the run ID and the eviction count of each primary. If it has not, check() would store
            // them now, and an inspection must not write.
            EvictionDetector evictions = new EvictionDetector(primaries, metadata);
            if (metadata.read(CopyMetadata.Field.EVICTED) != null) {
                evictions.check();
            }
            // A key-by-key copy has no offsets that would show lost writes, and does not wait for replicas. So its time
            // holds only if every primary has a stored run ID, which rules out a restart and a failover.
            boolean isSyncedTimeValid =
                    record.isKeywise() ? evictions.knowsAllPrimaries() : earliestCopy.offset() == record.offset();
            return new Verdict(/* problem= */ "", earliestCopy.phase() == Phase.LIVE, isSyncedTimeValid);
        } catch (DivergenceException e) { // a canary is missing, or keys were evicted
            return Verdict.incomplete(String.valueOf(e.getMessage()));
        }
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

    /** Stores this state in a hash, with the time of its mark. Each shard is a line "slots time problem"; the last two may be empty. */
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
