package dev.lockstep.spring.internal.session;

import dev.lockstep.client.Session;
import dev.lockstep.client.View;
import dev.lockstep.spring.internal.connection.InitialConnection;
import dev.lockstep.spring.internal.connection.ViewConnections;
import dev.lockstep.topology.Deployment;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/** What the starter's other packages need from a {@code LockstepConnectionFactory}. */
public interface FactoryInternals {

    Deployment deployment();

    /** The timeout of calls before it is raised for a failover. */
    Duration configuredTimeout();

    /** The view of the primaries, with any timeout that {@code LockstepConnectionFactory.within} has set for this thread. */
    View<String, String> primary();

    InitialConnection initialConnection();

    TokenPartMatcher tokenMatcher();

    /** Whether this is a cluster, or may turn out to be one because its standalone address has not replied yet. */
    boolean mayBeCluster();

    /** The connections for the calls of one session. */
    ViewConnections connections(Session session, boolean replicasAllowed);

    /** Makes the factory's {@code stop()} wait for work that needs its connections, for up to the timeout of a call. */
    void delayStopUntil(CompletableFuture<?> work);
}
