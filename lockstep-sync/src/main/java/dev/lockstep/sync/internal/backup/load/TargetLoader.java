package dev.lockstep.sync.internal.backup.load;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.file.VerifiedServerData;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.format.internal.key.SlotSets;
import dev.lockstep.format.internal.key.Staging;
import dev.lockstep.sync.Existing;
import dev.lockstep.sync.internal.backup.memory.MemoryEstimator;
import dev.lockstep.sync.internal.backup.memory.MemoryGuard;
import dev.lockstep.sync.internal.backup.memory.MemoryPlan;
import dev.lockstep.sync.internal.backup.memory.TargetMemory;
import dev.lockstep.sync.internal.transfer.apply.LargeValueWriter;
import dev.lockstep.sync.internal.transfer.server.Clocks;
import dev.lockstep.sync.internal.transfer.state.CopyOptions;
import dev.lockstep.sync.internal.transfer.target.Databases;
import dev.lockstep.sync.internal.transfer.target.KeyHashes;
import dev.lockstep.sync.internal.transfer.target.TargetAccess;
import dev.lockstep.sync.internal.transfer.target.TargetKeyScan;
import dev.lockstep.sync.internal.transfer.target.TargetNode;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import dev.lockstep.sync.internal.transfer.target.TargetSweep;
import dev.lockstep.topology.internal.KeySlot;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Loads the verified files of one or more servers into a target. Call {@code check} once, for the dry run, and then {@code load} for each
 * attempt. Servers that may write the same key form a <em>group</em>, which one thread loads in order. Confined to one thread.
 *
 * <p>All keys are staged with KEEP, so that no existing key changes. They are also staged if the files have commands, so that no client
 * sees an old state, unless the user asks for a replay in place. Otherwise only the keys of a <em>shared slot</em> are staged: several
 * source shards have keys in such a slot, because it was migrating.
 *
 * <p>To fit into the target's memory, a load with KEEP may run in several <em>rounds</em>, each replaying a part of the missing keys.
 */
final class TargetLoader {

    private static final long POLL_MILLIS = 50;
    private static final Duration LAZY_FREE_TIMEOUT = Duration.ofMinutes(1);

    private final TargetAccess targetAccess;
    private final CopyOptions options;
    private final Clocks clocks;
    private final Consumer<String> warnings;
    private final LoadFiles files;
    private final List<VerifiedServerData> servers;
    private final LoadOptions loadOptions;
    private final boolean hasCommands;
    private final Map<VerifiedServerData, KeySelection> selections = new HashMap<>();
    private final LoadExpiries expiries;
    private final FunctionLibraryLoader libraries;
    /** Held while a thread uses a temporary key whose name other threads may need too. */
    private final Lock tempKeyLock = new ReentrantLock();

    private final ParallelRunner runner;
    private final KeptKeyReporter keptKeys;
    private final FlushDetector flushDetector;

    // Decided by check().
    private boolean serversMayWriteSameKey;
    private MemoryPlan memoryPlan = MemoryPlan.UNLIMITED;
    private Staging staging = Staging.NONE;

    /** Null except with {@code --existing keep}. */
    private @Nullable MissingKeys missingKeys;

    // Where a retry with KEEP resumes, and the run IDs of the target's primaries for which that holds.
    private Set<String> runIds = Set.of();
    private int finishedRounds;
    private int lastPublishedRound = -1;
    private long expiredInFinishedRounds;

    /** Whether any attempt has written keys under their final names. */
    private boolean hasWrittenFinalNames;

    TargetLoader(
            TargetAccess targetAccess,
            CopyOptions options,
            Clocks clocks,
            Consumer<String> warnings,
            LoadFiles files,
            LoadOptions loadOptions,
            KeptKeyReporter keptKeys) {
        this.keptKeys = keptKeys;
        this.flushDetector = new FlushDetector(targetAccess, warnings);
        this.targetAccess = targetAccess;
        this.options = options;
        this.clocks = clocks;
        this.warnings = warnings;
        this.files = files;
        this.servers = files.servers();
        this.loadOptions = loadOptions;
        this.hasCommands = servers.stream().anyMatch(server -> server.commandCount() > 0);
        this.expiries = new LoadExpiries(hasCommands, loadOptions.asOfMillis(), clocks.wallMillis());
        this.libraries = new FunctionLibraryLoader(targetAccess, options, warnings);
        this.runner = files.newRunner(Runtime.getRuntime().maxMemory());
    }

    boolean hasWrittenFinalNames() {
        return hasWrittenFinalNames;
    }

