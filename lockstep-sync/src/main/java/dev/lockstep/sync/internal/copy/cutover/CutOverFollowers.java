package dev.lockstep.sync.internal.copy.cutover;

import dev.lockstep.sync.CutOver;
import dev.lockstep.sync.CutOverListener;
import dev.lockstep.sync.Member;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.copy.cutover.SourcePause.PrimaryPosition;
import dev.lockstep.sync.internal.transfer.server.Clocks;
import dev.lockstep.sync.internal.transfer.state.RandomIds;
import dev.lockstep.sync.internal.transfer.target.TargetAccess;
import dev.lockstep.sync.verify.VerifyResult;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The leader's handle on its followers during a cut-over. It sends them instructions, and waits for their acknowledgements. A single
 * process has no followers. Confined to one thread.
 *
 * <p>Instructions are numbered. The first, GET_READY, tells a follower to run its early comparison. The follower is <em>ready</em> once it
 * has acknowledged that. Later instructions come after writes have stopped.
 */
final class CutOverFollowers implements AutoCloseable {
    /* The leader sends each follower a CutOverRequest, like the one that it got from the operator. Requests and statuses expire unless
     * renewed, so each side notices if the other dies. */

    static final Duration REFRESH_INTERVAL = Duration.ofMillis(100);
    private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(10);

    private final TargetAccess targetAccess;
    private final Member self;
    private final Clocks clocks;
    private final Consumer<String> progress;
    private final List<Follower> followers = new ArrayList<>();
    private MemberInstruction instruction = MemberInstruction.INITIAL;
    private boolean pausesSource;

    /** @param progress receives the lines of all members, on several threads */
    CutOverFollowers(TargetAccess targetAccess, Member self, Clocks clocks, Consumer<String> progress) {
        this.targetAccess = targetAccess;
        this.self = self;
        this.clocks = clocks;
        this.progress = progress;
    }

    /** @param options {@code mayPause} must be true only if the source will really be paused */
    void sendRequests(CutOverRequest.Options options) {
        pausesSource = options.mayPause();
        int count = self.count();
        for (int index = 1; index < count; index++) {
            Follower follower = new Follower(new Member(index, count), options);
            followers.add(follower);
            follower.thread.start();
        }
    }

    void instruct(MemberInstruction.Kind kind, List<PrimaryPosition> positions) {
        broadcast(new MemberInstruction(instruction.sequence() + 1, kind, positions, /* result= */ null));
    }

    void announceDone(CutOver result) {
        broadcast(new MemberInstruction(instruction.sequence() + 1, MemberInstruction.Kind.DONE, List.of(), result));
    }

    private void broadcast(MemberInstruction next) {
        instruction = next;
        followers.forEach(follower -> follower.sender.setInstruction(next));
    }

    /** @throws SyncException if a member is missing, or has failed */
    void throwIfFailed() {
        for (Follower follower : followers) {
            String reason = follower.failure;
            if (reason != null) {
                throw abortedBy(follower, reason);
            }
        }
    }

    /** @throws SyncException if a member has failed, is unresponsive, or has restarted its comparison */
    void requireActive() {
        throwIfFailed();
        followers.forEach(Follower::requireActive);
    }

    private static SyncException abortedBy(Follower follower, String reason) {
        return new SyncException(
                "The cut-over was cancelled because of sync process " + follower.member + ". " + reason);
    }

    /** Waits until all followers are ready, running {@code refresh} periodically. Returns false if one has found a difference. */
    boolean awaitReady(WriterStopWaiter.PeriodicTask refresh) throws InterruptedException {
        await(MemberInstruction.READY_SEQUENCE, REFRESH_INTERVAL, () -> {
            refresh.run(); // if the comparison has become invalid, a later step notices
            return followers.stream().noneMatch(Follower::foundEarlyDifference);
        });
        return followers.stream().noneMatch(Follower::foundEarlyDifference);
    }

    /**
     * Waits until all followers have acknowledged the latest instruction, and returns whether they all found their slots equal. Runs the
     * task meanwhile, and returns false as soon as the task does.
     */
    boolean awaitAcks(WriterStopWaiter.PeriodicTask task) throws InterruptedException {
        return await(instruction.sequence(), Duration.ZERO, task)
                && followers.stream().allMatch(Follower::mayBeEqual);
    }

