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

/**
 * Talks to the running processes of a copy for a promotion, through keys in the target: asks whether they still reach the source, and has
 * them apply their spools. Confined to one thread.
 *
 * <p>A process is <em>running</em> if it holds its lease. It is <em>answering</em> if it has also written a {@link DrainStatus}, and
 * <em>silent</em> if not. The queries return what the last poll has found.
 */
final class CopyProcesses implements AutoCloseable {

    private static final long POLL_MILLIS = 50;

    /** A process whose lease has expired or was evicted takes it again within this time, if it is connected to the target. */
    private static final Duration LEASE_RECOVERY_TIME = Duration.ofMillis(LeaseKeeper.RENEW_INTERVAL_MILLIS + 1_000);

    /** A source that is unheard for a shorter time may only be in a fork or a slow command. */
    private static final Duration SOURCE_GONE_AFTER = Duration.ofSeconds(2);

    private final ServerConnection node;
    private final MetadataKeys keys;
    private final LongSupplier nanoClock;
    private final Consumer<String> progress;
    /** The leases to look at: that of the whole copy, and then those of its members, if it has any. */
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
     * Finds out whether the source is still alive, which takes some seconds. With no process running, it counts as gone.
     *
     * @param hasTargetFailed whether the target has just had an outage, after which a process needs time to reconnect
     */
    boolean checkSourceAlive(boolean hasTargetFailed) throws RetryLaterException, InterruptedException {
        Duration leaseTimeout = hasTargetFailed ? DrainWait.STALL_TIMEOUT : LEASE_RECOVERY_TIME;
        pollUntilRunning(DrainRequest.INSPECT, processCount(), leaseTimeout);
        long startNanos = nanoClock.getAsLong();
        progress.accept(
                !isAnyRunning()
                        ? "No sync process is running, so this command cannot check whether the source"
                                + " still accepts writes."
                        : "Checking whether sync can reach the source. If sync has crashed or is unresponsive, this takes"
                                + " up to 10 s ...");
        // A process reports a dead source as reachable for up to its detection time. So the source is alive only if it
        // is still heard that long after the last process has begun or ceased to answer.
        long answersChangedNanos = startNanos;
        long sourceHeardNanos = startNanos;
        while (true) {
            boolean isSourceGone = statuses.isEmpty() || hasElapsed(SOURCE_GONE_AFTER, sourceHeardNanos);
            long detectionNanos = detectionTime().plusSeconds(1).toNanos();
            boolean isSourceAlive = !isSourceGone && sourceHeardNanos - answersChangedNanos > detectionNanos;
            boolean awaitsAnswers = !silentProcesses.isEmpty() && !hasElapsed(DrainWait.STALL_TIMEOUT, startNanos);
            if ((isSourceGone || isSourceAlive) && !awaitsAnswers) {
                return isSourceAlive;
            }
            int answersBefore = statuses.size();
            long receivedBefore = backlog().receivedCounter();
            Thread.sleep(POLL_MILLIS);
            poll(DrainRequest.INSPECT);
            // On a saturated link no server may answer in time, although the replication stream keeps arriving.
            boolean hasReceived = backlog().receivedCounter() != receivedBefore;
            if (statuses.size() != answersBefore) { // start over with the processes that answer now
                answersChangedNanos = nanoClock.getAsLong();
                sourceHeardNanos = nanoClock.getAsLong();
            } else if (reachedServer() != null || hasReceived) {
                sourceHeardNanos = nanoClock.getAsLong();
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
        List<String> silentAtStart = List.copyOf(silentProcesses);
        DrainWait.await(
                totalBacklog(silentAtStart),
                () -> {
                    poll(DrainRequest.DRAIN);
                    return totalBacklog(silentAtStart);
                },
                nanoClock,
                progress);
    }

    /** The drain does not wait for a process that was silent at its start. One that falls silent later keeps it from being complete. */
    private Backlog totalBacklog(List<String> silentAtStart) {
        Backlog answered = backlog();
        return new Backlog(
                answered.isDrained() && silentAtStart.containsAll(silentProcesses),
                answered.isAdvancing(),
                unappliedBytes(),
                answered.receivedCounter());
    }

    private void poll(DrainRequest request) throws RetryLaterException, InterruptedException {
        pollUntilRunning(request, statuses.size(), LEASE_RECOVERY_TIME);
    }

    /** Polls until so many processes hold a lease. A lease gets time to return, since a process taken for dead loses its spool. */
    private void pollUntilRunning(DrainRequest request, int expectedLeases, Duration timeout)
            throws RetryLaterException, InterruptedException {
        long startNanos = nanoClock.getAsLong();
        pollOnce(request);
        while (statuses.size() + silentProcesses.size() < expectedLeases && !hasElapsed(timeout, startNanos)) {
            Thread.sleep(POLL_MILLIS);
            pollOnce(request);
        }
    }

    /** Reads the lease and the status of each process, and renews the request if any is running. */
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

    /** Withdraws the request and deletes the answers. If this promotion has only inspected, it leaves the DRAIN of another one alone. */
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
