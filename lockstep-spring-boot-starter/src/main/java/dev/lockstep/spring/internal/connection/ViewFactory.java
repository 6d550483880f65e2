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
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Creates Lockstep views (client handles with a read routing and write policy) from the {@code lockstep.*} properties.
 *
 * @param reads which servers answer reads
 * @param replicaPreference configures which replicas the client prefers
 */
public record ViewFactory(LockstepProperties properties, Reads reads, Consumer<Lockstep.Builder> replicaPreference) {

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
        String preferReplicas = properties.preferReplicas();
        Reads reads = properties.view();
        boolean propagated = properties.session().propagation() != Propagation.NONE;
        if (properties.staleness() != null
                && (reads == Reads.PRIMARY || reads == Reads.PRIMARY_PREFERRED || propagated)) {
            throw new IllegalArgumentException("lockstep.staleness conflicts with "
                    + (propagated
                            ? "lockstep.session.propagation"
                            : reads == Reads.PRIMARY ? "lockstep.view=primary" : "lockstep.view=primary-preferred")
                    + ". Remove one of the two properties");
        }
        if (reads == null) {
            reads = propagated
                    ? Reads.SESSION
                    : readFrom.map(ViewFactory::fromReadFrom).orElse(Reads.PRIMARY);
        }
        if (reads == Reads.PRIMARY
                && properties.staleness() == null
                && properties.view() == null
                && readFrom.equals(Optional.of(ReadFrom.UPSTREAM_PREFERRED))) {
            log.warn("Lockstep treats read-from=upstream-preferred as primary-only, so reads block during a failover."
                    + " Set lockstep.view=primary-preferred to fall back to a replica, or lockstep.view=primary to"
                    + " silence this warning");
        }
        return new ViewFactory(properties, reads, builder -> {
            if (preferReplicas != null && !preferReplicas.isBlank()) {
                builder.preferReplicas(preferReplicas);
            } else {
                readFrom.ifPresent(builder::preferReplicas);
            }
        });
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

    /**
     * The view for calls outside an HTTP request. A session view reads from any server that has everything its session has written or read.
     */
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
     * For the calls of one HTTP request. Never waits for a replica, since the request's session token may demand an offset that does not
     * exist.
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
