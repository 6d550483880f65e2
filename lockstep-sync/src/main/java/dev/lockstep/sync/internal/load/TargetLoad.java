package dev.lockstep.sync.internal.load;

import dev.lockstep.sync.Existing;
import dev.lockstep.sync.internal.apply.LargeValues;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.file.SoundData;
import dev.lockstep.sync.internal.key.Staging;
import dev.lockstep.sync.internal.outlet.CopyContext;
import dev.lockstep.sync.internal.outlet.TargetNodes;
import dev.lockstep.sync.internal.trouble.OperatorNeededException;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import dev.lockstep.topology.internal.KeySlot;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Checks and loads the sound data of some servers, one after another, into a target. Confined to one thread. */
final class TargetLoad {

    /* The check is a rehearsal: the same code reads the same files and takes the same decisions, and only sends nothing. */

    private static final long POLL_MILLIS = 50;
    private static final Duration LONGEST_FREEING = Duration.ofMinutes(1);

    private final CopyContext context;
    private final LoadFiles files;
    private final List<SoundData> servers;
    private final LoadOptions loadOptions;
    private final boolean hasCommands;
    private final Map<SoundData, Selection> selections = new HashMap<>();
    private final Expiries expiries;
    private final LibraryLoad libraries;
    private Staging staging = Staging.NONE;
    private @Nullable KeptKeys kept;

    TargetLoad(CopyContext context, LoadFiles files, LoadOptions loadOptions) {
        this.context = context;
        this.files = files;
        this.servers = files.servers();
        this.loadOptions = loadOptions;
        this.hasCommands = servers.stream().anyMatch(server -> server.commands() > 0);
        this.expiries = new Expiries(hasCommands, loadOptions.asOf(), context.wallClock());
        this.libraries = new LibraryLoad(context);
    }

    LoadFiles files() {
        return files;
    }

    /**
     * Changes no data. Must precede {@link #load}.
     *
     * @throws OperatorNeededException if the target cannot take something, or two servers hold the same key
     */
    void check(TargetNodes primaries, ProgressSink progress) throws RetryLaterException, InterruptedException {
        CommandNames names = new CommandNames(primaries.records());
        BitSet shared = select(names, progress);
        staging = new Staging(primaries.isSharded(), context.options().existing == Existing.KEEP, shared, false);
        if (staging.all()) {
            kept = new KeptKeys(context);
            kept.read(primaries, servers, names, progress);
        }
        try {
            rehearse(primaries, progress);
        } catch (FilePass.PartsNeeded e) {
            staging = staging.withParts();
            rehearse(primaries, bytes -> progress.advance(0));
        }
        expiries.seal();
    }

    /** Decides which keys are taken from each server, and returns the slots that several shards have keys of. */
    private BitSet select(CommandNames names, ProgressSink progress) throws RetryLaterException, InterruptedException {
        BitSet taken = new BitSet();
        BitSet shared = new BitSet();
        boolean haveSlots = true;
        for (SoundData server : servers) {
            BitSet slots = server.server().slots();
            haveSlots &= slots != null;
            if (slots != null) {
                slots.stream().filter(taken::get).forEach(shared::set);
                taken.or(slots);
            }
        }
        KeyOwners owners = new KeyOwners(context);
        boolean mayOverlap = servers.size() > 1 && !(haveSlots && (shared.isEmpty() || loadOptions.areOneSource()));
        if (mayOverlap) {
            owners.read(servers, names, progress);
        }
        for (SoundData server : servers) {
            BitSet slots = server.server().slots();
            Selection selection = context.selection();
            if (mayOverlap && hasCommands) {
                selection = selection.sparing(owners.othersThan(server));
            } else if (slots != null && slots.cardinality() < KeySlot.COUNT) {
                selection = selection.sparing(key -> !slots.get(KeySlot.of(key.name())));
            }
            selections.put(server, selection);
        }
        return mayOverlap ? new BitSet() : shared;
    }

