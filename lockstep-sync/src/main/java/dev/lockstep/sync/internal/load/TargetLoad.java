package dev.lockstep.sync.internal.load;

import dev.lockstep.sync.Existing;
import dev.lockstep.sync.internal.apply.LargeValues;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.file.SoundData;
import dev.lockstep.sync.internal.key.SlotSets;
import dev.lockstep.sync.internal.key.Staging;
import dev.lockstep.sync.internal.memory.MemoryGuard;
import dev.lockstep.sync.internal.memory.MemoryNeed;
import dev.lockstep.sync.internal.memory.MemoryPlan;
import dev.lockstep.sync.internal.memory.TargetMemory;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.KeyWalk;
import dev.lockstep.sync.internal.sink.Sweep;
import dev.lockstep.sync.internal.sink.TargetNode;
import dev.lockstep.sync.internal.sink.TargetNodes;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.internal.KeySlot;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Checks and loads the sound data of some servers into a target, side by side where that gives the same result. Confined to one thread. */
final class TargetLoad {

    /* The check is a rehearsal: the same code reads the same files and takes the same decisions, and only sends nothing.
     *
     * Servers that may write the same key form a group, and one thread takes them in their order. */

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
    private final Lock temporaryKeys = new ReentrantLock();
    private final SideBySide sides;
    private final KeptKeys kept;
    private final FlushDetector flushes;
    private boolean mayWriteAnyKeyTwice;
    private MemoryPlan plan = MemoryPlan.UNLIMITED;
    private Staging staging = Staging.NONE;

    /** Null unless the target keeps its keys. */
    private @Nullable MissingKeys missing;

    // What earlier attempts have done.
    private Set<String> runIds = Set.of();
    private int finishedRounds;
    private int lastPublishedRound = -1;
    private long expiredInFinishedRounds;

    TargetLoad(CopyContext context, LoadFiles files, LoadOptions loadOptions, KeptKeys kept) {
        this.kept = kept;
        this.flushes = new FlushDetector(context);
        this.context = context;
        this.files = files;
        this.servers = files.servers();
        this.loadOptions = loadOptions;
        this.hasCommands = servers.stream().anyMatch(server -> server.commands() > 0);
        this.expiries = new Expiries(hasCommands, loadOptions.asOf(), context.wallClock());
        this.libraries = new LibraryLoad(context);
        this.sides = files.sides(Runtime.getRuntime().maxMemory());
    }

    LoadFiles files() {
        return files;
    }

    /**
     * Changes no data. Must precede {@link #load}.
     *
     * @throws OperatorNeededException if the target cannot take something, or two servers hold the same key
     */
    MemoryPlan check(TargetNodes primaries, ProgressSink progress) throws RetryLaterException, InterruptedException {
        BitSet shared = select(primaries, progress);
        staging = new Staging(primaries.isSharded(), context.options().existing == Existing.KEEP, shared, false);
        if (staging.all()) {
            missing = findMissing(primaries, progress);
        }
        try {
            rehearse(primaries, progress);
        } catch (FilePass.PartsNeeded e) {
            staging = staging.withParts();
            rehearse(primaries, bytes -> progress.advance(0));
        }
        expiries.seal();
        return plan;
    }

    private MissingKeys findMissing(TargetNodes primaries, ProgressSink progress)
            throws RetryLaterException, InterruptedException {
        // The target decides what has expired, and its clock may be behind.
        long targetMillis = primaries.facts().stream()
                .mapToLong(server -> server.number("server_time_usec") / 1000)
                .min()
                .orElse(0);
        MissingKeys found =
                new MissingKeys(context, staging.shared(), loadOptions.asOf().isPresent() ? 0 : targetMillis);
        CommandNames names = new CommandNames(primaries.records());
        for (SoundData server : servers) {
            BitSet slots = mayWriteAnyKeyTwice ? null : server.server().slots();
            found.readFiles(server, Objects.requireNonNull(selections.get(server)), slots, names, progress);
        }
        if (!found.isComplete()) {
            context.leftOut()
                    .accept(
                            "The files have more keys than this heap can track. So the load needs more time and memory, and a dry run names only some of"
                                    + " the kept keys. Raise the heap, as with JDK_JAVA_OPTIONS=-Xmx8g");
        }
        flushes.watch(primaries);
        found.readTarget(primaries, kept, progress);
        return found;
    }

