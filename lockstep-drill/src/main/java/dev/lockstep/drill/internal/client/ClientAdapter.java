package dev.lockstep.drill.internal.client;

import dev.lockstep.drill.DrillEndpoint;
import java.time.Duration;
import java.util.List;
import java.util.function.IntPredicate;
import java.util.function.LongSupplier;
import java.util.function.ToIntFunction;
import org.jspecify.annotations.Nullable;

/**
 * The common interface through which a drill's workload calls a connected Redis client, Lockstep or plain Lettuce. Thread-safe; its
 * sessions belong to one thread each.
 */
interface ClientAdapter extends AutoCloseable {

    /**
     * What an adapter needs to connect and to record its calls.
     *
     * @param uris the URI of the deployment, followed by that of a reader endpoint if there is one
     * @param endpoint the simulated managed service that the URIs point to; null if they point directly to the servers
     * @param isPrimaryPort whether a port currently belongs to a primary; used only to count replica reads
     * @param shardNumber maps the client's name for a shard to the drill's shard index; used only to record reported data losses
     * @param basicCallsOnly whether the workload omits Lockstep's extra features: writes that wait for replicas, near caches, reads with a
     *     maximum staleness, and session tokens
     */
    record Context(
            List<String> uris,
            @Nullable DrillEndpoint endpoint,
            Duration timeout,
            LongSupplier nanoClock,
            IntPredicate isPrimaryPort,
            ToIntFunction<String> shardNumber,
            boolean basicCallsOnly) {

        String uri() {
            return uris.getFirst();
        }
    }

    /** Connects to the servers of a drill. */
    interface Connector {
        ClientAdapter connect(Context context);
    }

    /** Such as {@code Lockstep}. */
    String name();

    /** The client's settings that are not defaults, one line each, without secrets. */
    List<String> settings();

    /** Opens the session of one actor. Actors of {@link Actor#SHARED} share one client session. */
    Session openSession(Actor actor);

    CallOutcome classifyFailure(RuntimeException failure);

    /** The data losses that the client has reported so far. */
    ClientReports reports();

    /** Reads that a replica answered; -1 if that cannot be counted. */
    long readsByReplica();

    @Override
    void close();

    /** The calls of one actor. Each returns when it succeeded and throws what the client throws. */
    interface Session {
        void set(String key, String value);

        /**
         * Reads a key, and returns null if it does not exist.
         *
         * @param op the kind of read, which selects where it is served: by the primary, a replica or a near cache
         */
        @Nullable
        String get(String key, Op op);

        long increment(String key);

        /** Appends to a list. Waits for as many replicas as {@code op} requires, if the client supports that. */
        void append(String key, String element, Op op);

        /**
         * Simulates passing the session to another process: returns a new session that is created from this session's token, and so reads
         * nothing older than this session has seen. Returns {@code this} if the client has no session tokens.
         */
        default Session handOver() {
            return this;
        }
    }
}
