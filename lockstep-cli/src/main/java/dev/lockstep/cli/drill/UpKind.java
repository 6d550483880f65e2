package dev.lockstep.cli.drill;

import dev.lockstep.cli.shared.Output;
import dev.lockstep.local.LocalRedis;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.Locale;
import java.util.Objects;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/** The kinds of deployments that {@code up} starts. */
enum UpKind {
    STANDALONE,
    SENTINEL,
    CLUSTER;

    static final int DEFAULT_PORT = 6379;
    static final int DEFAULT_SENTINEL_PORT = 26379;
    private static final int MAX_PORT = 65_535;
    static final int DEFAULT_CLUSTER_PORT = 7000;
    private static final int DEFAULT_SENTINELS = 3;
    private static final int DEFAULT_SHARDS = 3;
    private static final int DEFAULT_REPLICAS_PER_SHARD = 1;

    /** The numbers of servers to start; null means the default. */
    record Size(
            @Nullable Integer shards,
            @Nullable Integer replicas,
            @Nullable Integer sentinels) {}

    /** Plans the deployment. It uses the default ports if all of them are free. */
    LocalRedis plan(Size size, @Nullable Integer port, Output output) {
        refuseOptionsOfOtherKinds(size);
        LocalRedis plan = switch (this) {
            case STANDALONE -> LocalRedis.standalone();
            case SENTINEL -> LocalRedis.sentinel();
            // CLUSTER SLOTS lists a replica once it has an offset. Without writes, only a ping gives it one.
            case CLUSTER -> LocalRedis.cluster().config("repl-ping-replica-period", "1");
        };
        if (size.replicas() != null) {
            plan.replicas(size.replicas());
        }
        if (size.shards() != null) {
            plan.shards(size.shards());
        }
        if (size.sentinels() != null) {
            plan.sentinels(size.sentinels()).quorum(size.sentinels() / 2 + 1);
        }
        int portCount = portCount(size);
        if (port != null) {
            if (port > MAX_PORT - portCount + 1) {
                throw new IllegalArgumentException("--port must be at most " + (MAX_PORT - portCount + 1) + ", but was "
                        + port + (portCount == 1 ? "" : " (the servers need " + portCount + " consecutive ports)"));
            }
            plan.port(port);
        } else if (defaultPortsAreFree(size)) {
            plan.port(defaultPort());
        } else {
            useFreePorts(plan, size, output);
        }
        return plan;
    }

    boolean defaultPortsAreFree(Size size) {
        int first = defaultPort();
        return IntStream.range(first, first + portCount(size)).allMatch(UpKind::isFree);
    }

    void useFreePorts(LocalRedis plan, Size size, Output output) {
        int first = defaultPort();
        int portCount = portCount(size);
        String which = portCount == 1
                ? "Port " + first + " is"
                : "One of the ports " + first + " to " + (first + portCount - 1) + " is";
        output.progress(which + " in use; using free ports instead.");
        plan.port(0);
    }

    private void refuseOptionsOfOtherKinds(Size size) {
        String name = name().toLowerCase(Locale.ROOT);
        if (size.sentinels() != null && this != SENTINEL) {
            throw new IllegalArgumentException("--sentinels applies only to 'up sentinel', not to 'up " + name + "'");
        }
        if (size.sentinels() != null && size.sentinels() < 1) {
            throw new IllegalArgumentException("--sentinels must be at least 1, but was " + size.sentinels());
        }
        if (size.shards() != null && this != CLUSTER) {
            throw new IllegalArgumentException("--shards applies only to 'up cluster', not to 'up " + name + "'");
        }
    }

    private int defaultPort() {
        return switch (this) {
            case STANDALONE -> DEFAULT_PORT;
            case SENTINEL -> DEFAULT_SENTINEL_PORT;
            case CLUSTER -> DEFAULT_CLUSTER_PORT;
        };
    }

    /** How many consecutive ports the deployment needs. */
    private int portCount(Size size) {
        return switch (this) {
            case STANDALONE -> 1;
            case SENTINEL -> Objects.requireNonNullElse(size.sentinels(), DEFAULT_SENTINELS);
            case CLUSTER ->
                Objects.requireNonNullElse(size.shards(), DEFAULT_SHARDS)
                        * (1 + Objects.requireNonNullElse(size.replicas(), DEFAULT_REPLICAS_PER_SHARD));
        };
    }

    static boolean isFree(int port) {
        try (ServerSocket socket = new ServerSocket(port, 1, InetAddress.getByAddress(new byte[] {127, 0, 0, 1}))) {
            return socket.isBound();
        } catch (IOException _) {
            return false;
        }
    }

    static final class Converter implements ITypeConverter<UpKind> {
        @Override
        public UpKind convert(String text) {
            return switch (text) {
                case "standalone" -> STANDALONE;
                case "sentinel" -> SENTINEL;
                case "cluster" -> CLUSTER;
                default ->
                    throw new TypeConversionException(
                            "Unknown topology '" + text + "': expected standalone, sentinel or cluster");
            };
        }
    }
}
