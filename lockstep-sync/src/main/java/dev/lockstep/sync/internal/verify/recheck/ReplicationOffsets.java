package dev.lockstep.sync.internal.verify.recheck;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.state.CopyRecord;
import dev.lockstep.sync.internal.transfer.state.CopyRegistry;
import dev.lockstep.sync.internal.transfer.state.ShardRecord;
import dev.lockstep.sync.internal.verify.recheck.TargetLag.Offsets;
import dev.lockstep.sync.internal.verify.side.Side;
import dev.lockstep.sync.internal.verify.side.SideInspector;
import dev.lockstep.topology.internal.InfoText;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** Reads how far the source's replication streams have come, and how much of them the target has. Not thread-safe. */
final class ReplicationOffsets {

    private final SideInspector source;
    private final SideInspector target;
    /** False for good once the target has refused to show sync's records, or they had an unknown format. */
    private boolean mayReadRecords = true;

    ReplicationOffsets(Side source, Side target) {
        this.source = new SideInspector(source);
        this.target = new SideInspector(target);
    }

    /** The offset of each shard by its replication id; none if nothing replicates from the source. */
    Map<String, Long> ofSource() throws InterruptedException {
        List<InfoText> shards = source.info("replication");
        boolean isReplicated =
                shards.stream().anyMatch(info -> isReplica(info) || info.number("connected_slaves", 0) > 0);
        return isReplicated ? offsets(shards) : Map.of();
    }

    /** The target's offsets in these streams: its own if it is a replica, else those that sync has stored in it. */
    Offsets ofTarget(Set<String> replicationIds) throws InterruptedException {
        if (replicationIds.isEmpty()) {
            return Offsets.NONE;
        }
        List<InfoText> replicas = target.info("replication").stream()
                .filter(ReplicationOffsets::isReplica)
                .toList();
        Map<String, Long> offsets = replicas.isEmpty() ? storedOffsets() : offsets(replicas);
        offsets.keySet().retainAll(replicationIds);
        return new Offsets(offsets, /* areCurrent= */ !replicas.isEmpty());
    }

    /** Reads the records of all copies into the target. Those of the unnamed copy also list the named ones. */
    private Map<String, Long> storedOffsets() throws InterruptedException {
        Map<String, Long> offsets = new HashMap<>();
        try {
            Reply unnamed = readRecords(MetadataKeys.UNNAMED);
            addOffsets(CopyRecord.parse(unnamed, MetadataKeys.UNNAMED), offsets);
            for (String name : CopyRegistry.Listing.of(unnamed, null).entries().keySet()) {
                MetadataKeys named = new MetadataKeys(name);
                addOffsets(CopyRecord.parse(readRecords(named), named), offsets);
            }
        } catch (OperatorNeededException unknownFormat) {
            mayReadRecords = false;
        }
        return offsets;
    }

    private Reply readRecords(MetadataKeys keys) throws InterruptedException {
        Reply records = mayReadRecords ? target.hash(keys.recordsKey()) : null;
        mayReadRecords = records != null;
        return records == null ? Reply.Nil.NIL : records;
    }

    private static void addOffsets(CopyRecord copy, Map<String, Long> offsets) {
        for (ShardRecord shard : copy.shards()) {
            if (!shard.isKeywise()) {
                offsets.merge(shard.replicationId(), shard.offset(), Math::min);
            }
        }
    }

    private static Map<String, Long> offsets(List<InfoText> servers) {
        Map<String, Long> offsets = new HashMap<>();
        for (InfoText info : servers) {
            String id = info.field("master_replid");
            if (id != null) {
                offsets.put(id, info.number("master_repl_offset", 0));
            }
        }
        return offsets;
    }

    private static boolean isReplica(InfoText info) {
        return info.field("master_link_status") != null;
    }
}