    /** Decides which keys are taken from each server, and returns the slots that several shards have keys of. */
    private BitSet select(TargetNodes primaries, ProgressSink progress)
            throws RetryLaterException, InterruptedException {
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
            owners.read(files, primaries, progress);
        }
        mayWriteAnyKeyTwice = mayOverlap && hasCommands;
        for (SoundData server : servers) {
            BitSet slots = server.server().slots();
            Selection selection = context.selection();
            if (mayWriteAnyKeyTwice) {
                selection = selection.sparing(owners.othersThan(server));
            } else if (slots != null && slots.cardinality() < KeySlot.COUNT) {
                selection = selection.sparing(key -> !slots.get(KeySlot.of(key.name())));
            }
            selections.put(server, selection);
        }
        return mayOverlap ? new BitSet() : shared;
    }

    private List<List<SoundData>> groups() {
        if (mayWriteAnyKeyTwice || staging.parts()) {
            return List.of(servers);
        }
        List<List<SoundData>> groups = new ArrayList<>();
        List<SoundData> sharing = servers.stream().filter(this::sharesSlots).toList();
        if (!sharing.isEmpty()) {
            groups.add(sharing); // first, because it takes longest
        }
        servers.stream().filter(server -> !sharesSlots(server)).forEach(server -> groups.add(List.of(server)));
        return groups;
    }

    private boolean sharesSlots(SoundData server) {
        BitSet slots = server.server().slots();
        return slots != null && slots.intersects(staging.shared());
    }

    private void rehearse(TargetNodes primaries, ProgressSink progress)
            throws RetryLaterException, InterruptedException {
        TargetMemory memory =
                new TargetMemory(primaries, context, loadOptions.allowsEviction(), loadOptions.ignoresMemory());
        TargetCheck check = newCheck(primaries, memory);
        Map<SoundData, Map<String, byte[]>> codes = new ConcurrentHashMap<>();
        List<List<SoundData>> groups = groups();
        boolean splits = sides.splits(groups.size());
        sides.run(groups, primaries, context, progress, (taken, nodes, sink) -> {
            TargetCheck own = splits ? newCheck(nodes, memory) : check;
            for (List<SoundData> group : taken) {
                for (SoundData server : group) {
                    codes.put(server, pass(nodes, server, own, 0, sink));
                }
                own.endGroup(groups.indexOf(group));
            }
            if (splits) {
                own.handTo(check);
            }
        });
        if (staging.all() || !staging.shared().isEmpty()) {
            check.needOnKeys("RENAMENX KEY");
        }
        if (!staging.shared().isEmpty()) {
            check.needOnKeys("RENAME KEY");
        }
        check.end(expiries, !staging.isNone());
        if (!context.selection().isAll() && !(missing == null ? check.bringsKeys() : missing.selectsAnyKey())) {
            context.leftOut()
                    .accept("The selection takes no key of the files. Check --include, --exclude and --databases");
        }
        plan = memory.plan(memory.isLimited() && check.permitsBuilding(), missing == null || missing.isComplete());
        libraries.check(
                primaries,
                servers.stream()
                        .map(server -> Objects.requireNonNull(codes.get(server)))
                        .toList());
    }

    private TargetCheck newCheck(TargetNodes primaries, TargetMemory memory)
            throws RetryLaterException, InterruptedException {
        long heapBytes = Runtime.getRuntime().maxMemory() / 8 / sides.threadsFor(groups().size());
        return new TargetCheck(
                primaries,
                context,
                new MemoryNeed(
                        memory,
                        primaries,
                        context,
                        heapBytes,
                        hasCommands,
                        missing == null ? key -> true : missing::isMissing));
    }

    private Map<String, byte[]> pass(
            TargetNodes primaries, SoundData server, @Nullable TargetCheck check, int round, ProgressSink progress)
            throws RetryLaterException, InterruptedException {
        Selection selection = Objects.requireNonNull(selections.get(server)).with(staging);
        return new FilePass(
                        new FilePass.Target(
                                primaries,
                                context,
                                selection,
                                check,
                                missing == null ? null : missing.filter(server, round, plan.rounds()),
                                new MemoryGuard(plan, primaries, context),
                                loadOptions.allowsEviction(),
                                temporaryKeys),
                        expiries,
                        progress)
                .run(server);
    }

    /** Returns how many keys had expired. */
    long load(TargetNodes primaries, ProgressSink progress) throws RetryLaterException, InterruptedException {
        if (missing == null) {
            awaitFreeing(primaries, progress);
            flushes.reset();
        }
        flushes.mark(primaries);
        long evicted = evicted(primaries);
        Set<String> now =
                primaries.facts().stream().map(server -> server.text("run_id")).collect(Collectors.toSet());
        // The application may have consumed the keys of finished rounds. Only a new primary may lack them.
        if (missing == null || !now.equals(runIds) || now.contains("")) {
            runIds = now;
            finishedRounds = 0;
            expiredInFinishedRounds = 0;
        }
        libraries.load(primaries);
        MemoryGuard guard = new MemoryGuard(plan, primaries, context);
        ProgressSink divided = progress.dividedBy(plan.rounds());
        ProgressSink ofRound = bytes -> {
            divided.advance(bytes);
            guard.poll();
        };
        for (int round = finishedRounds; round < plan.rounds(); round = ++finishedRounds) {
            expiries.begin();
            try {
                loadRound(round, primaries, ofRound);
            } catch (OperatorNeededException e) {
                judgeEvictions(primaries, evicted); // a command may have failed on a key that was evicted
                throw e;
            }
            settleExpiries(primaries, ofRound);
            if (!loadOptions.allowsEviction() || round == plan.rounds() - 1) {
                judgeEvictions(primaries, evicted);
            }
            if (missing != null) {
                flushes.check(primaries); // a key may have only its later writes
                // In a repeated round the load meets its own keys.
                KeyWalk.Step occupied = round > lastPublishedRound ? kept : (primary, database, keys) -> {};
                lastPublishedRound = Math.max(lastPublishedRound, round);
                new StagedKeys(primaries, staging, progress).publish(missing::mayBeMissing, occupied);
            }
            expiredInFinishedRounds += expiries.expired();
        }
        flushes.check(primaries);
        return expiredInFinishedRounds + (missing == null ? 0 : missing.skippedAsExpired());
    }

    private void loadRound(int round, TargetNodes primaries, ProgressSink progress)
            throws RetryLaterException, InterruptedException {
        // Commands may need more memory for a while than their keys do in the end.
        // And a guard knows only its own thread's writes.
        boolean inTurn =
                !plan.allowsParallelLoads() && (hasCommands || !plan.watched().isEmpty());
        (inTurn ? SideBySide.IN_TURN : sides).run(groups(), primaries, context, progress, (taken, nodes, sink) -> {
            for (List<SoundData> group : taken) {
                load(group, round, nodes, sink);
            }
        });
    }

    private void load(List<SoundData> group, int round, TargetNodes primaries, ProgressSink progress)
            throws RetryLaterException, InterruptedException {
        for (SoundData server : group) {
            pass(primaries, server, null, round, progress);
            if (staging.parts() || sharesSlots(server)) {
                BitSet importing = server.server().importing();
                new StagedKeys(primaries, staging, progress)
                        .endShard(name -> importing.get(context.selection().sourceSlot(name)));
            }
        }
    }

    private void settleExpiries(TargetNodes primaries, ProgressSink progress)
            throws RetryLaterException, InterruptedException {
        if (expiries.areProvisional()) {
            Selection selection = context.selection().with(staging.afterShards());
            expiries.beginToSettle();
            sides.run(slotsByNode(primaries, selection), primaries, context, progress, (taken, nodes, sink) -> {
                for (BitSet slots : taken) {
                    expiries.settle(nodes, slots, selection, context.newKeySet(), sink);
                }
            });
        }
    }

    /** Removes the selected keys that the target has. */
    void removeSelected(TargetNodes primaries, ProgressSink progress) throws RetryLaterException, InterruptedException {
        sides.run(slotsByNode(primaries, context.selection()), primaries, context, progress, (taken, nodes, sink) -> {
            for (BitSet slots : taken) {
                sink.follow(new Sweep(nodes, slots, context.selection()).removal(-1, slot -> false));
            }
        });
    }

    /** Splits the slots so that a walk over each part scans one node, unless keys are renamed and may be anywhere. */
    private static List<BitSet> slotsByNode(TargetNodes primaries, Selection selection) {
        if (!primaries.isSharded() || selection.map().renames()) {
            return List.of(SlotSets.all());
        }
        Map<TargetNode, BitSet> parts = new LinkedHashMap<>();
        for (int slot = 0; slot < KeySlot.COUNT; slot++) {
            parts.computeIfAbsent(primaries.of(slot), primary -> new BitSet()).set(slot);
        }
        return List.copyOf(parts.values());
    }

    /** Removes the keys that this load, or an earlier one, has left under private names. */
    void removeLeftovers(TargetNodes primaries, ProgressSink progress)
            throws RetryLaterException, InterruptedException {
        new LargeValues(primaries, context.selection()).removeLeftovers(slot -> true);
        boolean stages = !staging.isNone() || context.options().existing == Existing.KEEP;
        if (stages && new StagedKeys(primaries, staging, progress).remove() > 0) {
            awaitFreeing(primaries, progress);
        }
    }

    void warnOfLeftovers(TargetNodes primaries, ProgressSink progress)
            throws RetryLaterException, InterruptedException {
        if (new StagedKeys(primaries, staging, progress).exist()) {
            context.leftOut()
                    .accept(
                            "An unfinished load has left keys that begin with lockstep:load:. A dry run counts their memory as used; the load removes them first");
        }
    }

    /** A server frees removed keys in the background, and until then they count for its maxmemory. */
    private void awaitFreeing(TargetNodes primaries, ProgressSink progress)
            throws RetryLaterException, InterruptedException {
        long since = context.now();
        while (context.now() - since < LONGEST_FREEING.toNanos()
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
}
