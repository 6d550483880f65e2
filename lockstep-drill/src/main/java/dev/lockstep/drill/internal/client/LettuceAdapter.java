package dev.lockstep.drill.internal.client;

import dev.lockstep.drill.DrillEndpoint;
import dev.lockstep.drill.internal.faults.LettuceConnections;
import dev.lockstep.topology.Promise;
import dev.lockstep.topology.internal.ErrorReplies;
import io.lettuce.core.RedisCommandExecutionException;
import io.lettuce.core.RedisCommandTimeoutException;
import io.lettuce.core.cluster.api.sync.RedisClusterCommands;
import io.lettuce.core.metrics.CommandLatencyRecorder;
import io.lettuce.core.protocol.CommandType;
import io.lettuce.core.resource.ClientResources;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;

/**
 * Runs a drill's workload on plain Lettuce, configured as its documentation advises, for comparison with Lockstep. All threads share one
 * connection that reads from the primary and one that prefers replicas. Behind a single endpoint, one connection does both. Lettuce has no
 * sessions, and gives none of the guarantees that are checked.
 */
final class LettuceAdapter implements ClientAdapter {
    private final String name;
    private final LettuceConnections connections;
    private final LongAdder replicaReads = new LongAdder();
    private final boolean countsReplicaReads;
    private final boolean primaryOnly;

    LettuceAdapter(Context context) {
        this(context, "Plain Lettuce", false);
    }

    /** The default setup with Sentinel, under a name that distinguishes it from {@link #primaryOnly}. */
    static LettuceAdapter masterReplica(Context context) {
        return new LettuceAdapter(context, "Lettuce MasterReplica", false);
    }

    /** The ordinary connection through Sentinel. */
    static LettuceAdapter primaryOnly(Context context) {
        return new LettuceAdapter(context, "Lettuce (primary only)", true);
    }

    private LettuceAdapter(Context context, String name, boolean primaryOnly) {
        this.name = name;
        this.primaryOnly = primaryOnly;
        // The latency recorder is used only to count the GETs that a replica served, since it sees each command's
        // server.
        CommandLatencyRecorder recorder = (_, remote, command, _, _) -> {
            if (!primaryOnly
                    && command == CommandType.GET
                    && remote instanceof InetSocketAddress address
                    && !context.isPrimaryPort().test(address.getPort())) {
                replicaReads.increment();
            }
        };
        ClientResources resources =
                ClientResources.builder().commandLatencyRecorder(recorder).build();
        DrillEndpoint endpoint = context.endpoint();
        this.countsReplicaReads = endpoint == null; // an endpoint hides which node is behind it
        if (endpoint != null) {
            this.connections =
                    LettuceConnections.openThroughEndpoint(endpoint, context.uris(), context.timeout(), resources);
        } else if (primaryOnly) {
            this.connections = LettuceConnections.primaryOnly(context.uri(), context.timeout(), resources);
        } else {
            this.connections = LettuceConnections.open(context.uri(), context.timeout(), resources);
        }
    }

    @Override
    public String name() {
        return name;
    }

    @Override
    public List<String> settings() {
        return connections.settings();
    }

    @Override
    public Session openSession(Actor actor) {
        return new LettuceSession(connections.primary(), connections.replicas());
    }

    private record LettuceSession(
            RedisClusterCommands<String, String> primary, RedisClusterCommands<String, String> replicas)
            implements Session {

        @Override
        public void set(String key, String value) {
            primary.set(key, value);
        }

        @Override
        public @Nullable String get(String key, Op op) {
            return (op == Op.READ_PRIMARY ? primary : replicas).get(key);
        }

        @Override
        public long increment(String key) {
            return primary.incr(key);
        }

        @Override
        public void append(String key, String element, Op op) {
            primary.rpush(key, element);
        }
    }

    @Override
    public CallOutcome classifyFailure(RuntimeException failure) {
        String error = String.valueOf(failure.getMessage());
        // An upstream failure is a proxy's error for a lost server connection. The command may still have run.
        return ErrorReplies.isUpstreamFailure(error)
                ? new CallOutcome(CallOutcome.Kind.UNKNOWN, error)
                : classifyLettuceFailure(failure);
    }

    /** An error reply means that nothing was applied. For any other failure, Lettuce leaves the outcome unknown. */
    static CallOutcome classifyLettuceFailure(RuntimeException failure) {
        if (failure instanceof RedisCommandTimeoutException) {
            return new CallOutcome(CallOutcome.Kind.UNKNOWN, "timed out");
        }
        if (failure instanceof RedisCommandExecutionException && failure.getMessage() != null) {
            return new CallOutcome(
                    CallOutcome.Kind.NOT_APPLIED, failure.getMessage().split(" ", 2)[0]);
        }
        return new CallOutcome(CallOutcome.Kind.UNKNOWN, failure.getClass().getSimpleName());
    }

    @Override
    public ClientReports reports() {
        Map<Promise, String> unsupported =
                primaryOnly ? Map.of(Promise.REPLICA_READS, "this client connects only to the primary") : Map.of();
        // Lettuce reports no rollbacks, lost writes, emptied shards or unconfirmed writes, and makes basic calls only.
        return new ClientReports(List.of(), Map.of(), List.of(), false, unsupported, true);
    }

    @Override
    public long readsByReplica() {
        return countsReplicaReads ? replicaReads.sum() : -1;
    }

    @Override
    public void close() {
        connections.closeAction().run();
    }
}
