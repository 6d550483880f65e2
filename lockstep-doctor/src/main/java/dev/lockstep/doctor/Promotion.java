package dev.lockstep.doctor;

import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.RedisCli;
import java.util.List;
import java.util.Objects;
import java.util.stream.Collectors;

/** Lines that make a server the primary of a group by hand. */
final class Promotion {

    static final String KEEP_ROLES =
            "Then keep the new roles as said below, or a restart brings an old role back, and older data may win";

    private Promotion() {}

    /** Makes choices of commands that give servers an address, if the URI translates addresses: servers may not reach it. */
    static Cure addressed(ObservedFacts facts, Cure lines) {
        return !facts.isTranslated()
                ? lines
                : Cure.ofChoice(
                        "The URI translates addresses. After REPLICAOF and PUBLISH, put in those by which the servers reach each other",
                        lines);
    }

    /** Has a server follow another one, which replaces its data. */
    static Cure follow(Server follower, NodeAddress primary) {
        return follower.keeping(follower.line("REPLICAOF " + RedisCli.quoted(primary.host()) + " " + primary.port()));
    }

    /**
     * Has all sentinels that answer name this primary. Empty if they do, or if there is only one.
     *
     * <p>It is the message by which sentinels tell each other of a failover. SENTINEL REMOVE and MONITOR would do as well, but they drop
     * the group's settings, among them a password that no sentinel shows.
     */
    static String announce(ObservedFacts facts, NodeAddress primary) {
        List<Sentinel> all = facts.sentinels().stream()
                .filter(sentinel -> !sentinel.info().text("run_id").isEmpty())
                .toList();
        long epoch = 1
                + all.stream()
                        .mapToLong(sentinel -> sentinel.view().configEpoch())
                        .max()
                        .orElse(0);
        return all.stream()
                .filter(sentinel -> !primary.equals(sentinel.named()))
                .flatMap(receiver -> all.stream()
                        .filter(sender -> !sender.equals(receiver)) // it would count itself as a further sentinel
                        .limit(1)
                        .map(sender -> hello(facts, sender, receiver, primary, epoch)))
                .collect(Collectors.joining("\n"));
    }

    private static String hello(
            ObservedFacts facts, Sentinel sender, Sentinel receiver, NodeAddress primary, long epoch) {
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