    /**
     * Changes no data. Must precede {@link #load}.
     *
     * @throws OperatorNeededException if the target cannot take something, or two servers hold the same key
     */
    MemoryPlan check(TargetNodes primaries, ProgressSink progress) throws RetryLaterException, InterruptedException {
        BitSet sharedSlots = assignSelections(primaries, progress);
        boolean keepsExistingKeys = options.existing == Existing.KEEP;
        boolean hidesReplay = hasCommands && !loadOptions.replaysInPlace();
        boolean stagesAllKeys = keepsExistingKeys || hidesReplay;
        staging = new Staging(primaries.isSharded(), stagesAllKeys, sharedSlots, /* includesTempKeys= */ false);
        if (keepsExistingKeys) {
            missingKeys = findMissing(primaries, progress);
        }
        try {
            dryRun(primaries, progress);
        } catch (FilePass.TempKeysNeededException e) {
            // The files' server was the target of a sync, and their commands read its temporary keys, which a load
            // normally skips. Repeat the dry run with those keys included.
            staging = staging.withTempKeys();
            dryRun(primaries, _ -> progress.advance(0));
        }
        expiries.seal();
        return memoryPlan;
    }

    private MissingKeys findMissing(TargetNodes primaries, ProgressSink progress)
            throws RetryLaterException, InterruptedException {
        // The target decides what has expired, and its clock may be behind.
        long targetNowMillis = primaries.readFacts().stream()
                .mapToLong(server -> server.number("server_time_usec") / 1000)
                .min()
                .orElse(0);
        // With an "as of" time, keys get back the TTL that they had then, so none is skipped as expired.
        long expiredBeforeMillis = loadOptions.asOfMillis().isPresent() ? 0 : targetNowMillis;
        MissingKeys result = new MissingKeys(targetAccess, staging.sharedSlots(), expiredBeforeMillis);
        CommandResolver resolver = new CommandResolver(primaries.recordsConnection());
        for (VerifiedServerData server : servers) {
            BitSet slots = serversMayWriteSameKey ? null : server.server().slots();
            result.readFiles(server, Objects.requireNonNull(selections.get(server)), slots, resolver, progress);
        }
        if (!result.isComplete()) {
            warnings.accept(
                    "The Java heap is too small to track all keys in the files. The load will be slower and use more"
                            + " memory on the target, and a dry run may not list all skipped keys. Increase the heap, for"
                            + " example with JDK_JAVA_OPTIONS=-Xmx8g");
        }
        flushDetector.recordBaseline(primaries);
        result.readTarget(primaries, keptKeys, progress);
        return result;
    }

    /** Decides which keys are taken from each server, and returns the slots that several shards have keys of. */
    private BitSet assignSelections(TargetNodes primaries, ProgressSink progress)
            throws RetryLaterException, InterruptedException {
        BitSet seenSlots = new BitSet();
        BitSet sharedSlots = new BitSet();
        boolean allSlotsKnown = true;
        for (VerifiedServerData server : servers) {
            BitSet slots = server.server().slots();
            allSlotsKnown &= slots != null;
            if (slots != null) {
                slots.stream().filter(seenSlots::get).forEach(sharedSlots::set);
                seenSlots.or(slots);
            }
        }
        KeyOwners owners = new KeyOwners(targetAccess);
        // If slots do not separate the servers' keys, the files are scanned to find which server holds each key. The
        // shards of one backup (a single source) need no scan: staging resolves their shared slots.
        boolean mayOverlap =
                servers.size() > 1 && !(allSlotsKnown && (sharedSlots.isEmpty() || loadOptions.isSingleSource()));
        if (mayOverlap) {
            owners.scan(files, primaries, progress);
        }
        serversMayWriteSameKey = mayOverlap && hasCommands;
        for (VerifiedServerData server : servers) {
            BitSet slots = server.server().slots();
            KeySelection selection = options.selection;
            if (serversMayWriteSameKey) {
                selection = selection.skipping(owners.heldByOthers(server));
            } else if (slots != null && slots.cardinality() < KeySlot.COUNT) {
                selection = selection.skipping(key -> !slots.get(KeySlot.of(key.name())));
            }
            selections.put(server, selection);
        }
        return mayOverlap ? new BitSet() : sharedSlots;
    }

    /** Splits the servers into groups that write disjoint keys, and so can be loaded in parallel. */
    private List<List<VerifiedServerData>> groups() {
        if (serversMayWriteSameKey || staging.includesTempKeys()) {
            return List.of(servers);
        }
        List<List<VerifiedServerData>> groups = new ArrayList<>();
        List<VerifiedServerData> sharing =
                servers.stream().filter(this::sharesSlots).toList();
        if (!sharing.isEmpty()) {
            groups.add(sharing); // first, because it takes longest
        }
        servers.stream().filter(server -> !sharesSlots(server)).forEach(server -> groups.add(List.of(server)));
        return Collections.unmodifiableList(groups);
    }

