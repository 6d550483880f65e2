package dev.lockstep.readthrough.internal.follow.tokens;

import dev.lockstep.readthrough.internal.cache.store.RedisKey;
import dev.lockstep.readthrough.internal.follow.log.ChangeBuffer;
import java.util.List;

/** The Redis keys by which a follower keeps values current, for one state of the database's catalog. */
public sealed interface Tokens permits FollowerTokens, TableTokens {

    /** The keys that a follower extends with each heartbeat, and deletes to invalidate all values. */
    List<RedisKey> proofKeys();

    /** The keys of all tokens that expire within the bound. */
    List<RedisKey> expiringKeys();

    /** The key whose TTL shows the age of the latest proof, and whose value is the {@link #encodedCatalog}. No entry depends on it. */
    RedisKey statusKey();

    /** What a follower tells readers about the catalog, so that they use the same tokens. */
    String encodedCatalog();

    /** The keys to delete for these changes, which it also counts in the cache's status. */
    List<RedisKey> invalidatedBy(ChangeBuffer.Batch changes, FollowedCache cache);

    /** How many changed keys of this cache the batch has. */
    int countKeys(ChangeBuffer.Batch changes);
}
