package dev.lockstep.doctor;

import dev.lockstep.topology.Message;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.RedisCli;
import java.util.List;
import java.util.Objects;
import java.util.stream.Collectors;

/** Builds the shell commands with which an operator promotes a server by hand. It runs nothing. */
final class PromotionCommands {

    static final Message PERSIST_ROLES_ADVICE = Message.of("doctor.roles.persist");

    private PromotionCommands() {}

    /** Warns that the servers may not reach the addresses in the commands that follow. Empty unless the URI translates addresses. */
    static FixText translationWarning(ObservedFacts facts) {
        return facts.isTranslated() ? FixText.of(Message.of("doctor.roles.translated")) : new FixText();
    }

    /** The command that makes a server a replica, which replaces its data. */
    static FixText replicaOf(Server follower, NodeAddress primary) {
        return follower.withPersistStep(follower.cliCommand(replicaOfCommand(primary)), PersistSteps.ROLE);
    }

    static String replicaOfCommand(NodeAddress primary) {
        return "REPLICAOF " + RedisCli.quoted(primary.host()) + " " + primary.port();
    }

    /**
     * The commands that make all reachable sentinels name this primary. Empty if they already do, or if there is only one.
     *
     * <p>They publish the hello message with which sentinels announce a failover to each other. SENTINEL REMOVE and MONITOR would also
     * work, but would drop the group's settings, including a password that no sentinel reveals.
     */
    static String announceToSentinels(ObservedFacts facts, NodeAddress primary) {
        List<Sentinel> all = facts.sentinels().stream()
                .filter(sentinel -> !sentinel.info().text("run_id").isEmpty())
                .toList();
        long epoch = 1
                + all.stream()
                        .mapToLong(sentinel -> sentinel.view().configEpoch())
                        .max()
                        .orElse(0);
        // a sentinel would count its own hello as another sentinel
        return all.stream()
                .filter(sentinel -> !primary.equals(sentinel.namedPrimary()))
                .flatMap(receiver -> all.stream()
                        .filter(sender -> !sender.equals(receiver))
                        .limit(1)
                        .map(sender -> hello(facts, sender, receiver, primary, epoch)))
                .collect(Collectors.joining("\n"));
    }

    private static String hello(
            ObservedFacts facts, Sentinel sender, Sentinel receiver, NodeAddress primary, long epoch) {
        // The sender's host, port, run ID and epoch; then the master name, and the primary's host, port and epoch.
        String message = String.join(
                ",",
                sender.address().host(),
                Integer.toString(sender.address().port()),
                sender.info().text("run_id"),
                Long.toString(epoch),
                Objects.requireNonNull(facts.deployment().primaryName()),
                primary.host(),
                Integer.toString(primary.port()),
                Long.toString(epoch));
        return facts.cli().atSentinel(receiver.address(), "PUBLISH __sentinel__:hello " + RedisCli.quoted(message));
    }
}