    private boolean sharesSlots(VerifiedServerData server) {
        BitSet slots = server.server().slots();
        return slots != null && slots.intersects(staging.sharedSlots());
    }

    /** Checks all files and then the steps that follow them, and decides on the memory plan and the function libraries. */
    private void dryRun(TargetNodes primaries, ProgressSink progress) throws RetryLaterException, InterruptedException {
        TargetMemory memory = new TargetMemory(
                primaries,
                targetAccess,
                options,
                warnings,
                loadOptions.allowsEviction(),
                loadOptions.ignoresMemory(),
                loadOptions.fit(),
                staging.stagesAllKeys());
        TargetCheck check = newCheck(primaries, memory);
        Map<VerifiedServerData, Map<String, byte[]>> librariesByServer = new ConcurrentHashMap<>();
        List<List<VerifiedServerData>> groups = groups();
        boolean isParallel = runner.isParallelFor(groups.size());
        runner.run(groups, primaries, targetAccess, progress, (assigned, nodes, sink) -> {
            TargetCheck threadCheck = isParallel ? newCheck(nodes, memory) : check;
            for (List<VerifiedServerData> group : assigned) {
                for (VerifiedServerData server : group) {
                    librariesByServer.put(server, runPass(nodes, server, threadCheck, /* round= */ 0, sink));
                }
                threadCheck.endGroup(groups.indexOf(group));
            }
            if (isParallel) {
                threadCheck.mergeInto(check);
            }
        });
        // Staged keys are renamed with RENAMENX, or with RENAME where they may overwrite a key.
        if (staging.stagesAllKeys() || !staging.sharedSlots().isEmpty()) {
            check.requireKeyCommands("RENAMENX KEY");
        }
        if (!staging.sharedSlots().isEmpty() || (staging.stagesAllKeys() && overwritesKeys())) {
            check.requireKeyCommands("RENAME KEY");
        }
        check.finish(expiries, /* usesStaging= */ !staging.isNone());
        boolean selectsAnyKey = missingKeys == null ? check.loadsAnyKey() : missingKeys.selectsAnyKey();
        if (!selectsAnyKey && !options.selection.withoutMapping().isAll()) {
            throw new OperatorNeededException(
                    "No key in the files matches the filters. Check --include, --exclude and --databases");
        }
        boolean splitsValues = memory.isLimited() && check.canBuildCollections();
        boolean knowsRemainingKeys = missingKeys == null || missingKeys.isComplete();
        memoryPlan = memory.plan(splitsValues, knowsRemainingKeys);
        libraries.check(
                primaries,
                servers.stream()
                        .map(server -> Objects.requireNonNull(librariesByServer.get(server)))
                        .toList());
    }

    private boolean overwritesKeys() {
        return options.existing == Existing.REPLACE || options.existing == Existing.WIPE;
    }

    private TargetCheck newCheck(TargetNodes primaries, TargetMemory memory)
            throws RetryLaterException, InterruptedException {
        // The estimators of all threads share an eighth of the heap.
        long heapBytes = Runtime.getRuntime().maxMemory() / 8 / runner.threadsFor(groups().size());
        Predicate<DatabaseKey> survivesLoad = missingKeys == null ? _ -> true : missingKeys::isMissing;
        MemoryEstimator estimator =
                new MemoryEstimator(memory, primaries, clocks, heapBytes, hasCommands, survivesLoad);
        return new TargetCheck(primaries, targetAccess, options, warnings, estimator);
    }

    /** Replays one server's files, as a dry run unless {@code check} is null. Returns the files' function libraries by name. */
    private Map<String, byte[]> runPass(
            TargetNodes primaries,
            VerifiedServerData server,
            @Nullable TargetCheck check,
            int round,
            ProgressSink progress)
            throws RetryLaterException, InterruptedException {
        KeySelection selection = Objects.requireNonNull(selections.get(server)).withStaging(staging);
        FilePass.Target target = new FilePass.Target(
                primaries,
                targetAccess,
                options.allowedLosses,
                clocks,
                warnings,
                selection,
                check,
                missingKeys == null ? null : missingKeys.filterForRound(server, round, memoryPlan.rounds()),
                new MemoryGuard(memoryPlan, primaries, targetAccess, clocks),
                loadOptions.allowsEviction(),
                tempKeyLock);
        return new FilePass(target, expiries, progress).run(server);
    }

