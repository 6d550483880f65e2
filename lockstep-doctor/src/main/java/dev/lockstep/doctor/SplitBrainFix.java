package dev.lockstep.doctor;

import dev.lockstep.topology.Message;
import dev.lockstep.topology.Message.Separator;
import dev.lockstep.topology.ReplicationInfo;
import java.util.List;

/**
 * Builds the suggested fix for several servers of one group that all report being the primary. It compares their keys and replication
 * offsets to find one that has all data; otherwise the operator must choose.
 *
 * @param primaries the first stays the primary if the choice makes no difference
 */
record SplitBrainFix(ObservedFacts facts, List<Server> primaries) {

    /** The fix that leaves one of them as the primary. */
    FixText text() {
        if (primaries.stream().anyMatch(server -> server.keys() < 0)) {
            return FixText.of(Message.of("doctor.split-brain.unknown"));
        }
        for (Server winner : primaries) {
            if (primaries.stream().allMatch(other -> other.equals(winner) || hasNothingBeyond(other, winner))) {
                return FixText.of(Message.of("doctor.split-brain.winner", winner.where(), describeKeys(winner)))
                        .add(PromotionCommands.translationWarning(facts))
                        .addOptIn(Message.of("doctor.split-brain.demote", winner.where()), makePrimary(winner))
                        .add(PromotionCommands.PERSIST_ROLES_ADVICE);
            }
        }
        return optionsForOperator();
    }

    /** Whether {@code one} is empty, or has no writes after the point at which the two replication streams forked. */
    private static boolean hasNothingBeyond(Server one, Server other) {
        ReplicationInfo own = one.node().info();
        ReplicationInfo theirs = other.node().info();
        if (one.keys() == 0) {
            return true;
        }
        // Without a backlog a server does not count its writes.
        if (own == null || theirs == null || !own.backlogActive()) {
            return false;
        }
        long offset = own.position().offset();
        // Either the other server forked from this one, or the reverse.
        boolean replaced =
                own.position().replicationId().equals(theirs.parentReplicationId()) && offset <= theirs.forkOffset();
        boolean promoted = theirs.position().replicationId().equals(own.parentReplicationId())
                && offset <= own.forkOffset()
                && offset <= theirs.position().offset();
        return replaced || promoted;
    }

    private FixText optionsForOperator() {
        FixText fix = FixText.of(
                facts.sentinels().isEmpty()
                        ? Message.of("doctor.split-brain.choose")
                        : Message.of(
                                "doctor.split-brain.sentinels",
                                primaries.getFirst().where()));
        List<Server> withData =
                primaries.stream().filter(server -> server.keys() > 0).toList();
        // The first server stays the primary, and the sentinels may demote the others at any moment. So these are saved
        // first.
        for (Server source : withData.reversed()) {
            // With the time in its name, a second paste does not overwrite what the first one has saved.
            String file = source.address().toString().replaceAll("[^\\w.-]", "-") + "-$(date +%s).rdb";
            fix.addCommands(source.cliCommand("--rdb " + file));
        }
        fix.add(PromotionCommands.translationWarning(facts));
        for (Server winner : withData) {
            Message lost = withData.stream()
                    .filter(other -> !other.equals(winner))
                    .map(other -> Message.of("doctor.split-brain.keys-of", describeKeys(other), other.where()))
                    .collect(Message.joining(Separator.AND));
            fix.addOptIn(
                    Message.of("doctor.split-brain.keep", winner.where(), describeKeys(winner), lost),
                    makePrimary(winner));
        }
        return fix.add(PromotionCommands.PERSIST_ROLES_ADVICE);
    }

    /** Updates the sentinels first, or they would make the chosen server a replica of the primary that they still name. */
    private FixText makePrimary(Server winner) {
        String announcement = PromotionCommands.announceToSentinels(facts, winner.address());
        FixText demote = primaries.stream()
                .filter(other -> !other.equals(winner))
                .map(other -> PromotionCommands.replicaOf(other, winner.address()))
                .collect(FixText.joining());
        return announcement.isEmpty()
                ? demote
                : new FixText()
                        .addOptIn(Message.of("doctor.split-brain.announce", winner.where()), announcement)
                        .addOptIn(Message.of("doctor.split-brain.then-demote"), demote);
    }

    private static Message describeKeys(Server server) {
        return Server.formatKeys(server.keys());
    }
}
