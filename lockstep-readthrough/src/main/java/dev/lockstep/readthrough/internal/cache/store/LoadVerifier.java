package dev.lockstep.readthrough.internal.cache.store;

import dev.lockstep.readthrough.internal.follow.sql.StatementLog;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Chooses, from the SQL statements of one entry's load, which of a follower's tokens the entry must carry. The choice is returned as a
 * {@link Keyspace}, which holds the tokens and their <em>label</em>: a text that names them, and is stored with the entry.
 *
 * <ol>
 *   <li>A read fetches the entry together with the tokens of a predicted keyspace.
 *   <li>If it finds an entry whose label differs from the predicted one, {@link #keyspaceOfStored} gives the tokens to check for a hit.
 *   <li>On a miss, it also fetches the {@link #fallbackTokens}, and then loads while a {@link #newLog} records the statements.
 *   <li>After the load, {@link #verify} chooses among the fetched tokens. One fetched later could be younger than a change the load missed.
 * </ol>
 */
public interface LoadVerifier {

    /** The keyspace with the tokens that a stored entry's label names; null if this process cannot use the entry. */
    @Nullable
    Keyspace keyspaceOfStored(@Nullable String label);

    /** Coarse tokens, such as that of a whole table, in case the load reads more than was predicted. */
    List<ParentToken> fallbackTokens();

    StatementLog newLog();

    /**
     * Returns the keyspace to store the value in. It has the fetched tokens that cover what the statements have read. Where the prediction
     * has missed something, it has coarser tokens instead. Null means that the value must not be stored.
     */
    @Nullable
    Keyspace verify(StatementLog statements, Predicate<ParentToken> isFetched);
}
