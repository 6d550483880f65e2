package dev.lockstep.readthrough.internal.redis;

import dev.lockstep.readthrough.internal.protocol.GenerationPolicy;

/**
 * A generation token that a value must carry beside that of its own namespace. Deleting its key invalidates the value.
 *
 * @param isPerRow whether it stands for one database row. There are many of those, so they live only as long as their values, and
 *     processes do not remember them
 */
public record ParentToken(RedisKey key, GenerationPolicy policy, boolean isPerRow) {}
