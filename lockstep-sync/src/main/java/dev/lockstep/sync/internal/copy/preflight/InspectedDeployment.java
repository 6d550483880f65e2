package dev.lockstep.sync.internal.copy.preflight;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.sync.Preflight.Finding;
import dev.lockstep.sync.Preflight.Weight;
import dev.lockstep.sync.internal.transfer.server.DeploymentIdentity;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.server.ServerFacts;
import dev.lockstep.sync.internal.transfer.server.ShardNodes;
import dev.lockstep.sync.internal.transfer.state.CopyRecord;
import dev.lockstep.sync.internal.transfer.state.CopyRegistry;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.internal.ErrorCode;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The identity of a source or target, and the state that copies into it have stored there, as read before a copy begins. Immutable.
 *
 * <p>A deployment is the target of either one unnamed copy or several named ones. Each copy stores its state under its own key prefix,
 * represented by {@link MetadataKeys}, which therefore also identifies the copy.
 *
 * @param configuredAddress the seed addresses and primary name, as the user gave them
 * @param replicationIds the current and previous replication IDs of the primaries
 * @param storedRecord the entry of {@code copies} that was requested in {@link #read}; empty if there is none
 * @param copies the progress record of every copy into this deployment
 * @param registry the list of named copies, which decides whether another copy may join them
 * @param refusal the error message if the deployment refuses to show these records; otherwise null
 */
public record InspectedDeployment(
        String configuredAddress,
        DeploymentIdentity identity,
        Set<String> replicationIds,
        CopyRecord storedRecord,
        Map<MetadataKeys, CopyRecord> copies,
        CopyRegistry.Listing registry,
        @Nullable String refusal) {

    /**
     * Reads a deployment's identity and records.
     *
     * @param primaries fresh INFO of the primaries, since the cached topology may have an outdated replication ID from when a primary was
     *     still loading
     * @param metadataKeys identifies the copy whose record becomes {@code storedRecord}
     */
    static InspectedDeployment read(ServerAccess access, List<ServerFacts> primaries, MetadataKeys metadataKeys)
            throws RetryLaterException, InterruptedException {
        Set<String> replicationIds = replicationIdsOf(access, primaries);
        try (ServerConnection probe = access.probePrimary(access.shards().get(0))) {
            // This hash has the records of the unnamed copy, and also the list of the named ones.
            Reply records = readFromSlotZero(access, probe, "HGETALL", MetadataKeys.UNNAMED.recordsKey());
            // A named copy must not start while an unnamed one runs, which that lease would show.
            Reply unnamedLease = metadataKeys.isNamed()
                    ? readFromSlotZero(access, probe, "GET", MetadataKeys.UNNAMED.leaseOwnerKey())
                    : null;
            CopyRegistry.Listing registry = CopyRegistry.Listing.of(records, unnamedLease);
            Map<MetadataKeys, CopyRecord> copies = new LinkedHashMap<>();
            copies.put(MetadataKeys.UNNAMED, CopyRecord.parse(records, MetadataKeys.UNNAMED));
            for (String name : registry.entries().keySet()) {
                MetadataKeys keysOfCopy = new MetadataKeys(name);
                Reply record = readFromSlotZero(access, probe, "HGETALL", keysOfCopy.recordsKey());
                copies.put(keysOfCopy, CopyRecord.parse(record, keysOfCopy));
            }
            return new InspectedDeployment(
                    DeploymentIdentity.configuredAddress(access.deployment()),
                    DeploymentIdentity.of(access, access.isSharded() ? readClusterNodes(probe) : ""),
                    replicationIds,
                    copies.getOrDefault(metadataKeys, CopyRecord.EMPTY),
                    copies,
                    registry,
                    records instanceof Reply.Failure failure ? describeRefusal(probe, failure) : null);
        }
    }

    private static Set<String> replicationIdsOf(ServerAccess access, List<ServerFacts> primaries) {
        Set<String> replicationIds = new HashSet<>();
        access.shards().forEach(shard -> replicationIds.addAll(ShardNodes.replicationIds(shard)));
        primaries.stream()
                .flatMap(server -> Stream.of(server.text("master_replid"), server.text("master_replid2")))
                .filter(replicationId -> !replicationId.matches("0*")) // missing, or unset
                .forEach(replicationIds::add);
        return replicationIds;
    }

    private static String readClusterNodes(ServerConnection node) throws RetryLaterException, InterruptedException {
        return Objects.requireNonNullElse(
                Readiness.call(node, RespCommand.of("CLUSTER", "NODES")).string(), "");
    }

    private static String describeRefusal(ServerConnection probe, Reply.Failure failure) {
        return "Cannot check for a replication loop, because the sync metadata on " + probe.node()
                + " cannot be read: " + failure.text()
                + (failure.is(ErrorCode.NOPERM)
                        ? ". On that server, grant the user +hgetall and ~" + MetadataKeys.PREFIX + "*"
                        : "");
    }

    /** Reads a key of slot 0, even while that slot migrates. Only a permanent error is returned as a reply. */
    private static Reply readFromSlotZero(ServerAccess access, ServerConnection owner, String... args)
            throws RetryLaterException, InterruptedException {
        if (access.isSharded() && access.topology().shardOf(0) == null) {
            return Reply.Nil.NIL; // no copy can have left a record
        }
        RespCommand command = RespCommand.of(args);
        Reply reply = owner.callOrError(command);
        if (reply instanceof Reply.Failure failure && failure.is(ErrorCode.ASK)) { // find the importing node
            for (Shard shard : access.shards()) {
                try (ServerConnection other = access.probePrimary(shard)) {
                    Reply imported = other.callAll(List.of(RespCommand.of("ASKING"), command))
                            .get(1);
                    if (!(imported instanceof Reply.Failure)) {
                        return imported;
                    }
                }
            }
            // A user who may not call ASKING is refused for as long as the slot moves.
            return reply;
        }
        return Readiness.throwIfTransient(reply, owner, command);
    }

    /**
     * Whether this deployment is the source of a recorded copy: the record has one of its replication IDs, or names one of its servers.
     * Also true if the record names no source.
     */
    public boolean isSourceOf(CopyRecord copy) {
        DeploymentIdentity copySource = copy.source();
        return copy.hasAnyReplicationId(replicationIds) || copySource == null || copySource.isSame(identity);
    }

    /**
     * Checks a new copy from this deployment to {@code target} against the existing copies: it must not form a loop with a copy in the
     * opposite direction, nor conflict with other copies into the target.
     */
    List<Finding> checkOtherCopies(InspectedDeployment target, KeySelection selection) {
        List<Finding> findings = new ArrayList<>();
        for (InspectedDeployment side : List.of(this, target)) {
            if (side.refusal != null) {
                findings.add(Finding.unchecked(side.refusal, ""));
            }
        }
        // If this source is itself copied from the target, each write to a key that both copies select loops for ever.
        copies.entrySet().stream()
                .filter(copy -> formsLoop(copy.getValue(), target, selection))
                .findFirst()
                .ifPresent(copy -> findings.add(new Finding(
                        Weight.FAILS,
                        "The source is itself a copy of the target, so every write would be replicated in an endless"
                                + " loop. End the sync in the opposite direction first, with lockstep cut-over (add --source-lost"
                                + " if its source is gone). If that sync has already ended, delete its leftover keys (prefix "
                                + copy.getKey().prefix()
                                + ") from the source. Two-way sync works only with disjoint sets of keys",
                        "")));
        findings.addAll(target.checkSharedTarget(selection));
        return findings;
    }

    private static boolean formsLoop(CopyRecord copy, InspectedDeployment target, KeySelection selection) {
        DeploymentIdentity copySource = copy.source();
        boolean isFromTarget = copy.hasAnyReplicationId(target.replicationIds())
                || (copySource != null && copySource.isSame(target.identity()));
        return isFromTarget && selection.mayShareKeys(CopyRecord.parseSelection(copy.selection()));
    }

    /** Checks whether a new copy with this selection may share this deployment, as its target, with the copies registered there. */
    private List<Finding> checkSharedTarget(KeySelection selection) {
        String rejection = registry.rejectionReason(selection);
        if (rejection != null) {
            return List.of(new Finding(Weight.FAILS, rejection, ""));
        }
        List<String> others = registry.otherNames(selection.metadataKeys());
        return others.isEmpty()
                ? List.of()
                : List.of(new Finding(
                        Weight.OK,
                        "The selected keys do not overlap with those of the other sync jobs on this target: "
                                + String.join(", ", others),
                        ""));
    }
}
