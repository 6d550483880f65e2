package dev.lockstep.readthrough.internal.cache.store;

import dev.lockstep.readthrough.internal.cache.protocol.GenerationPolicy;

/** A generation token that a value must carry beside that of its own namespace. Deleting its key invalidates the value. */
public record ParentToken(RedisKey key, GenerationPolicy policy, Kind kind) {

    public enum Kind {
        /** A namespace or a proof, whose token is seldom missing. */
        CACHE,
        /** Many rows. Its token is often missing, so one command reads or creates it. */
        TABLE,
        /** The rows with one key. There are many such tokens, so they live only as long as their values, and no process remembers them. */
        ROW
    }

    public boolean isPerRow() {
        return kind == Kind.ROW;
    }
}
