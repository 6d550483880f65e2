package dev.lockstep.readthrough.internal.read;

import dev.lockstep.readthrough.Namespace;
import dev.lockstep.readthrough.internal.format.Entry;
import dev.lockstep.readthrough.internal.format.Payload;
import dev.lockstep.readthrough.internal.protocol.Gate;
import dev.lockstep.readthrough.internal.protocol.GateState;
import dev.lockstep.readthrough.internal.protocol.GateState.Statement;
import dev.lockstep.readthrough.internal.protocol.Naming;
import dev.lockstep.readthrough.internal.protocol.Reading;
import dev.lockstep.readthrough.internal.protocol.SeenEntry;
import dev.lockstep.readthrough.internal.redis.Cell;
import dev.lockstep.readthrough.internal.redis.Cells;
import dev.lockstep.readthrough.internal.redis.RecentNames;
import dev.lockstep.readthrough.internal.redis.RedisEntries;
import dev.lockstep.readthrough.internal.support.TimeAndRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.jspecify.annotations.Nullable;

/**
 * Stamps the values of a {@link Namespace} with the current names of its parents, so that clearing a parent invalidates them.
 *
 * <p>The argument of {@link Reading} holds for these names too: a reader gets them first, then checks the parents' locks, and then
 * loads.
 */
final class ParentNames {

    static final CompletableFuture<@Nullable String> NO_PARENTS = CompletableFuture.completedFuture("");

    private final Gate gate;
    private final RedisEntries entries;
    private final RecentNames recent;
    private final SilentShards silentShards;
    private final TimeAndRandom sources;

    ParentNames(Gate gate, RedisEntries entries, RecentNames recent, SilentShards silentShards, TimeAndRandom sources) {
        this.gate = gate;
        this.entries = entries;
        this.recent = recent;
        this.silentShards = silentShards;
        this.sources = sources;
    }

    /** The parents' part of a value's stamp; null if a name is unavailable. Creates missing names. */
    CompletableFuture<@Nullable String> stampOf(Cells cells) {
        CompletableFuture<@Nullable String> stamp = NO_PARENTS;
        for (Cells parent : cells.parents()) {
            stamp = stamp.thenCombine(currentName(parent), ParentNames::append);
        }
        return stamp;
    }

    static @Nullable String append(@Nullable String stamp, @Nullable String name) {
        return stamp == null || name == null ? null : stamp + Payload.PARENT + name;
    }

    private CompletionStage<@Nullable String> currentName(Cells parent) {
        Cell cell = parent.nameForChildren();
        Naming naming = parent.naming();
        GateState state = gate.now();
        Statement statement = (state == null ? GateState.NEW : state).at(cell.slot());
        SeenEntry remembered = recent.recall(cell.key());
        String name = remembered == null ? null : validName(remembered, statement, naming);
        if (name != null || statement.isClosed() || silentShards.isAt(statement, statement)) {
            return CompletableFuture.completedFuture(name);
        }
        long askedAt = sources.clock().getAsLong();
        return entries.get(cell.key())
                .thenCompose(seen -> {
                    if (!statement.names(seen.history()) || validName(seen, statement, naming) != null) {
                        return CompletableFuture.completedFuture(seen);
                    }
                    String text = Entry.name(
                            statement.number(), naming.ofReader(sources.words().get()));
                    return entries.replace(cell.key(), seen.text(), text, naming.millis());
                })
                .thenApply(seen -> {
                    silentShards.heard(statement, seen, askedAt);
                    recent.learn(cell.key(), seen, askedAt);
                    return validName(seen, statement, naming);
                });
    }

    static @Nullable String validName(SeenEntry seen, Statement statement, Naming naming) {
        String name = statement.names(seen.history()) ? Entry.nameIn(seen.text(), statement.number()) : null;
        return name != null && naming.accepts(name) ? name : null;
    }
}
