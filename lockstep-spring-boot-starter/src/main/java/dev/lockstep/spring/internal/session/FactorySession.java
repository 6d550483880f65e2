package dev.lockstep.spring.internal.session;

import dev.lockstep.client.Session;
import dev.lockstep.spring.internal.connection.ViewConnections;
import io.lettuce.core.RedisException;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The read-your-writes session of one HTTP request on one connection factory. It continues from the request's session token.
 *
 * <p>Guarded by its {@link RequestSession}, except for {@link #currentPart}.
 */
final class FactorySession {

    private static final Logger log = LoggerFactory.getLogger(FactorySession.class);

    private final TokenPartMatcher matcher;

    private final Session session;
    private final Set<TokenPart> appliedParts = new HashSet<>();
    private @Nullable ViewConnections connections;
    private boolean tokenApplied;
    private boolean replicasMayAnswer;
    private volatile boolean positionLookupFailed;

    FactorySession(TokenPartMatcher matcher) {
        this.matcher = matcher;
        // A joined session also sees what the client's shared session has written.
        this.session = matcher.client().lockstep().newJoinedSession();
    }

    Session session() {
        return session;
    }

    ViewConnections connections() {
        if (connections == null) {
            connections = matcher.client().connectionsOf(session, replicasMayAnswer);
        }
        return connections;
    }

    boolean isTokenApplied() {
        return tokenApplied;
    }

    /**
     * Makes the session's reads at least as recent as this deployment's parts of the token, and decides whether replicas may answer them.
     * They may not if a part is primary-only, or <em>ambiguous</em>: it may belong to this deployment, but no factory recognizes it. An
     * ambiguous part is not applied, since another deployment's position would be reported as data lost in a failover.
     */
    void applyToken(Collection<TokenPart> parts, SessionFactories factories) {
        if (!matcher.isTopologyKnownFor(parts)) {
            return; // reads go to the primary for now, and the next Redis call tries again
        }
        boolean primaryOnly = false;
        boolean hasAmbiguousPart = false;
        for (TokenPart part : parts) {
            if (matcher.owns(part)) {
                primaryOnly |= part.isPrimaryOnly();
                if (appliedParts.add(part)) {
                    // The sender may use other names for the deployment and its shard.
                    TokenPart local = matcher.withLocalNames(part);
                    session.continueFrom(TokenCodec.toSessionToken(local.positions()));
                }
            } else if (matcher.mayOwn(part) && factories.ownerOf(part) == null) {
                primaryOnly |= part.isPrimaryOnly();
                hasAmbiguousPart = true;
            }
        }
        // Ignore an ambiguous part if another part matched and all primaries are reachable, since it is then unlikely
        // to come from a new primary of this deployment.
        boolean isAmbiguous =
                hasAmbiguousPart && (appliedParts.isEmpty() || !matcher.client().areAllPrimariesReachable());
        boolean replicasAllowed = !primaryOnly && !isAmbiguous;
        if (replicasAllowed != replicasMayAnswer) {
            replicasMayAnswer = replicasAllowed;
            connections = null; // connections() creates new ones with the changed routing
        }
        tokenApplied = true;
    }

    List<TokenPart> appliedParts() {
        return List.copyOf(appliedParts);
    }

    /**
     * The positions that this session has seen; null if none. May wait for a server. If that has failed once, this and all later calls
     * return a primary-only part, without waiting again.
     */
    @Nullable
    TokenPart currentPart() {
        if (!positionLookupFailed) {
            try {
                var positions = TokenCodec.positions(session.token());
                return positions.isEmpty() ? null : new TokenPart(matcher.deploymentId(), positions);
            } catch (RedisException e) {
                log.debug(
                        "Cannot determine the replication offsets for the read-your-writes token yet, so the user's"
                                + " reads go to the primary: {}",
                        e.getMessage());
                positionLookupFailed = true;
            }
        }
        return TokenPart.primaryOnly(matcher.deploymentId());
    }
}
