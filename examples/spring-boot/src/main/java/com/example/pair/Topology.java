package com.example.pair;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import java.time.Duration;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The deployments, with Redis' default timeouts. */
enum Topology {
    SENTINEL("Sentinel"),
    CLUSTER("Cluster");

    final String title;

    Topology(String title) {
        this.title = title;
    }

    LocalDeployment start() {
        return switch (this) {
            case SENTINEL ->
                LocalRedis.sentinel()
                        .replicas(2)
                        .downAfter(Duration.ofSeconds(30))
                        .failoverTimeout(Duration.ofMinutes(3))
                        .start();
            case CLUSTER ->
                LocalRedis.cluster()
                        .shards(3)
                        .replicas(1)
                        .nodeTimeout(Duration.ofSeconds(15))
                        .start();
        };
    }

    List<String> properties(LocalDeployment redis) {
        return switch (this) {
            case SENTINEL ->
                List.of(
                        "spring.data.redis.sentinel.master=mymaster",
                        "spring.data.redis.sentinel.nodes=" + addresses(redis.sentinels()));
            case CLUSTER -> List.of("spring.data.redis.cluster.nodes=" + addresses(redis.dataNodes()));
        };
    }

    private static String addresses(List<LocalServer> servers) {
        return servers.stream()
                .map(server -> server.host() + ":" + server.port())
                .collect(Collectors.joining(","));
    }

    /** Spring Data Redis has no transactions in a cluster. */
    List<RequestKind> requestKinds() {
        return Stream.of(RequestKind.values())
                .filter(kind -> this == SENTINEL || kind != RequestKind.TRANSACTION)
                .toList();
    }
}
