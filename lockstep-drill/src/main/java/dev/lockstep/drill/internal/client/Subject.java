package dev.lockstep.drill.internal.client;

import dev.lockstep.drill.DrillEndpoint;
import java.time.Duration;
import java.util.List;
import java.util.function.IntPredicate;
import java.util.function.LongSupplier;
import java.util.function.ToIntFunction;
import org.jspecify.annotations.Nullable;

/** A client under test, connected to the deployment of a drill. Thread-safe; its sessions belong to one thread each. */
interface Subject extends AutoCloseable {

    /**
     * What a client may know of its drill.
     *
     * @param uris that of the deployment, and then that of an address for reads, if there is one
     * @param endpoint the model of the addresses that the URIs name; null if they name the servers
     * @param primaryPort whether a port is that of a primary now: for counting which reads a replica answered, never for
     *     routing
     * @param shardNumber maps the client's name of a shard to its number: for the history, never for routing
     * @param basicCallsOnly whether the workload leaves out durable writes, near caches, bounded reads and tokens
     */
    record Context(
            List<String> uris,
            @Nullable DrillEndpoint endpoint,
            Duration timeout,
            LongSupplier clock,
            IntPredicate primaryPort,
            ToIntFunction<String> shardNumber,
            boolean basicCallsOnly) {

        String uri() {
            return uris.get(0);
        }
    }

    /** Connects to the servers of a drill. */
    interface Connector {
        Subject connect(Context context);
    }

    /** Such as {@code Lockstep}. */
    String name();

    /** The client's settings that are not defaults, one line each, without secrets. */
    List<String> settings();

    /** Opens the calls of one thread. Actors of {@link Actor#SHARED} share what they have seen. */
    Session session(Actor actor);

    /** Classifies a failed call. */
    CallOutcome outcome(RuntimeException failure);

    /** What the client has reported until now, besides the replies to its calls. */
    ClientReports reports();

    /** Reads that a replica answered; -1 if that cannot be counted. */
    long readsByReplica();

    @Override
    void close();

    /** The calls of one actor. Each returns when it succeeded and throws what the client throws. */
    interface Session {
        void set(String key, String value);

        /** Null if there is no such key. */
        @Nullable
        String get(String key, Op how);

        long increment(String key);

        /** Returns when as many replicas hold the element as {@code how} asks for, if the client can do that; else when it is answered. */
        void append(String key, String element, Op how);

        /** Returns a session that continues from what this one has seen, as another process would; this one if the client has none. */
        default Session handOver() {
            return this;
        }
    }
}
