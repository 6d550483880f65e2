package dev.lockstep.readthrough.internal.cache.store;

import dev.lockstep.readthrough.internal.follow.sql.StatementLog;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the follower's tokens that one entry must carry, from the statements of its load. The entry's <em>label</em> names them, so that
 * a reader can validate it whatever tokens it had predicted.
 *
 * <p>A token counts only if it was fetched before the load began. Otherwise it could be younger than a change that the load has missed.
 */
public interface LoadVerifier {

    /** The keyspace of a stored entry with another label than the predicted one; null if this process cannot use it. */
    @Nullable
    Keyspace keyspaceOfStored(@Nullable String label);

    /** The tokens to fetch after a miss, for a load that reads more than was predicted. */
    List<ParentToken> fallbackTokens();

    StatementLog newLog();

    /** Returns a keyspace whose tokens cover these statements, and were fetched or are fallback tokens; null if there is none. */
    @Nullable
    Keyspace verify(StatementLog statements, Predicate<ParentToken> isFetched);
}
