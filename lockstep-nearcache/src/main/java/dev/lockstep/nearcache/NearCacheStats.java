package dev.lockstep.nearcache;

/**
 * The counters of one near cache since its start. Each is exact, but together they are not an atomic snapshot.
 *
 * @param hits reads answered without contacting a server
 * @param misses reads sent to a server
 * @param changes entries invalidated because their key changed, expired or was evicted on the server
 * @param losses how often all entries of a shard were invalidated, by a lost connection, a failover or a flush
 * @param lapses misses on a cached entry whose primary had not answered a heartbeat within the lease time
 */
public record NearCacheStats(long hits, long misses, long changes, long losses, long lapses) {}
