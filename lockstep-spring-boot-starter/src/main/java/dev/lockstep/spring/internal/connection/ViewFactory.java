package dev.lockstep.spring.internal.connection;

import dev.lockstep.client.Consistency;
import dev.lockstep.client.Lockstep;
import dev.lockstep.client.Session;
import dev.lockstep.client.View;
import dev.lockstep.spring.LockstepProperties;
import dev.lockstep.spring.LockstepProperties.Propagation;
import dev.lockstep.spring.LockstepProperties.Reads;
import io.lettuce.core.ReadFrom;
import java.util.Optional;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Creates Lockstep views (client handles with a read routing and write policy) from the {@code lockstep.*} properties.
 *
 * @param reads which servers answer reads, unless {@code lockstep.staleness} is set
 */
public record ViewFactory(LockstepProperties properties, Reads reads) {

    private static final Logger log = LoggerFactory.getLogger(ViewFactory.class);

    private static final Set<ReadFrom> FROM_PRIMARY = Set.of(ReadFrom.UPSTREAM, ReadFrom.UPSTREAM_PREFERRED);
    private static final Set<ReadFrom> FROM_REPLICAS = Set.of(ReadFrom.REPLICA, ReadFrom.REPLICA_PREFERRED);

    /**
     * Chooses the read routing: {@code lockstep.view} if it is set; else session reads if session tokens are propagated; else the
     * equivalent of Lettuce's setting.
     *
     * @param readFrom the application's Lettuce setting; reads stay at least as fresh as with Lettuce
     */
    public static ViewFactory of(LockstepProperties properties, Optional<ReadFrom> readFrom) {
        Reads explicit = properties.view();
        boolean propagated = properties.session().propagation() != Propagation.NONE;
        boolean hasStaleness = properties.staleness() != null;
        if (hasStaleness && (explicit == Reads.PRIMARY || explicit == Reads.PRIMARY_PREFERRED || propagated)) {
            String view = explicit == Reads.PRIMARY ? "lockstep.view=primary" : "lockstep.view=primary-preferred";
            throw new IllegalArgumentException("lockstep.staleness conflicts with "
                    + (propagated ? "lockstep.session.propagation" : view) + ". Remove one of the two properties");
        }
        if (explicit != null) {
            return new ViewFactory(properties, explicit);
        }
        if (propagated) {
            return new ViewFactory(properties, Reads.SESSION);
        }
        if (!hasStaleness && readFrom.equals(Optional.of(ReadFrom.UPSTREAM_PREFERRED))) {
            log.warn("Lockstep treats read-from=upstream-preferred as primary-only, so reads block during a failover."
                    + " Set lockstep.view=primary-preferred to fall back to a replica, or lockstep.view=primary to"
                    + " silence this warning");
        }
        return new ViewFactory(
                properties, readFrom.map(ViewFactory::fromReadFrom).orElse(Reads.PRIMARY));
    }

    boolean readFromReplicas() {
        return reads != Reads.PRIMARY || properties.staleness() != null;
    }

    private static Reads fromReadFrom(ReadFrom readFrom) {
        if (FROM_PRIMARY.contains(readFrom)) {
            return Reads.PRIMARY;
        }
        return FROM_REPLICAS.contains(readFrom) ? Reads.REPLICA : Reads.SESSION;
    }

    /** The view for calls outside an HTTP request, which all share the client's own session. */
    public View<String, String> shared(Lockstep lockstep) {
        return applyProperties(
                switch (reads) {
                    case PRIMARY -> lockstep.primary();
                    case SESSION -> lockstep.session();
                    case REPLICA -> lockstep.replica();
                    case PRIMARY_PREFERRED -> lockstep.primaryPreferred();
                });
    }

    /**
     * The view for the calls of one HTTP request. It treats REPLICA like SESSION, which asks the primary instead of waiting for a replica,
     * since the request's session token may demand an offset that does not exist.
     */
    View<String, String> forSession(Session session) {
        return applyProperties(
                switch (reads) {
                    case PRIMARY -> session.primary();
                    case PRIMARY_PREFERRED -> session.primaryPreferred();
                    case SESSION, REPLICA -> session.session();
                });
    }

    /** For the calls of one request whose token cannot be checked against these servers. */
    View<String, String> onPrimary(Session session) {
        return applyProperties(session.primary());
    }

    private View<String, String> applyProperties(View<String, String> view) {
        // onRollback(): what happens if a failover undoes data that the session has seen.
        // repairing(): what happens to acknowledged writes that a failover has lost.
        // writing(): how many replicas must confirm a write.
        View<String, String> configured = view.onRollback(properties.onRollback())
                .repairing(properties.lostWrites())
                .writing(properties.durability().policy());
        return properties.staleness() == null
                ? configured
                : configured.reading(Consistency.boundedStaleness(properties.staleness()));
    }
}
