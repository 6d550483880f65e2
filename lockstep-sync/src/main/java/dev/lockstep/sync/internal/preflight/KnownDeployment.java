package dev.lockstep.sync.internal.preflight;

import dev.lockstep.sync.Preflight.Finding;
import dev.lockstep.sync.Preflight.Weight;
import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.key.OwnKeys;
import dev.lockstep.sync.internal.sink.CopyNotes.Note;
import dev.lockstep.sync.internal.sink.CopyRecord;
import dev.lockstep.sync.internal.sink.CopyRegister;
import dev.lockstep.sync.internal.sink.DeploymentIdentity;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.server.ServerFacts;
import dev.lockstep.sync.internal.server.ShardNodes;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.internal.ErrorCode;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * One side of a copy as it was found before the copy begins. Immutable.
 *
 * @param asTyped see {@link DeploymentIdentity#asTyped}
 * @param histories of its primaries, and those that they continue
 * @param storedRecord its record of the copy with the requested name
 * @param copies its records of all copies into it
 * @param listed its register of named copies
 * @param refusal how it refuses to show these records; null if it shows them
 */
public record KnownDeployment(
        String asTyped,
        DeploymentIdentity identity,
        Set<String> histories,
        CopyRecord storedRecord,
        Map<OwnKeys, CopyRecord> copies,
        CopyRegister.Listed listed,
        @Nullable String refusal) {

    /** Whether a copy into this server's deployment was stopped because its source had lost its data. */
    static boolean hasLossNote(ServerConnection first, OwnKeys own) throws RetryLaterException, InterruptedException {
        return first.askOrError("HGET", own.checkpoints(0), Note.LOST.name()).string() != null;
    }

    /** @param primaries their facts; the topology may still know one by the history that it had while it loaded its data */
    static KnownDeployment read(ServerAccess access, List<ServerFacts> primaries, OwnKeys own)
            throws RetryLaterException, InterruptedException {
        Set<String> histories = new HashSet<>();
        access.shards().forEach(shard -> histories.addAll(ShardNodes.histories(shard)));
        primaries.stream()
                .flatMap(server -> Stream.of(server.text("master_replid"), server.text("master_replid2")))
                .filter(history -> !history.matches("0*"))
                .forEach(histories::add);
        try (ServerConnection probe =
                access.probe(ShardNodes.primary(access.shards().get(0)).address())) {
            Reply records = askOwner(access, probe, "HGETALL", OwnKeys.UNNAMED.records());
            CopyRegister.Listed listed = CopyRegister.Listed.of(
                    records, own.isNamed() ? askOwner(access, probe, "GET", OwnKeys.UNNAMED.owner()) : null);
            Map<OwnKeys, CopyRecord> copies = new LinkedHashMap<>();
            copies.put(OwnKeys.UNNAMED, CopyRecord.of(records, OwnKeys.UNNAMED));
            for (String name : listed.entries().keySet()) {
                OwnKeys keysOfCopy = new OwnKeys(name);
                Reply record = askOwner(access, probe, "HGETALL", keysOfCopy.records());
                copies.put(keysOfCopy, CopyRecord.of(record, keysOfCopy));
            }
            String nodes = access.isSharded()
                    ? Readiness.ask(probe, CommandWords.of("CLUSTER", "NODES")).string()
                    : "";
            return new KnownDeployment(
                    DeploymentIdentity.asTyped(access.deployment()),
                    DeploymentIdentity.of(access, nodes == null ? "" : nodes),
                    histories,
                    copies.getOrDefault(own, CopyRecord.NOTHING),
                    copies,
                    listed,
                    records instanceof Reply.Failure failure
                            ? probe.node() + " does not say whether it is the target of a copy itself: "
                                    + failure.text()
                                    + (failure.is(ErrorCode.NOPERM)
                                            ? ". Grant its user +hgetall and ~" + OwnKeys.PREFIX + "*"
                                            : "")
                            : null);
        }
    }

    /** Reads a key of slot 0, also while that slot moves. Only a refusal that stays is returned as an error. */
    private static Reply askOwner(ServerAccess access, ServerConnection owner, String... words)
            throws RetryLaterException, InterruptedException {
        if (access.isSharded() && access.topology().shardOf(0) == null) {
            return Reply.Nil.NIL; // no copy can have left a record
        }
        CommandWords command = CommandWords.of(words);
        Reply reply = owner.askOrError(command);
        if (reply instanceof Reply.Failure failure && failure.is(ErrorCode.ASK)) {
            for (Shard shard : access.shards()) {
                try (ServerConnection other =
                        access.probe(ShardNodes.primary(shard).address())) {
                    Reply imported = other.askAll(List.of(CommandWords.of("ASKING"), command))
                            .get(1);
                    if (!(imported instanceof Reply.Failure)) {
                        return imported;
                    }
                }
            }
            // A user who may not call ASKING is refused for as long as the slot moves.
            return reply;
        }
        return Readiness.answer(reply, owner, command);
    }

    /**
     * Whether a copy came from this deployment: its history continues here, or one of its servers remains. A copy that names no
     * source counts too.
     */
    public boolean isSourceOf(CopyRecord copy) {
        DeploymentIdentity from = copy.source();
        return copy.continues(histories) || from == null || from.isSame(identity);
    }

    /** What the copies into this source, and into its target, mean for a copy with this selection. */
    List<Finding> besideOthers(KnownDeployment target, Selection selection) {
        List<Finding> findings = new ArrayList<>();
        for (KnownDeployment side : List.of(this, target)) {
            if (side.refusal != null) {
                findings.add(Finding.unchecked(side.refusal, ""));
            }
        }
        // Unless the two copies concern other keys, each write would circle for ever.
        copies.entrySet().stream()
                .filter(copy -> leadsBack(copy.getValue(), target, selection))
                .findFirst()
                .ifPresent(copy -> findings.add(new Finding(
                        Weight.FAILS,
                        "The source is itself a copy of the target, so that every write would go round for ever. If that copy has ended, "
                                + "delete the keys of the source that begin with "
                                + copy.getKey().prefix()
                                + "; a cut-over does it. If it goes on, choose keys that it leaves out",
                        "")));
        findings.addAll(target.sharing(selection));
        return findings;
    }

    private static boolean leadsBack(CopyRecord copy, KnownDeployment target, Selection selection) {
        DeploymentIdentity from = copy.source();
        boolean isBack = copy.continues(target.histories()) || (from != null && from.isSame(target.identity()));

        return isBack && selection.mayShareKeys(CopyRecord.parseSelection(copy.selection()));
    }

    /** What the other copies into this deployment mean for a new copy with this selection. */
    private List<Finding> sharing(Selection selection) {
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
