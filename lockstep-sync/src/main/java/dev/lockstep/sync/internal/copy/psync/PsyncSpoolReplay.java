package dev.lockstep.sync.internal.copy.psync;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.Member;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.SyncListener;
import dev.lockstep.sync.internal.copy.copier.CopyEvents;
import dev.lockstep.sync.internal.copy.copier.CopyParts;
import dev.lockstep.sync.internal.copy.copier.DrainWait;
import dev.lockstep.sync.internal.copy.copier.SourceCopier.Backlog;
import dev.lockstep.sync.internal.copy.copier.SpoolReplay;
import dev.lockstep.sync.internal.transfer.server.Clocks;
import dev.lockstep.sync.internal.transfer.server.DeploymentIdentity;
import dev.lockstep.sync.internal.transfer.server.PsyncName;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.source.AbandonmentWatcher;
import dev.lockstep.sync.internal.transfer.source.PrimaryPolls;
import dev.lockstep.sync.internal.transfer.source.PsyncSourceFactory;
import dev.lockstep.sync.internal.transfer.spool.Generation;
import dev.lockstep.sync.internal.transfer.spool.Spool;
import dev.lockstep.sync.internal.transfer.spool.SpoolLimits;
import dev.lockstep.sync.internal.transfer.state.CopyRecord;
import dev.lockstep.sync.internal.transfer.state.ShardRecord;
import dev.lockstep.sync.internal.transfer.state.SlotAssignment;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.internal.FileText;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.FileVisitOption;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.function.IntPredicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Applies the spools that a dead sync process has left, during a promotion. For each spool it runs a {@link ShardCopy} whose reception is
 * suspended from the start, and waits until all have drained. Confined to one thread.
 */
public final class PsyncSpoolReplay implements SpoolReplay {

    /** A directory has a folder for each copy, which has one for each shard. */
    private static final int SEARCH_DEPTH = 2;

    private record ShardSpool(Spool spool, Generation generation, PrimaryPolls.Saved saved) {}

    private final List<Path> directories;
    private final Clocks clocks;
    private final Map<Integer, ShardSpool> spools = new HashMap<>();
    private CopyRecord copy = CopyRecord.EMPTY;

    /** @param directories each is the spool directory of a process */
    public PsyncSpoolReplay(List<Path> directories, Clocks clocks) {
        this.directories = directories;
        this.clocks = clocks;
    }

    @Override
    public Found open(CopyRecord stored, IntPredicate isRunning) {
        copy = stored;
        List<String> problems = new ArrayList<>();
        for (Path directory : directories) {
            try {
                if (!openAllIn(directory, isRunning)) {
                    problems.add("There are no buffered writes of this copy in " + directory
                            + ". Give the directory that sync had as its --spool, which by default is lockstep-spool in"
                            + " its working directory");
                }
            } catch (IOException e) {
                problems.add("Cannot read the spool directory " + directory + ": " + FileText.describeFailure(e));
            } catch (UncheckedIOException e) {
                problems.add("Cannot read the spool directory " + directory + ": "
                        + FileText.describeWithPath(Objects.requireNonNull(e.getCause())));
            } catch (OperatorNeededException e) {
                problems.add(e.reason());
            }
        }
        long bytes = 0;
        BitSet missingSlots = new BitSet();
        for (ShardRecord record : stored.shards()) {
            ShardSpool found = spools.get(record.shardNumber());
            if (found != null) {
                bytes += found.generation.endOffset() - record.offset();
            } else if (!isRunning.test(record.shardNumber())) {
                missingSlots.or(SlotRange.toSet(record.slots()));
            }
        }
        return new Found(spools.size(), bytes, missingSlots, problems);
    }

    /** Returns whether the directory has any spool of this copy. */
    private boolean openAllIn(Path directory, IntPredicate isRunning) throws IOException {
        if (Files.isRegularFile(directory)) {
            throw new IOException("it is not a directory");
        }
        List<Path> folders;
        try (Stream<Path> all = Files.walk(directory, SEARCH_DEPTH, FileVisitOption.FOLLOW_LINKS)) {
            folders = all.toList();
        }
        boolean hasSpool = false;
        for (ShardRecord record : copy.shards()) {
            for (Path folder : folders) {
                if (folder.endsWith(PsyncCopier.spoolName(record.shardNumber()))
                        && Spool.hasFollowed(folder, record.replicationId())) {
                    hasSpool = true;
                    if (!isRunning.test(record.shardNumber())) {
                        openIfFurther(record, folder);
                    }
                }
            }
        }
        return hasSpool;
    }

    /** Keeps a folder's spool if it reaches further than the shard's best so far. A restart with other addresses leaves several. */
    private void openIfFurther(ShardRecord record, Path folder) throws IOException {
        ShardSpool best = spools.get(record.shardNumber());
        if (best != null && Files.isSameFile(best.spool.folder(), folder)) {
            return;
        }
        Spool spool = Spool.open(folder, SpoolLimits.of(Long.MAX_VALUE / 2)); // in effect no limit
        Spool unused = spool; // or the former best, if this one replaces it
        try {
            Generation generation = spool.current();
            if (generation != null
                    && continuesTarget(record, generation)
                    && (best == null || generation.endOffset() > best.generation.endOffset())) {
                PrimaryPolls.Saved saved =
                        PrimaryPolls.decode(spool.pollsFile().read(), clocks.nanos(), clocks.nowMillis());
                spools.put(record.shardNumber(), new ShardSpool(spool, generation, saved));
                unused = best == null ? null : best.spool;
            }
        } finally {
            if (unused != null) {
                unused.close();
            }
        }
    }

