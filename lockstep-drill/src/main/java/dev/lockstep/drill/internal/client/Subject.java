package dev.lockstep.drill.internal.client;

import dev.lockstep.drill.DrillEndpoint;
import dev.lockstep.topology.Promise;
import java.time.Duration;
import java.util.List;
import java.util.Map;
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
     */
    record Context(
            List<String> uris,
            @Nullable DrillEndpoint endpoint,
            Duration timeout,
            LongSupplier clock,
            IntPredicate primaryPort,
            ToIntFunction<String> shardNumber) {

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

    /** Whether the client can make durable writes, and reports when too few replicas hold one. */
    default boolean asksForReplicas() {
        return false;
    }

    /** The promises that the client declined at its start, each with its reason. */
    default Map<Promise, String> unkept() {
        return Map.of();
    }

    /** The rollbacks that the client reported to its sessions. */
    List<ReportedRollback> rollbacks();

    /** How many acknowledged writes to each key the client reported as lost; empty if it reported none. */
    default Map<String, Long> lost() {
        return Map.of();
    }

    /** The client's reports that a shard may have lost even what all its replicas held. */
    default List<ClientReports.Emptied> emptied() {
        return List.of();
    }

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

        void append(String key, String element);

        /** Appends, and returns when all replicas hold the element, if the client can do that; else when it is answered. */
        default void appendDurably(String key, String element) {
            append(key, element);
        }

        /** Appends, and returns when one replica holds the element, if the client can do that; else when it is answered. */
        default void appendToOne(String key, String element) {
            append(key, element);
        }

        /** Returns a session that continues from what this one has seen, as another process would; this one if the client has none. */
        default Session handOver() {
            return this;
        }
    }
}
