package dev.lockstep.readthrough.internal.read;

import dev.lockstep.readthrough.Agreement;
import dev.lockstep.readthrough.internal.format.Entry;
import dev.lockstep.readthrough.internal.format.KeyText;
import dev.lockstep.readthrough.internal.protocol.Reading;
import dev.lockstep.readthrough.internal.protocol.SeenEntry;
import dev.lockstep.readthrough.internal.redis.Cell;
import dev.lockstep.readthrough.internal.redis.Cells;
import dev.lockstep.readthrough.internal.redis.RedisEntries;
import dev.lockstep.readthrough.internal.support.CacheConfig;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Lets a soon-equal cache notice that a writer of the first release has changed a {@linkplain KeyText#renamed renamed} key.
 *
 * <p>Such a writer deletes only the key's {@code toString()}, and without a gate nothing says that it runs. So readers keep a tripwire
 * under that text, and use the key's entry only while the tripwire is there.
 *
 * <p>A reader that finds none sets a claim in its place, deletes the entry, and then turns its claim into the tripwire. If a writer's
 * deletion came before the claim, the old entry is gone now. If it comes later, it removes the claim or the tripwire.
 */
public final class Tripwires {

    /** No value, so readers of the first release replace it by one of their own. */
    static final String TEXT = "T";

    private final CacheConfig<?> spec;
    private final RedisEntries entries;

    public Tripwires(CacheConfig<?> spec, RedisEntries entries) {
        this.spec = spec;
        this.entries = entries;
    }

    /** The Redis key of a key's tripwire; null if it needs none. */
    @Nullable
    String of(Cells cells, Object key, KeyText text) {
        return text.renamed() && spec.agreement() == Agreement.SOON_EQUAL
                ? cells.plain(key).key()
                : null;
    }

    boolean isSet(String wire) {
        return TEXT.equals(entries.get(wire).toCompletableFuture().join().text());
    }

    /**
     * Looks at an entry once its tripwire is set.
     *
     * @return what {@code look} finds; the claim of another reader that is setting the tripwire; or else {@link SeenEntry#NOTHING}
     */
    CompletionStage<SeenEntry> before(
            String wire, Cell entry, Reading reading, Supplier<CompletionStage<SeenEntry>> look) {
        String claim = reading.claim();
        String number = reading.key().number();
        return claim(wire, claim, number)
                .thenCompose(seen -> claim.equals(seen.text()) ? set(wire, entry, claim) : done(seen))
                .thenCompose(seen -> TEXT.equals(seen.text())
                        ? look.get()
                        : done(Entry.isClaim(seen.text(), number) ? seen : SeenEntry.NOTHING));
    }

    /** Claims the place, unless it has the tripwire or another claim. Returns what is there afterwards. */
    private CompletionStage<SeenEntry> claim(String wire, String claim, String number) {
        return entries.look(wire, claim, spec.claimMillis()).thenCompose(seen -> {
            String there = seen.text();
            if (there == null) {
                return done(seen.history().isEmpty() ? seen : new SeenEntry(claim, seen.history()));
            }
            return there.equals(TEXT) || Entry.isClaim(there, number)
                    ? done(seen)
                    : entries.replace(wire, there, claim, spec.claimMillis());
        });
    }

    private CompletionStage<SeenEntry> set(String wire, Cell entry, String claim) {
        return entries.delete(List.of(entry.key()))
                .thenCompose(history -> history.isEmpty()
                        ? done(SeenEntry.NOTHING)
                        : entries.replace(wire, claim, TEXT, spec.longestLoadMillis()))
                .thenApply(seen -> {
                    if (seen.history().isEmpty()) {
                        entries.remove(wire, claim); // other readers would wait for it
                    }
                    return seen;
                });
    }

    /** Lets the tripwire of a key, if it has one, last as long as the value that is stored now. */
    void extend(@Nullable String wire, long millis) {
        if (wire != null) {
            entries.replace(wire, TEXT, TEXT, millis);
        }
    }

    private static CompletionStage<SeenEntry> done(SeenEntry seen) {
        return CompletableFuture.completedFuture(seen);
    }
}
