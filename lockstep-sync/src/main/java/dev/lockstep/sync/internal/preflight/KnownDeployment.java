package dev.lockstep.sync.internal.preflight;

import dev.lockstep.sync.Preflight.Finding;
import dev.lockstep.sync.Preflight.Weight;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.key.OwnKeys;
import dev.lockstep.sync.internal.outlet.CopyNotes.Note;
import dev.lockstep.sync.internal.outlet.CopyRecord;
import dev.lockstep.sync.internal.outlet.CopyRegister;
import dev.lockstep.sync.internal.outlet.DeploymentIdentity;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.server.ShardNodes;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import dev.lockstep.topology.internal.ErrorCode;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One side of a copy as it was found before the copy begins. Immutable.
 *
 * @param asTyped see {@link DeploymentIdentity#asTyped}
 * @param histories of its primaries, and those that they continue
 * @param storedRecord its record of the copy with the requested name
 * @param copies its records of all copies into it
 * @param listed its register of named copies
 */
public record KnownDeployment(
        String asTyped,
        DeploymentIdentity identity,
        Set<String> histories,
        CopyRecord storedRecord,
        Map<OwnKeys, CopyRecord> copies,
        CopyRegister.Listed listed) {

    private static final Logger LOG = LoggerFactory.getLogger(KnownDeployment.class);

    /** Whether a copy into this server's deployment was stopped because its source had lost its data. */
    static boolean hasLossNote(ServerConnection first, OwnKeys own) throws RetryLaterException, InterruptedException {
        return first.askOrError("HGET", own.checkpoints(0), Note.LOST.name()).string() != null;
    }

    static KnownDeployment read(ServerAccess access, OwnKeys own) throws RetryLaterException, InterruptedException {
        Set<String> histories = new HashSet<>();
        access.shards().forEach(shard -> histories.addAll(ShardNodes.histories(shard)));
        try (ServerConnection probe =
                access.probe(ShardNodes.primary(access.shards().get(0)).address())) {
            Reply records = probe.askOrError("HGETALL", OwnKeys.UNNAMED.records());
            if (records instanceof Reply.Failure refusal) {
                LOG.warn(
                        "{} does not say whether it is the target of a copy itself: {}{}",
                        probe.node(),
                        refusal.text(),
                        refusal.is(ErrorCode.NOPERM) ? ". Grant its user +hgetall and ~" + OwnKeys.PREFIX + "*" : "");
            }
            CopyRegister.Listed listed = CopyRegister.Listed.of(
                    records, own.isNamed() ? probe.askOrError("GET", OwnKeys.UNNAMED.owner()) : null);
            Map<OwnKeys, CopyRecord> copies = new LinkedHashMap<>();
            copies.put(OwnKeys.UNNAMED, CopyRecord.of(records, OwnKeys.UNNAMED));
            for (String name : listed.entries().keySet()) {
                OwnKeys keysOfCopy = new OwnKeys(name);
                copies.put(keysOfCopy, CopyRecord.of(probe.askOrError("HGETALL", keysOfCopy.records()), keysOfCopy));
            }
            String nodes =
                    access.isSharded() ? probe.askOrError("CLUSTER", "NODES").string() : "";
            return new KnownDeployment(
                    DeploymentIdentity.asTyped(access.deployment()),
                    DeploymentIdentity.of(access, nodes == null ? "" : nodes),
                    histories,
                    copies.getOrDefault(own, CopyRecord.NOTHING),
                    copies,
                    listed);
        }
    }

    /**
     * Whether a copy came from this deployment: its history continues here, or one of its servers remains. A copy that names no
     * source counts too.
     */
    public boolean isSourceOf(CopyRecord copy) {
        DeploymentIdentity from = copy.source();
        return copy.continues(histories) || from == null || from.isSame(identity);
    }

    /**
     * The objection if this deployment is itself a copy of the target, so that each write would circle for ever. Null if it is not,
     * or if that copy concerns other keys.
     */
    @Nullable
    String circleWith(KnownDeployment target, Selection selection) {
        for (Map.Entry<OwnKeys, CopyRecord> copy : copies.entrySet()) {
            if (leadsBack(copy.getValue(), target, selection)) {
                return "The source is itself a copy of the target, so that every write would go round for ever. If that copy has ended, "
                        + "delete the keys of the source that begin with "
                        + copy.getKey().prefix()
                        + "; a cut-over does it. If it goes on, choose keys that it leaves out";
            }
        }
        return null;
    }

    private static boolean leadsBack(CopyRecord copy, KnownDeployment target, Selection selection) {
        DeploymentIdentity from = copy.source();
        boolean isBack = copy.continues(target.histories()) || (from != null && from.isSame(target.identity()));

        return isBack && selection.mayShareKeys(CopyRecord.parseSelection(copy.selection()));
    }

    /** What the other copies into this deployment mean for a new copy with this selection. */
    List<Finding> sharing(Selection selection) {
        String objection = listed.objection(selection);
        if (objection != null) {
            return List.of(new Finding(Weight.FAILS, objection, ""));
        }
        List<String> others = listed.besides(selection.own());
        return others.isEmpty()
                ? List.of()
                : List.of(new Finding(Weight.OK, "No key of this copy can meet one of the copies " + others, ""));
    }
}
