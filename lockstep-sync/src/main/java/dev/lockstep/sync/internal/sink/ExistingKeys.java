package dev.lockstep.sync.internal.sink;

import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.key.KeyText;
import dev.lockstep.sync.internal.key.SlotSets;
import dev.lockstep.sync.internal.key.Staging;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** Counts, refuses or removes the selected keys that a target has before a copy or a load. Confined to one thread. */
public final class ExistingKeys {

    /** Counting stops at so many keys. */
    private static final int MOST_COUNTED = 100_000;
    /** A rough count also stops after so many pages of about 1,000 keys. */
    private static final int MOST_PAGES = 200;

    private final TargetNodes primaries;
    private final CopyContext context;

    public ExistingKeys(TargetNodes primaries, CopyContext context) {
        this.primaries = primaries;
        this.context = context;
    }

    /** A lower bound of the number of selected keys. */
    public long roughCount() throws RetryLaterException, InterruptedException {
        return count(MOST_PAGES).keys;
    }

    private Counted count(int mostPages) throws RetryLaterException, InterruptedException {
        Counted counted = new Counted();
        KeyWalk walk = KeyWalk.of(primaries, SlotSets.all(), context.selection(), counted);
        for (int page = 0; page < mostPages && counted.keys < MOST_COUNTED && walk.page(); page++) {
            // each page adds to the count
        }
        return counted;
    }

    public void remove() throws RetryLaterException, InterruptedException {
        new Sweep(primaries, SlotSets.all(), context.selection()).all(-1);
    }

    /**
     * @param who the subject of "brought them" in the message, such as "no copy has"
     * @param more further advice
     */
    public void requireNone(String who, String more) throws RetryLaterException, InterruptedException {
        Counted counted = count(Integer.MAX_VALUE);
        if (counted.hasLeftovers) {
            context.leftOut()
                    .accept(
                            "An unfinished load has left keys that begin with lockstep:load: in the target. Run it again, which removes them");
        }
        if (counted.example != null) {
            throw new SyncException("The target has " + (counted.keys < MOST_COUNTED ? "" : "at least ")
                    + String.format(Locale.ROOT, "%,d", counted.keys)
                    + " keys already, such as '" + counted.example + "' (database " + counted.database
                    + "), and " + who + " brought them; expected none (--existing fail). "
                    + (context.selection().isAll()
                            ? "Empty it, or begin with --existing replace, which removes what the source does not have, or --existing wipe"
                            : "Begin with --existing replace, which replaces the selected keys and leaves all others alone")
                    + more);
        }
    }

    private static final class Counted implements KeyWalk.Step {
        private long keys;
        private @Nullable String example;
        private int database;
        private boolean hasLeftovers;

        @Override
        public void take(TargetNode primary, int where, List<byte[]> all) {
            List<byte[]> page =
                    all.stream().filter(key -> Staging.kind(key) == null).toList();
            hasLeftovers |= page.size() < all.size();
            if (example == null && !page.isEmpty()) {
                example = KeyText.brief(page.get(0));
                database = where;
            }
            keys += page.size();
        }
    }

    public void warnOfReplace() throws RetryLaterException, InterruptedException {
        Counted counted = count(Integer.MAX_VALUE);
        if (counted.example != null) {
            context.leftOut()
                    .accept(String.format(
                            Locale.ROOT,
                            "--existing replace first removes %s%,d keys of the target, such as '%s'",
                            counted.keys < MOST_COUNTED ? "" : "at least ",
                            counted.keys,
                            counted.example));
        }
    }

    /** Warns if {@link #wipe} will remove keys that are not selected. */
    public void warnOfWipe() throws InterruptedException {
        if (context.selection().isAll() || context.own().isNamed()) {
            return;
        }
        long[] outside = {0};
        String howMany;
        try {
            KeyWalk walk = KeyWalk.of(
                    primaries,
                    SlotSets.all(),
                    Selection.ALL,
                    (primary, database, keys) -> outside[0] += keys.stream()
                            .filter(key -> !context.selection().takes(database, key))
                            .count());
            walk.run();
            if (outside[0] == 0) {
                return;
            }
            howMany = String.format(Locale.ROOT, "%,d", outside[0]);
        } catch (RetryLaterException | OperatorNeededException e) {
            howMany = "all"; // the flush works even if a scan does not
        }
        context.leftOut()
                .accept("--existing wipe also removes " + howMany
                        + " keys of the target that are outside the selection. --existing replace leaves them alone");
    }

    /** Flushes all databases, unless other copies share the target. */
    public void wipe() throws RetryLaterException, InterruptedException {
        ReplicaWait replicated = ReplicaWait.by(primaries, context);
        if (context.own().isNamed()) {
            remove();
        } else {
            flush();
        }
        replicated.await();
    }

    private void flush() throws RetryLaterException, InterruptedException {
        for (TargetNode primary : primaries.all()) {
            ServerConnection node = primary.connection();
            List<CommandWords> surviving = new ArrayList<>(context.fence().restoring(primaries, primary));
            if (primaries.owns(primary, 0)) {
                surviving.addAll(context.ownership().claim()); // or another process could take the target now
            }
            CompletableFuture<Reply> begun = node.send(CommandWords.of("MULTI"));
            CompletableFuture<Reply> queued = node.send(CommandWords.of("FLUSHALL", "ASYNC"));
            List<CompletableFuture<Reply>> claim =
                    surviving.stream().map(node::send).toList();
            CompletableFuture<Reply> done = node.send(CommandWords.of("EXEC"));
            node.await(begun, CommandWords.of("MULTI"));
            if (node.awaitOrError(queued, CommandWords.of("FLUSHALL")) instanceof Reply.Failure failure
                    && !failure.isPassing()) {
                // It is renamed or not permitted, and the server has dropped the transaction.
                node.awaitOrError(done, CommandWords.of("EXEC"));
                new Sweep(primaries, SlotSets.all(), Selection.ALL).all(-1);
                return;
            }
            node.await(queued, CommandWords.of("FLUSHALL"));
            for (CompletableFuture<Reply> each : claim) {
                node.await(each, CommandWords.of("SET"));
            }
            node.await(done, CommandWords.of("EXEC"));
        }
    }
}
