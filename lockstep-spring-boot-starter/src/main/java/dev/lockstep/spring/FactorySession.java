package dev.lockstep.spring;

import dev.lockstep.client.Session;
import io.lettuce.core.RedisException;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The session of one request with one factory. Its {@link RequestSession} guards all of it but {@link #seen}. */
final class FactorySession {

    private static final Logger log = LoggerFactory.getLogger(FactorySession.class);

    private final LockstepConnectionFactory factory;
    private final SessionServers servers;
    private final Session session;
    private final Set<TokenPart> taken = new HashSet<>();
    private @Nullable Connections connections;
    private boolean judged;
    private boolean replicasMayAnswer;
    private volatile boolean waitedInVain;

    FactorySession(LockstepConnectionFactory factory) {
        this.factory = factory;
        this.servers = factory.sessionServers();
        this.session = factory.lockstep().newJoinedSession();
    }

    Session session() {
        return session;
    }

    Connections connections() {
        if (connections == null) {
            connections = factory.connections(session, replicasMayAnswer);
        }
        return connections;
    }

    boolean hasJudged() {
        return judged;
    }

    /** Continues from its own parts. In doubt the primary answers: a foreign position would count as a rollback. */
    void judge(Collection<TokenPart> parts, SessionFactories factories) {
        if (!servers.areKnownFor(parts)) {
            return; // to continue now would mean to wait for them
        }
        boolean untold = false;
        boolean stranger = false;
        for (TokenPart part : parts) {
            if (servers.own(part)) {
                untold |= part.isUntold();
                if (taken.add(part)) {
                    session.continueFrom(TokenText.token(servers.named(part).positions()));
                }
            } else if (servers.mayOwn(part) && factories.ownerOf(part) == null) {
                untold |= part.isUntold();
                stranger = true;
            }
        }
        // Beside a part of its own, a stranger matters only if it may come from a successor of the primary.
        boolean may = !untold && (!stranger || (!taken.isEmpty() && servers.haveAllPrimaries()));
        if (may != replicasMayAnswer) {
            replicasMayAnswer = may;
            connections = null;
        }
        judged = true;
    }

    /** The parts that this session continues from. */
    List<TokenPart> taken() {
        return List.copyOf(taken);
    }

    /** Null if it has seen nothing. May wait for a server, but not again after a failure. */
    @Nullable
    TokenPart seen() {
        if (!waitedInVain) {
            try {
                var positions = TokenText.positions(session.token());
                return positions.isEmpty() ? null : new TokenPart(servers.id(), positions);
            } catch (RedisException e) {
                log.debug("What a request has seen is not known yet: {}", e.getMessage());
                waitedInVain = true;
            }
        }
        return TokenPart.untold(servers.id());
    }
}
