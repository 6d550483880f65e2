package dev.lockstep.doctor;

import dev.lockstep.topology.ReplicationInfo;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;

/**
 * Servers of one group that each say that they are its primary, and which of them has the data.
 *
 * @param all the rivals; the first stays the primary if the choice makes no difference
 */
record RivalPrimaries(ObservedFacts facts, List<Server> all) {

    /** The cure that leaves one of them as the primary. */
    Cure cure() {
        if (all.stream().anyMatch(server -> server.keys() < 0)) {
            return Cure.of(
                    "Which of them has the data is not known while one is loading, or does not answer INFO. Ask again later");
        }
        for (Server winner : all) {
            if (all.stream().allMatch(other -> other.equals(winner) || hasNothingBeyond(other, winner))) {
                return new Cure()
                        .then("Server " + winner.where() + " has " + keys(winner)
                                + ", and the others have nothing that it lacks")
                        .choice("To make it the only primary", makePrimary(winner))
                        .then(Promotion.KEEP_ROLES);
            }
        }
        return choices();
    }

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
        boolean replaced = own.position().history().equals(theirs.parentHistory()) && offset <= theirs.parentCut();
        boolean promoted = theirs.position().history().equals(own.parentHistory())
                && offset <= own.parentCut()
                && offset <= theirs.position().offset();
        return replaced || promoted;
    }

    private Cure choices() {
        Cure cure = new Cure()
                .then(
                        "You must decide: more than one may have data of its own, and a server that becomes a replica loses all of its"
                                + " keys. First save each one to a file in this folder:");
        List<Server> holders = all.stream().filter(server -> server.keys() > 0).toList();
        for (Server holder : holders) {
            // With the time in its name, a second paste does not overwrite what the first one has saved.
            String file = holder.address().toString().replaceAll("[^\\w.-]", "-") + "-$(date +%s).rdb";
            cure.then(holder.line("--rdb " + file));
        }
        for (Server winner : holders) {
            String lost = holders.stream()
                    .filter(other -> !other.equals(winner))
                    .map(other -> keys(other) + " of " + other.where())
                    .collect(Collectors.joining(" and "));
            cure.choice(
                    "To keep " + winner.where() + " with " + keys(winner) + ", and lose " + lost, makePrimary(winner));
        }
        return cure.then(Promotion.KEEP_ROLES);
    }

    /** The sentinels first: they would turn the winner into a replica of the server that they name. */
    private Cure makePrimary(Server winner) {
        Cure lines = new Cure().then(Promotion.announce(facts, winner.address()));
        all.stream()
                .filter(other -> !other.equals(winner))
                .forEach(other -> lines.then(Promotion.follow(other, winner.address())));
        return Promotion.addressed(facts, lines);
    }

    private static String keys(Server server) {
        return String.format(Locale.ROOT, "%,d %s", server.keys(), server.keys() == 1 ? "key" : "keys");
    }
}