    /**
     * Makes one attempt to load the files. Returns how many of their keys had already expired.
     *
     * @param occupied receives the keys that are not loaded because a client has created them since the check
     */
    long load(TargetNodes primaries, TargetKeyScan.PageHandler occupied, ProgressSink progress)
            throws RetryLaterException, InterruptedException {
        hasWrittenFinalNames |= !staging.stagesAllKeys();
        // With KEEP, any flush since the check matters, because the check has decided which keys are missing.
        if (missingKeys == null) {
            awaitLazyFree(primaries, progress);
            flushDetector.reset();
        }
        flushDetector.beginAttempt(primaries);
        long evictedBefore = readEvictedCount(primaries);
        resetRoundsUnlessResumable(primaries);
        libraries.load(primaries);
        // The guard stops the load before a primary reaches its maxmemory.
        MemoryGuard guard = new MemoryGuard(memoryPlan, primaries, targetAccess, clocks);
        ProgressSink roundProgress = progress.dividedBy(memoryPlan.rounds()).polling(guard);
        for (int round = finishedRounds; round < memoryPlan.rounds(); round++) {
            expiries.resetExpiredCount();
            try {
                loadRound(round, primaries, roundProgress);
            } catch (OperatorNeededException e) {
                checkEvictions(primaries, evictedBefore); // a command may have failed on a key that was evicted
                throw e;
            }
            finalizeExpiries(primaries, roundProgress);
            if (!loadOptions.allowsEviction() || round == memoryPlan.rounds() - 1) {
                checkEvictions(primaries, evictedBefore);
            }
            if (staging.stagesAllKeys()) {
                flushDetector.requireNoFlush(primaries); // after a flush, a staged key may lack its earlier writes
                publish(round, primaries, occupied, progress);
            }
            finishedRounds++;
            expiredInFinishedRounds += expiries.expiredCount();
        }
        flushDetector.requireNoFlush(primaries);
        return expiredInFinishedRounds + (missingKeys == null ? 0 : missingKeys.skippedAsExpired());
    }

    /**
     * A retry with KEEP skips the finished rounds, since the application may already have consumed their keys. It starts over if a primary
     * has changed or has no run ID, since a new primary may lack those keys.
     */
    private void resetRoundsUnlessResumable(TargetNodes primaries) throws RetryLaterException, InterruptedException {
        Set<String> currentRunIds = primaries.readFacts().stream()
                .map(server -> server.text("run_id")) // empty if the server hides it
                .collect(Collectors.toSet());
        if (missingKeys == null || !currentRunIds.equals(runIds) || currentRunIds.contains("")) {
            runIds = currentRunIds;
            finishedRounds = 0;
            expiredInFinishedRounds = 0;
        }
    }

    private void publish(int round, TargetNodes primaries, TargetKeyScan.PageHandler occupied, ProgressSink progress)
            throws RetryLaterException, InterruptedException {
        hasWrittenFinalNames = true;
        StagedKeys staged = new StagedKeys(primaries, staging, progress);
        if (overwritesKeys()) {
            staged.publishOverwriting();
        } else if (missingKeys == null) {
            staged.publish(/* wasMissing= */ _ -> true, occupied);
        } else {
            // A repeated round finds the keys that it published before, which are not the target's own.
            boolean isRepeated = round <= lastPublishedRound;
            lastPublishedRound = Math.max(lastPublishedRound, round);
            staged.publish(missingKeys::mayBeMissing, isRepeated ? (_, _, _) -> {} : occupied);
        }
    }

    private void loadRound(int round, TargetNodes primaries, ProgressSink progress)
            throws RetryLaterException, InterruptedException {
        // With little memory, load one group at a time: commands may briefly need more than their keys do in the end,
        // and a memory guard sees only its own thread's writes.
        boolean sequential = !memoryPlan.allowsParallelLoads()
                && (hasCommands || !memoryPlan.guardedNodes().isEmpty());
        (sequential ? ParallelRunner.SEQUENTIAL : runner)
                .run(groups(), primaries, targetAccess, progress, (assigned, nodes, sink) -> {
                    for (List<VerifiedServerData> group : assigned) {
                        loadGroup(group, round, nodes, sink);
                    }
                });
    }

    private void loadGroup(List<VerifiedServerData> group, int round, TargetNodes primaries, ProgressSink progress)
            throws RetryLaterException, InterruptedException {
        for (VerifiedServerData server : group) {
            runPass(primaries, server, /* check= */ null, round, progress);
            if (staging.includesTempKeys() || sharesSlots(server)) {
                // Rename this shard's staged keys. In a slot that the shard was only importing, the owner's version of
                // a key wins.
                BitSet importing = server.server().importing();
                new StagedKeys(primaries, staging, progress)
                        .finishShard(name -> importing.get(options.selection.sourceSlot(name)));
            }
        }
    }