    /** Whether the spool goes on where the target is. A new full copy is no option, since its checks need the source. */
    private static boolean continuesTarget(ShardRecord record, Generation generation) {
        ResumeDecision.SpoolState spool = ShardReceiver.spoolState(record, generation, /* refused= */ null);
        ResumeDecision decision = ResumeDecision.of(record, spool, /* appliedSince= */ false);
        return decision == ResumeDecision.CONTINUE_STREAM || decision == ResumeDecision.RESUME_SNAPSHOT;
    }

    @Override
    public Result apply(CopyParts parts, @Nullable SlotAssignment assignment, Consumer<String> progress)
            throws RetryLaterException, InterruptedException {
        long bytes = 0;
        String problem = "";
        for (Member member : assignment == null ? List.of(Member.ONLY) : assignment.members()) {
            List<ShardRecord> records = copy.shards().stream()
                    .filter(record -> member.owns(record.shardNumber()))
                    .toList();
            if (records.stream().anyMatch(record -> spools.containsKey(record.shardNumber()))) {
                Result result = drain(
                        records,
                        assignment == null ? parts : parts.asMember(member, assignment.slotsOf(member)),
                        progress);
                bytes += result.unappliedBytes();
                problem = problem.isEmpty() ? result.problem() : problem;
            }
        }
        return new Result(bytes, problem);
    }

    private Result drain(List<ShardRecord> records, CopyParts parts, Consumer<String> progress)
            throws RetryLaterException, InterruptedException {
        Map<String, String> versions = new LinkedHashMap<>();
        SlotCoverage coverage = new SlotCoverage();
        Map<Integer, BitSet> heldSlots = heldSlots(records);
        for (ShardRecord record : records) {
            ShardSpool found = spools.get(record.shardNumber());
            versions.put(nameOf(record), found == null ? "" : found.saved.serverVersion());
            coverage.addShard(
                    record.shardNumber(), nameOf(record), Objects.requireNonNull(heldSlots.get(record.shardNumber())));
        }
        parts.targetAccess().memory().setShardCount(records.size());
        parts.libraries().expectShards(coverage.shardNames().keySet());
        List<ShardCopy> copies = new ArrayList<>();
        // A stand-in for the lost source, which knows only its mode and versions.
        try (ServerAccess source = ServerAccess.ofLost(sourceMode(records), versions);
                AbandonmentWatcher abandonment = AbandonmentWatcher.start(source, "sync", clocks.nanos())) {
            PsyncSourceFactory psync =
                    new PsyncSourceFactory(source, PsyncName.DEFAULT, clocks.nanos(), clocks.wallMillis());
            try {
                for (ShardRecord record : records) {
                    ShardSpool found = spools.remove(record.shardNumber());
                    if (found != null) {
                        String name = nameOf(record);
                        ShardReceiver receiver = new ShardReceiver(psync, name, found.spool, found.saved.polls());
                        receiver.suspendBeforeStart();
                        copies.add(new ShardCopy(
                                record.shardNumber(),
                                name,
                                source,
                                abandonment,
                                receiver,
                                parts,
                                new CopyEvents(SyncListener.NONE),
                                new SnapshotCheckBarrier(),
                                source.isSharded() ? coverage : null));
                    }
                }
                copies.forEach(ShardCopy::start);
                Backlog left = DrainWait.await(
                        ShardCopy.backlogOf(copies), () -> ShardCopy.backlogOf(copies), clocks.nanos(), progress);
                return new Result(left.bytes(), left.isDrained() ? "" : describeStall(copies));
            } finally {
                ShardCopy.stopAndRelease(copies, parts.targetAccess().timeout());
            }
        }
    }

    private static String nameOf(ShardRecord record) {
        return Integer.toString(record.shardNumber());
    }

    /**
     * Gives each slot one holder. After a migration, the records of both shards list a slot for a while. Either would be safe as its
     * holder, but only the new shard can apply further writes to it.
     */
    private Map<Integer, BitSet> heldSlots(List<ShardRecord> records) {
        Map<Integer, BitSet> slotsByShard = new HashMap<>();
        BitSet taken = new BitSet();
        // A slot goes to the shard where it was staying at the last poll, or else to the first record that lists it.
        for (ShardRecord record : records) {
            ShardSpool found = spools.get(record.shardNumber());
            BitSet staying = SlotRange.toSet(record.slots());
            staying.and(
                    found == null ? new BitSet() : found.saved.polls().slots().stayingSlots());
            staying.andNot(taken);
            taken.or(staying);
            slotsByShard.put(record.shardNumber(), staying);
        }
        for (ShardRecord record : records) {
            BitSet rest = SlotRange.toSet(record.slots());
            rest.andNot(taken);
            taken.or(rest);
            Objects.requireNonNull(slotsByShard.get(record.shardNumber())).or(rest);
        }
        return slotsByShard;
    }

    /** The first version of the stored format lacks the mode, so there it is guessed. */
    private Deployment.Mode sourceMode(List<ShardRecord> records) {
        DeploymentIdentity source = copy.source();
        if (source != null) {
            return source.mode();
        }
        return records.size() > 1 ? Deployment.Mode.CLUSTER : Deployment.Mode.STANDALONE;
    }

    private static String describeStall(List<ShardCopy> copies) {
        ShardCopy stalled = copies.stream()
                .filter(each -> !each.backlog().isDrained())
                .max(Comparator.comparingLong(each -> each.backlog().bytes()))
                .orElse(copies.getFirst());
        try {
            stalled.throwIfFailed();
            String problem = stalled.progress().problem();
            return "source shard " + stalled.shard() + " makes no progress"
                    + (problem.isEmpty() ? "" : " (" + problem + ")");
        } catch (SyncException e) {
            return String.valueOf(e.getMessage());
        }
    }

    @Override
    public void close() {
        spools.values().forEach(found -> found.spool.close());
        spools.clear();
    }
}
