package dev.lockstep.readthrough.internal.cache.store;

import dev.lockstep.readthrough.internal.follow.sql.StatementLog;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Chooses, from the SQL statements of one entry's load, which of a follower's tokens the entry must carry. Only a token that was fetched
 * before the load will do: a later one could be younger than a change that the load has missed.
 *
 * <p>A read first fetches the tokens that were predicted for it. On a hit with another label it calls {@link #keyspaceOfStored}. On a miss
 * it also fetches the {@link #fallbackTokens}, then loads while a {@link #newLog} records the statements, and last calls {@link #verify}.
 */
public interface LoadVerifier {

    /** The keyspace of a stored entry with another label than the predicted one; null if this process cannot use it. */
    @Nullable
    Keyspace keyspaceOfStored(@Nullable String label);

    /** Coarse tokens, such as that of a whole table, in case the load reads more than was predicted. */
    List<ParentToken> fallbackTokens();

    StatementLog newLog();

    /** The keyspace to store the value in, with fetched tokens that cover the statements, else fallback tokens; null to store nothing. */
    @Nullable
    Keyspace verify(StatementLog statements, Predicate<ParentToken> isFetched);
}