    private void finalizeExpiries(TargetNodes primaries, ProgressSink progress)
            throws RetryLaterException, InterruptedException {
        if (expiries.areProvisional()) {
            KeySelection selection = options.selection.withStaging(staging.afterShards());
            expiries.startFinalizing();
            List<BitSet> parts = slotsByNode(primaries, selection);
            runner.run(parts, primaries, targetAccess, progress, (assigned, nodes, sink) -> {
                for (BitSet slots : assigned) {
                    expiries.finalizeTimes(nodes, slots, selection, KeyHashes.newSet(), sink);
                }
            });
        }
    }

    void removeSelected(TargetNodes primaries, ProgressSink progress) throws RetryLaterException, InterruptedException {
        List<BitSet> parts = slotsByNode(primaries, options.selection);
        runner.run(parts, primaries, targetAccess, progress, (assigned, nodes, sink) -> {
            for (BitSet slots : assigned) {
                TargetSweep sweep = new TargetSweep(nodes, slots, options.selection);
                sink.runScan(sweep.deletionScan(Databases.ALL, /* keptSlots= */ _ -> false));
            }
        });
    }

    /** Splits the slots by target node, for parallel scans. Returns a single part if keys are renamed, since they may be on any node. */
    private static List<BitSet> slotsByNode(TargetNodes primaries, KeySelection selection) {
        if (!primaries.isSharded() || selection.mapping().renamesKeys()) {
            return List.of(SlotSets.all());
        }
        Map<TargetNode, BitSet> parts = new LinkedHashMap<>();
        for (int slot = 0; slot < KeySlot.COUNT; slot++) {
            parts.computeIfAbsent(primaries.nodeOf(slot), _ -> new BitSet()).set(slot);
        }
        return List.copyOf(parts.values());
    }

    /** Removes the temporary keys that this load, or an earlier one, has left. */
    void removeLeftovers(TargetNodes primaries, ProgressSink progress)
            throws RetryLaterException, InterruptedException {
        new LargeValueWriter(primaries, options.selection).removeLeftovers(slot -> true);
        if (!staging.isNone()) {
            removeStagedKeys(primaries, progress);
        }
    }

    void removeStagedKeys(TargetNodes primaries, ProgressSink progress)
            throws RetryLaterException, InterruptedException {
        if (new StagedKeys(primaries, staging, progress).removeAll() > 0) {
            awaitLazyFree(primaries, progress);
        }
    }

    void warnOfLeftovers(TargetNodes primaries, ProgressSink progress)
            throws RetryLaterException, InterruptedException {
        if (new StagedKeys(primaries, staging, progress).anyExist()) {
            warnings.accept("An interrupted load left temporary keys (lockstep:load:*) on the target. This dry run"
                    + " counts their memory as used, but a real run removes them first");
        }
    }

    /** A server frees removed keys in the background, and until then they count for its maxmemory. */
    private void awaitLazyFree(TargetNodes primaries, ProgressSink progress)
            throws RetryLaterException, InterruptedException {
        long startNanos = clocks.nowNanos();
        while (clocks.nowNanos() - startNanos < LAZY_FREE_TIMEOUT.toNanos()
                && primaries.readFacts().stream()
                        .anyMatch(server ->
                                server.number("maxmemory") > 0 && server.number("lazyfree_pending_objects") > 0)) {
            progress.advance(0);
            Thread.sleep(POLL_MILLIS);
        }
    }

    private void checkEvictions(TargetNodes primaries, long evictedBefore)
            throws RetryLaterException, InterruptedException {
        long evicted = readEvictedCount(primaries) - evictedBefore;
        String message = "The target has evicted " + evicted + (evicted == 1 ? " key" : " keys") + " during the load";
        if (evicted > 0 && !loadOptions.allowsEviction()) {
            throw new OperatorNeededException(message
                    + ". Raise its maxmemory. If the target is a cache that may lose keys, use --allow-eviction");
        }
        if (evicted > 0) {
            warnings.accept(message
                    + (hasCommands
                            ? ". A key that was evicted and then modified by a later AOF command may be incomplete"
                            : ""));
        }
    }

    private static long readEvictedCount(TargetNodes primaries) throws RetryLaterException, InterruptedException {
        return primaries.readFacts().stream()
                .mapToLong(server -> server.number("evicted_keys"))
                .sum();
    }
}
