package dev.lockstep.sync.internal.copy.promotion;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.sync.Member;
import dev.lockstep.sync.internal.copy.copier.DrainWait;
import dev.lockstep.sync.internal.copy.copier.SourceCopier.Backlog;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.state.LeaseKeeper;
import dev.lockstep.sync.internal.transfer.state.MemberKeys;
import dev.lockstep.sync.internal.transfer.state.SlotAssignment;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** The running processes of a copy, as a promotion sees them through their leases and {@link DrainStatus}es. Confined to one thread. */
final class CopyProcesses implements AutoCloseable {

    private static final long POLL_MILLIS = 50;

    /** A process whose lease has expired or was evicted takes it again within this time, if it is connected to the target. */
    private static final Duration LEASE_RECOVERY_TIME = Duration.ofMillis(LeaseKeeper.RENEW_INTERVAL_MILLIS + 1_000);

    /** A shorter silence of the source may be a fork or a slow command. */
    private static final Duration MIN_SOURCE_SILENCE = Duration.ofSeconds(2);

    private final ServerConnection node;
    private final MetadataKeys keys;
    private final LongSupplier nanoClock;
    private final Consumer<String> progress;
    private final List<Member> members = new ArrayList<>(List.of(Member.ONLY));

    private final List<DrainStatus> statuses = new ArrayList<>();
    private final List<Member> answeringMembers = new ArrayList<>();
    private final List<String> silentProcesses = new ArrayList<>();
    /** The unapplied bytes that each process has reported last, even if it has died since. */
    private final Map<String, Long> bytesByProcess = new HashMap<>();

    private @Nullable DrainRequest lastRequest;

    /** @param node the owner of slot 0 */
    CopyProcesses(ServerConnection node, MetadataKeys keys, LongSupplier nanoClock, Consumer<String> progress)
            throws RetryLaterException, InterruptedException {
        this.node = node;
        this.keys = keys;
        this.nanoClock = nanoClock;
        this.progress = progress;
        SlotAssignment assignment = SlotAssignment.read(node, keys);
        if (assignment != null) {
            members.addAll(assignment.members());
        }
    }

    /**
     * Waits until each process has answered or lost its lease, and returns whether any still hears from the source.
     *
     * @param hasTargetFailed whether the target has just had an outage, after which a process needs time to reconnect
     */
    boolean inspect(boolean hasTargetFailed) throws RetryLaterException, InterruptedException {
        poll(DrainRequest.INSPECT, processCount(), hasTargetFailed ? DrainWait.STALL_TIMEOUT : LEASE_RECOVERY_TIME);
        long startNanos = nanoClock.getAsLong();
        progress.accept(
                !isAnyRunning()
                        ? "No sync process is running, so this command cannot check whether the source"
                                + " still accepts writes."
                        : "Checking whether sync can reach the source. If sync has crashed or is unresponsive, this takes"
                                + " up to 10 s ...");
        // The source is alive if it is still heard after the processes have had time to notice its loss.
        long answersChangedNanos = startNanos;
        long heardNanos = startNanos;
        while (true) {
            boolean isSourceSilent = statuses.isEmpty() || hasElapsed(MIN_SOURCE_SILENCE, heardNanos);
            long noticeNanos = detectionTime().plusSeconds(1).toNanos();
            boolean isSourceAlive = !isSourceSilent && heardNanos - answersChangedNanos > noticeNanos;
            if ((isSourceSilent || isSourceAlive)
                    && (silentProcesses.isEmpty() || hasElapsed(DrainWait.STALL_TIMEOUT, startNanos))) {
                return isSourceAlive;
            }
            int answersBefore = statuses.size();
            long receivedBefore = backlog().receivedCounter();
            Thread.sleep(POLL_MILLIS);
            poll(DrainRequest.INSPECT);
            boolean hasOtherAnswers = statuses.size() != answersBefore;
            if (hasOtherAnswers) {
                answersChangedNanos = nanoClock.getAsLong();
            }
            // On a saturated link the stream may arrive while all polls time out.
            if (hasOtherAnswers || reachedServer() != null || backlog().receivedCounter() != receivedBefore) {
                heardNanos = nanoClock.getAsLong();
            }
        }
    }

    private Duration detectionTime() {
        return statuses.stream()
                .map(DrainStatus::detectionTime)
                .max(Comparator.naturalOrder())
                .orElse(Duration.ZERO);
    }