    private void rehearse(TargetNodes primaries, ProgressSink progress)
            throws RetryLaterException, InterruptedException {
        TargetCheck check = new TargetCheck(primaries, context, loadOptions.allowsEviction());
        List<Map<String, byte[]>> codes = new ArrayList<>();
        for (SoundData server : servers) {
            codes.add(pass(primaries, server, check, progress));
        }
        if (staging.all() || !staging.shared().isEmpty()) {
            check.needOnKeys("RENAMENX KEY");
        }
        if (!staging.shared().isEmpty()) {
            check.needOnKeys("RENAME KEY");
        }
        check.end(expiries, !staging.isNone());
        libraries.check(primaries, codes);
    }

    private Map<String, byte[]> pass(
            TargetNodes primaries, SoundData server, @Nullable TargetCheck check, ProgressSink progress)
            throws RetryLaterException, InterruptedException {
        Selection selection = Objects.requireNonNull(selections.get(server)).with(staging);
        return new FilePass(
                        new FilePass.Target(primaries, context, selection, check, kept, loadOptions.allowsEviction()),
                        expiries,
                        progress)
                .run(server);
    }

    /** Returns how many keys had expired. */
    long load(TargetNodes primaries, ProgressSink progress) throws RetryLaterException, InterruptedException {
        awaitFreeing(primaries, progress);
        long evicted = evicted(primaries);
        removeLeftovers(primaries, progress);
        expiries.begin(context.newKeySet());
        if (kept != null) {
            kept.takeSkipped();
        }
        libraries.load(primaries);
        StagedKeys staged = new StagedKeys(primaries, staging, progress);
        try {
            for (SoundData server : servers) {
                pass(primaries, server, null, progress);
                if (staging.parts() || !staging.shared().isEmpty()) {
                    BitSet importing = server.server().importing();
                    staged.endShard(name -> importing.get(context.selection().sourceSlot(name)));
                }
            }
        } catch (OperatorNeededException e) {
            judgeEvictions(primaries, evicted); // a command may have failed on a key that was evicted
            throw e;
        }
        expiries.settle(primaries, context.selection().with(staging.afterShards()), progress);
        judgeEvictions(primaries, evicted);
        if (kept != null) {
            long left = kept.takeSkipped() + staged.publish(kept::had);
            if (left > 0) {
                context.leftOut()
                        .accept(String.format(
                                Locale.ROOT,
                                "%,d keys of the files were not loaded, because the target has its own (--existing keep)",
                                left));
            }
        }
        return expiries.expired();
    }

    /** Removes the keys that this load, or an earlier one, has left under private names. */
    void removeLeftovers(TargetNodes primaries, ProgressSink progress)
            throws RetryLaterException, InterruptedException {
        new LargeValues(primaries, context.selection()).removeLeftovers(slot -> true);
        if (!staging.isNone()) {
            new StagedKeys(primaries, staging, progress).remove();
        }
    }

    /** A server frees removed keys in the background, and until then they count for its maxmemory. */
    private void awaitFreeing(TargetNodes primaries, ProgressSink progress)
            throws RetryLaterException, InterruptedException {
        long since = context.now();
        while (context.options().existing != Existing.KEEP
                && context.now() - since < LONGEST_FREEING.toNanos()
                && primaries.facts().stream()
                        .anyMatch(server ->
                                server.number("maxmemory") > 0 && server.number("lazyfree_pending_objects") > 0)) {
            progress.advance(0);
            Thread.sleep(POLL_MILLIS);
        }
    }

    private void judgeEvictions(TargetNodes primaries, long before) throws RetryLaterException, InterruptedException {
        long evicted = evicted(primaries) - before;
        String what = "The target has evicted " + evicted + " keys during the load";
        if (evicted > 0 && !loadOptions.allowsEviction()) {
            throw new OperatorNeededException(what + ". Raise its maxmemory, or use --allow-eviction for a cache");
        }
        if (evicted > 0) {
            context.leftOut()
                    .accept(what
                            + (hasCommands
                                    ? ". A key that the files write again after its eviction has only those later writes"
                                    : ""));
        }
    }

    private static long evicted(TargetNodes primaries) throws RetryLaterException, InterruptedException {
        return primaries.facts().stream()
                .mapToLong(server -> server.number("evicted_keys"))
                .sum();
    }

    /** How many keys the target has in all its databases. */
    static long keys(TargetNodes primaries) throws RetryLaterException, InterruptedException {
        return primaries.facts().stream()
                .flatMap(server -> server.keys().values().stream())
                .mapToLong(Long::longValue)
                .sum();
    }
}
