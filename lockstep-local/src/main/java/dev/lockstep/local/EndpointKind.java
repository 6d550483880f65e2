package dev.lockstep.local;

import java.util.Locale;

/**
 * A model of a managed service, a proxy or another server, for {@link LocalEndpoint#like}. A model that <em>keeps connections</em> leaves
 * its clients connected when the server behind it dies or is replaced.
 *
 * <p>The models were made from documents, source code and replies that users have published. They are not the services, and have only the
 * differences that are named here. A test that passes on a model may still fail on the service.
 */
public enum EndpointKind {
    /** A DNS name, a Kubernetes Service or a TCP load balancer. It changes no byte. */
    PLAIN,
    /** Amazon ElastiCache. It hides the other nodes, closes a connection after READONLY, and refuses CONFIG. */
    ELASTICACHE,
    /**
     * ElastiCache Serverless. It refuses CONFIG, WAIT, and CLIENT ID, KILL and TRACKING. The service is in cluster mode, so put
     * the model in front of a cluster of one shard.
     */
    SERVERLESS,
    /** Azure Cache for Redis. INFO says nothing of replication but the role. It refuses CONFIG. */
    AZURE,
    /** Redis Cloud and Redis Enterprise. It keeps connections, has no replication ID, lists no replica, stays at offset 0, and refuses ROLE. */
    REDIS_CLOUD,
    /** Google Memorystore with Redis 5. It refuses CONFIG, CLIENT and HELLO. */
    MEMORYSTORE_5,
    /** Alibaba Tair in proxy mode. It refuses CLIENT ID, WAIT and HELLO. */
    TAIR_PROXY,
    /** TencentDB for Redis. It refuses HELLO, and CLIENT KILL and TRACKING. */
    TENCENT,
    /** Upstash. INFO has no run_id. */
    UPSTASH,
    /** Dragonfly. INFO has no run_id, no offset of the primary, and no previous replication ID (master_replid2). */
    DRAGONFLY,
    /** KeyDB with active replication. Its role is "active-replica". */
    KEYDB,
    /** Garnet without cluster mode. Its replication ID is all zeros, and its offset is "N/A". */
    GARNET,
    /** Kvrocks. INFO has no run_id and no replication ID, and lists no replica. */
    KVROCKS,
    /** Envoy's Redis proxy. It keeps connections, and refuses CONFIG, CLIENT, HELLO, INFO and ROLE. */
    ENVOY,
    /** Predixy. It keeps connections, has an empty INFO, and refuses CLIENT, HELLO and ROLE. Its error is "ERR server connection close". */
    PREDIXY,
    /**
     * Twemproxy. It keeps connections through a failover. It closes them at HELLO, CLIENT, INFO, ROLE, CONFIG, CLUSTER, WAIT, KEYS and
     * SCAN, and at transactions, Pub/Sub and blocking pops.
     */
    TWEMPROXY;

    /** The name in small letters and with hyphens, such as "redis-cloud". */
    public String label() {
        return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
}
