package dev.lockstep.client.simulation;

import dev.lockstep.client.Session;
import java.util.ArrayList;
import java.util.List;

/** What one session has really seen, as the judge records it. */
final class Sight {

    /**
     * @param since when the call began that saw the version
     * @param forgiven whether the session that handed out the token had heard of a rollback since, or has no listener for that
     */
    record Seen(Write version, long since, boolean forgiven) {}

    /** Null for the client's own views. */
    final Session session;

    /** Only grows. */
    final List<Seen> seen = new ArrayList<>();

    long rolledBackAt = -1;
    boolean hasToken;

    private final Client.Learns learns;

    Sight(Session session, Client.Learns learns) {
        this.learns = learns;
        this.session = session;
    }

    /** What a token of this session stands for, given how much the session had seen when it was asked for the token. */
    List<Seen> forToken(int count, long now) {
        return seen.subList(0, count).stream()
                .map(each -> new Seen(each.version, now, learns != Client.Learns.BY_LISTENER || heardOfRollback(each)))
                .toList();
    }

    boolean heardOfRollback(Seen version) {
        return version.forgiven || rolledBackAt >= version.since;
    }
}
