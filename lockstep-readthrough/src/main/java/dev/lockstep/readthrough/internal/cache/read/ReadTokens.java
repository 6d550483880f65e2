package dev.lockstep.readthrough.internal.cache.read;

import dev.lockstep.readthrough.internal.cache.format.KeyText;
import dev.lockstep.readthrough.internal.cache.format.PayloadHeader;
import dev.lockstep.readthrough.internal.cache.store.Keyspace;
import dev.lockstep.readthrough.internal.cache.store.LoadVerifier;
import dev.lockstep.readthrough.internal.cache.store.ParentToken;
import dev.lockstep.readthrough.internal.follow.sql.StatementLog;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * The parent tokens that one read has fetched: of enclosing namespaces, and of tables and rows. A value is stored with the tokens that were
 * fetched before its load, and is a hit while they are unchanged. Not thread-safe.
 *
 * <ol>
 *   <li>{@link #fetchPredicted} requests the tokens that the value probably depends on, together with the value.
 *   <li>On a hit, {@link #fetchFingerprint} adds any others that the stored value names.
 *   <li>On a miss, {@link #onMiss} requests those that a load may need instead, and {@link #awaitAll} precedes the load. Afterwards
 *       {@link #verify} chooses among them by the load's statements.
 * </ol>
 */
final class ReadTokens {

    private final ParentGenerations generations;
    /** Its parent tokens are the prediction. */
    private final Keyspace predicted;

    private final Map<String, CompletableFuture<@Nullable String>> tokensByKey = new HashMap<>();

    ReadTokens(ParentGenerations generations, Keyspace predicted) {
        this.generations = generations;
        this.predicted = predicted;
    }

    /** Begins an attempt: sends the commands for the predicted tokens. */
    void fetchPredicted() {
        tokensByKey.clear();
        request(predicted.parentTokens());
    }

    private void request(List<ParentToken> tokens) {
        for (ParentToken token : tokens) {
            tokensByKey.computeIfAbsent(token.key().key(), any -> generations.currentGeneration(token));
        }
    }

    /** Waits for the predicted tokens, and returns whether Redis has given all of them. */
    boolean areAvailable() {
        for (ParentToken token : predicted.parentTokens()) {
            if (!isFetched(token)) {
                return false;
            }
        }
        return true;
    }

    private boolean isFetched(ParentToken token) {
        return valueOf(token) != null;
    }

    private @Nullable String valueOf(ParentToken token) {
        CompletableFuture<@Nullable String> value = tokensByKey.get(token.key().key());
        return value == null ? null : value.join();
    }

    /** The fingerprint that a stored entry must have; null if a token is unavailable. Takes a round trip if they were not predicted. */
    @Nullable
    String fetchFingerprint(Keyspace stored, KeyText key) {
        if (stored != predicted) {
            request(stored.parentTokens());
        }
        return fingerprint(stored, key);
    }

    /** The fingerprint with the fetched values of this keyspace's tokens; null if one was not fetched. */
    @Nullable
    String fingerprint(Keyspace keyspace, KeyText key) {
        String fingerprint = keyspace.fingerprintOf(key);
        for (ParentToken token : keyspace.parentTokens()) {
            fingerprint = PayloadHeader.appendToken(fingerprint, valueOf(token));
        }
        return fingerprint;
    }

    /** Sends the commands for the tokens that only a load may need. */
    void onMiss() {
        LoadVerifier verifier = predicted.verifier();
        if (verifier != null) {
            request(verifier.fallbackTokens());
        }
    }

    /** Waits for all requested tokens. Call it before a load: a token that is fetched later could be younger than a missed change. */
    void awaitAll() {
        tokensByKey.values().forEach(CompletableFuture::join);
    }

    /** The keyspace in which to store the result of a load; null if its tokens were not fetched. */
    @Nullable
    Keyspace verify(@Nullable StatementLog statements) {
        LoadVerifier verifier = predicted.verifier();
        return verifier == null
                ? predicted
                : verifier.verify(statements == null ? verifier.newLog() : statements, this::isFetched);
    }
}