    /** Has the processes stop receiving, and waits until they have applied their spools, or make no more progress. */
    void drain() throws RetryLaterException, InterruptedException {
        List<String> ignored = List.copyOf(silentProcesses);
        DrainWait.await(
                backlogWithout(ignored),
                () -> {
                    poll(DrainRequest.DRAIN);
                    return backlogWithout(ignored);
                },
                nanoClock,
                progress);
    }

    /** A process that has fallen silent is not drained, unless it is ignored. */
    private Backlog backlogWithout(List<String> ignored) {
        Backlog answered = backlog();
        return new Backlog(
                answered.isDrained() && ignored.containsAll(silentProcesses),
                answered.isAdvancing(),
                unappliedBytes(),
                answered.receivedCounter());
    }

    private void poll(DrainRequest request) throws RetryLaterException, InterruptedException {
        poll(request, statuses.size(), LEASE_RECOVERY_TIME);
    }

    /** A process that is taken for dead loses its spool, so a missing lease gets time to return. */
    private void poll(DrainRequest request, int expectedLeases, Duration timeout)
            throws RetryLaterException, InterruptedException {
        long startNanos = nanoClock.getAsLong();
        pollOnce(request);
        while (statuses.size() + silentProcesses.size() < expectedLeases && !hasElapsed(timeout, startNanos)) {
            Thread.sleep(POLL_MILLIS);
            pollOnce(request);
        }
    }

    private void pollOnce(DrainRequest request) throws RetryLaterException, InterruptedException {
        List<RespCommand> reads = new ArrayList<>();
        for (Member member : members) {
            reads.add(RespCommand.of("GET", new MemberKeys(keys, member).leaseOwnerKey()));
            reads.add(RespCommand.of("GET", new MemberKeys(keys, member).drainStatusKey()));
        }
        List<Reply> replies = node.callAllOrThrow(reads);
        statuses.clear();
        answeringMembers.clear();
        silentProcesses.clear();
        for (int i = 0; i < replies.size(); i += 2) {
            String process = replies.get(i).string();
            if (process != null) {
                DrainStatus status = DrainStatus.parse(replies.get(i + 1).string());
                if (status == null) {
                    silentProcesses.add(process);
                } else {
                    statuses.add(status);
                    answeringMembers.add(members.get(i / 2));
                    bytesByProcess.put(process, status.backlog().bytes());
                }
            }
        }
        if (isAnyRunning()) {
            lastRequest = request;
            request.write(node, keys);
        }
    }

    private boolean isAnyRunning() {
        return !statuses.isEmpty() || !silentProcesses.isEmpty();
    }

    /** Whether a shard's process is running, and applies its own spool. */
    boolean isAnswering(int shardNumber) {
        return answeringMembers.stream().anyMatch(member -> member.owns(shardNumber));
    }

    private int processCount() {
        return Math.max(1, members.size() - 1); // the members, or else the single process
    }

    /** A server of the source that answers a process; null if there is none. */
    @Nullable
    String reachedServer() {
        return statuses.stream()
                .map(DrainStatus::reachedServer)
                .filter(server -> !server.isEmpty())
                .findFirst()
                .orElse(null);
    }

    /** The processes that hold a lease, but do not answer. */
    List<String> silentProcesses() {
        return List.copyOf(silentProcesses);
    }

    long unappliedBytes() {
        return bytesByProcess.values().stream().mapToLong(Long::longValue).sum();
    }

    /** Of the processes that answer now. */
    Backlog backlog() {
        return statuses.stream().map(DrainStatus::backlog).reduce(Backlog.NONE, Backlog::plus);
    }

    /** What the process with the largest backlog says about its progress. */
    String describeBacklog() {
        return statuses.stream()
                .max(Comparator.comparingLong(status -> status.backlog().bytes()))
                .map(DrainStatus::progress)
                .orElse("");
    }

    private boolean hasElapsed(Duration duration, long startNanos) {
        return nanoClock.getAsLong() - startNanos >= duration.toNanos();
    }

    /** Withdraws the request, unless another promotion has replaced it. */
    @Override
    public void close() {
        if (lastRequest == null) {
            return;
        }
        List<String> delete = new ArrayList<>(List.of("DEL", keys.drainRequestKey()));
        members.forEach(member -> delete.add(new MemberKeys(keys, member).drainStatusKey()));
        try {
            if (lastRequest == DrainRequest.DRAIN || DrainRequest.read(node, keys) != DrainRequest.DRAIN) {
                node.call(delete.toArray(String[]::new));
            }
        } catch (RetryLaterException e) {
            // The keys expire.
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