    /** Waits until all followers have acknowledged an instruction. Runs the task periodically, and returns false as soon as that does. */
    private boolean await(long sequence, Duration taskInterval, WriterStopWaiter.PeriodicTask task)
            throws InterruptedException {
        long nextTaskNanos = clocks.nowNanos();
        long lastReportNanos = nextTaskNanos;
        while (true) {
            throwIfFailed();
            List<Follower> pending = followers.stream()
                    .filter(follower -> !follower.hasAcked(sequence))
                    .toList();
            if (pending.isEmpty()) {
                return true;
            }
            if (pausesSource && sequence > MemberInstruction.READY_SEQUENCE) { // paused clients cannot wait long
                pending.forEach(Follower::requireActive);
            }
            if (clocks.nowNanos() - lastReportNanos > ControlledCopy.REPORT_INTERVAL.toNanos()) {
                lastReportNanos = clocks.nowNanos();
                progress.accept("Waiting for sync process "
                        + pending.stream()
                                .map(follower -> follower.member.toString())
                                .collect(Collectors.joining(", "))
                        + " ...");
            }
            if (clocks.nowNanos() - nextTaskNanos >= 0) {
                if (!task.run()) {
                    return false;
                }
                nextTaskNanos = clocks.nowNanos() + taskInterval.toNanos();
            }
            Thread.sleep(1);
        }
    }

    /** The comparison results of the followers that have one. */
    List<VerifyResult> results() {
        return followers.stream()
                .map(follower -> follower.sender.latestAck())
                .filter(Objects::nonNull)
                .map(MemberInstruction.Ack::verification)
                .filter(Objects::nonNull)
                .toList();
    }

    /** Cancels the requests unless the cut-over is done, and waits for each member's final status. */
    @Override
    public void close() {
        boolean interrupted = Thread.interrupted();
        if (instruction.kind() != MemberInstruction.Kind.DONE) {
            followers.forEach(follower -> follower.thread.interrupt()); // an interrupted sender cancels its request
        }
        long deadlineNanos = clocks.nowNanos() + CLOSE_TIMEOUT.toNanos();
        for (Follower follower : followers) {
            try {
                follower.thread.join(Math.max(1, (deadlineNanos - clocks.nowNanos()) / 1_000_000));
            } catch (InterruptedException e) {
                interrupted = true;
            }
            follower.thread.interrupt();
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }

    /** One member, and the thread that renews its request. */
    private final class Follower implements CutOverListener {

        private final Member member;
        /** Exchanges instructions and acknowledgements through the target. {@code latestAck()} is null until the member is ready. */
        private final CutOverRequestSender sender;

        private final Thread thread;
        private volatile @Nullable String failure;

        Follower(Member member, CutOverRequest.Options options) {
            this.member = member;
            this.sender = new CutOverRequestSender(
                    targetAccess.servers(), targetAccess.metadataKeys(), member, this, clocks::nowNanos);
            this.thread = Thread.ofPlatform()
                    .daemon()
                    .name("lockstep-member-" + member.index())
                    .unstarted(() -> sendRequest(options));
        }

        private void sendRequest(CutOverRequest.Options options) {
            try (sender) {
                // Blocks until the member's cut-over has ended.
                sender.send(Long.toHexString(RandomIds.next()), options);
            } catch (InterruptedException e) {
                failure = "Interrupted while waiting for that process to respond";
            } catch (RuntimeException e) {
                failure = String.valueOf(e.getMessage());
            }
        }

        @Override
        public void step(String line) {
            if (!sender.isCancelled()) {
                progress.accept("Sync process " + member + ": " + line);
            }
        }

        boolean hasAcked(long sequence) {
            MemberInstruction.Ack ack = sender.latestAck();
            return ack != null && ack.sequence() >= sequence;
        }

        boolean mayBeEqual() {
            MemberInstruction.Ack ack = sender.latestAck();
            return ack != null && ack.mayBeEqual();
        }

        boolean foundEarlyDifference() {
            MemberInstruction.Ack ack = sender.latestAck();
            return ack != null && ack.sequence() == MemberInstruction.READY_SEQUENCE && !ack.mayBeEqual();
        }

        void requireActive() {
            if (sender.isUnresponsive()) {
                throw abortedBy(
                        this,
                        "That sync process has crashed, is hung, or cannot reach the target. The source"
                                + " accepts writes again; retry the cut-over when all sync processes are running");
            }
            if (sender.latestAck() == null) {
                throw abortedBy(
                        this,
                        "That sync process had to restart its comparison of source and target. The source accepts writes"
                                + " again; retry the cut-over");
            }
        }
    }
}
