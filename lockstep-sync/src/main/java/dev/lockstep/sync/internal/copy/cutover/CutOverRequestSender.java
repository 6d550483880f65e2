package dev.lockstep.sync.internal.copy.cutover;

import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.sync.CutOver;
import dev.lockstep.sync.CutOverListener;
import dev.lockstep.sync.Member;
import dev.lockstep.sync.OrderedCutOver;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.state.CopyRegistry;
import dev.lockstep.sync.internal.transfer.state.CutOverMark;
import dev.lockstep.sync.internal.transfer.state.MemberKeys;
import dev.lockstep.sync.internal.transfer.state.SlotAssignment;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Sends one {@link CutOverRequest} to a running copy, through a key in the target. It keeps renewing the request, and relays the copy's
 * status to a listener until the cut-over has ended. Confined to one thread.
 *
 * <p>The operator's command uses it. A leader also uses one for each follower, and calls its package-private methods from another thread.
 */
public final class CutOverRequestSender implements AutoCloseable {
    /* The sender never simply exits: the cut-over could then succeed with nobody there to switch the application. It marks the request as
     * cancelled, and waits for the final status. */

    private static final long POLL_MILLIS = 25;
    private static final Duration RENEW_INTERVAL = Duration.ofSeconds(1);
    private static final Duration ACCEPT_TIMEOUT = Duration.ofSeconds(15);
    /** A failover or flush of the target may remove the status until the copy writes it again. */
    private static final Duration MISSING_STATUS_TIMEOUT = Duration.ofSeconds(10);
    /** The copy may have read the request just before it was cancelled. */
    private static final Duration LATE_ACCEPT_WINDOW = Duration.ofSeconds(2);

    private static final Duration TARGET_OUTAGE_TIMEOUT = Duration.ofMinutes(1);

    /** A healthy copy writes its status several times a second. */
    private static final Duration UNRESPONSIVE_AFTER = Duration.ofSeconds(3);

    private enum Stage {
        SENT,
        /** The copy has written a status for the request. */
        ACCEPTED,
        /** The status was final. */
        ENDED
    }

    /** Accesses the two expiring keys in the target that hold the request and its status. */
    private final CutOverMailbox mailbox;

    private final MetadataKeys metadataKeys;
    private final CutOverListener listener;
    private final LongSupplier nanoClock;

    /** For an operator's request this starts as {@code Member.ONLY}, and becomes the leader if the copy turns out to have members. */
    private Member recipient;
    /** A placeholder until {@link #send} is called. */
    private volatile CutOverRequest request =
            new CutOverRequest("", "", CutOverRequest.Options.DEFAULTS, false, MemberInstruction.INITIAL);

    private volatile MemberInstruction instruction = MemberInstruction.INITIAL;
    private volatile MemberInstruction.@Nullable Ack latestAck;

    private volatile long statusWrittenNanos;

    private long lastRenewalNanos;
    /** Where the timeouts of {@link #onNoStatus} begin: at the sending, the cancellation, the last status or the last outage. */
    private long timeoutStartNanos;

    private Stage stage = Stage.SENT;
    private boolean isInterrupted;

    private long linesShown;
    private boolean stopPromptShown;
    private boolean wasUnresponsive;

    public CutOverRequestSender(
            ServerAccess target,
            MetadataKeys metadataKeys,
            Member recipient,
            CutOverListener listener,
            LongSupplier nanoClock) {
        this.mailbox = new CutOverMailbox(target, metadataKeys, recipient);
        this.recipient = recipient;
        this.metadataKeys = metadataKeys;
        this.listener = listener;
        this.nanoClock = nanoClock;
    }

    /** Sends the request and waits for the outcome. An interrupt cancels it, unless the cut-over has already succeeded. */
    public OrderedCutOver send(String id, CutOverRequest.Options options) throws InterruptedException {
        try {
            request = new CutOverRequest(id, resolveRecipient(), options, /* isCancelled= */ false, instruction);
        } catch (RetryLaterException e) {
            throw new SyncException("Cannot send the cut-over request: " + e.getMessage() + ". Try again", e);
        }
        scheduleRenewal();
        CutOverStatus finalStatus = awaitFinalStatus();
        OrderedCutOver result = finalStatus.result();
        if (isInterrupted && (result == null || !result.cutOver().done())) {
            listener.step(finalStatus.failure() == null ? "The cut-over was cancelled." : finalStatus.failure() + ".");
            throw new InterruptedException();
        }
        if (result == null) {
            throw new SyncException(String.valueOf(finalStatus.failure()));
        }
        return result;
    }

    void setInstruction(MemberInstruction next) {
        instruction = next;
    }

    /** The follower's latest acknowledgement; null until it has done its early comparison, and while it repeats that. */
    MemberInstruction.@Nullable Ack latestAck() {
        return latestAck;
    }

    boolean isUnresponsive() {
        return hasElapsed(UNRESPONSIVE_AFTER, statusWrittenNanos);
    }

    boolean isCancelled() {
        return request.isCancelled();
    }

    /**
     * Returns the name of the process that must execute the request: the owner of the recipient's lease. If the operator addresses a copy
     * with members, first makes the leader the recipient, and checks that all members are running.
     */
    private String resolveRecipient() throws RetryLaterException, InterruptedException {
        // The target has a slot assignment only if several members share the copy.
        SlotAssignment assignment = recipient.isOnly() ? SlotAssignment.read(mailbox.connection(), metadataKeys) : null;
        if (assignment != null) {
            recipient = assignment.members().getFirst();
            for (Member member : assignment.members()) {
                requireLeaseOwner(member);
            }
        }
        if (!recipient.isOnly()) {
            return requireLeaseOwner(recipient);
        }
        String owner = readLeaseOwner(recipient);
        if (owner == null) {
            throw noSyncRunning();
        }
        return owner;
    }

    private SyncException noSyncRunning() throws RetryLaterException, InterruptedException {
        Optional<CutOverMark> mark = readCutOverMark();
        List<String> otherCopies = CopyRegistry.read(mailbox.connection()).otherNames(metadataKeys);
        String nameClause = metadataKeys.isNamed() ? " under the name '" + metadataKeys.name() + "'" : "";
        String problem = "No sync is copying to this target"
                + (metadataKeys.isNamed() || otherCopies.isEmpty() ? nameClause : " without a --copy-name");
        if (mark.isPresent()) {
            return new SyncException(
                    problem + ": a cut-over already completed at " + mark.get().time());
        }
        if (!otherCopies.isEmpty()) {
            return new SyncException(problem + ". Specify --copy-name with one of: " + String.join(", ", otherCopies));
        }
        return new SyncException(problem + ". Start sync, leave it running, and retry the cut-over with the same --to"
                + (metadataKeys.isNamed() ? " and --copy-name" : "") + "."
                + " If the source is permanently lost, run cut-over with --source-lost instead");
    }

    private @Nullable String readLeaseOwner(Member member) throws RetryLaterException, InterruptedException {
        return mailbox.connection().get(new MemberKeys(metadataKeys, member).leaseOwnerKey());
    }

    private String requireLeaseOwner(Member member) throws RetryLaterException, InterruptedException {
        String owner = readLeaseOwner(member);
        if (owner == null) {
            throw new SyncException("The sync process with --member " + member
                    + " is not running, and a cut-over requires all sync processes. Writes were not paused. Start"
                    + " that process, and retry the cut-over");
        }
        return owner;
    }

    private Optional<CutOverMark> readCutOverMark() throws RetryLaterException, InterruptedException {
        return CutOverMark.latestOf(metadataKeys, CutOverMark.read(mailbox.connection()));
    }

    private CutOverStatus awaitFinalStatus() {
        long lastContactNanos = nanoClock.getAsLong();
        boolean isReachable = true;
        while (true) {
            try {
                Thread.sleep(POLL_MILLIS);
                CutOverStatus finalStatus = poll();
                if (finalStatus != null) {
                    return finalStatus;
                }
                lastContactNanos = nanoClock.getAsLong();
                isReachable = true;
            } catch (InterruptedException e) {
                isInterrupted = true;
                listener.step("Cancelling the cut-over ...");
                cancel();
            } catch (RetryLaterException e) {
                mailbox.close();
                if (isReachable) {
                    listener.step("Waiting for the target: " + e.getMessage());
                }
                isReachable = false;
                timeoutStartNanos = nanoClock.getAsLong();
                if (hasElapsed(TARGET_OUTAGE_TIMEOUT, lastContactNanos)) {
                    throw new SyncException(
                            "The target has not responded for a minute: " + e.getMessage()
                                    + ". Do not switch the application. See the output of sync for the result of the cut-over",
                            e);
                }
            }
        }
    }

    private void cancel() {
        request = request.cancelled();
        scheduleRenewal();
    }

    /** Makes the next poll write the request, and restarts the timeout. */
    private void scheduleRenewal() {
        timeoutStartNanos = nanoClock.getAsLong();
        lastRenewalNanos = timeoutStartNanos - RENEW_INTERVAL.toNanos();
    }

    /** Reads the status once, and renews the request if that is due. Returns the final status; null while there is none. */
    private @Nullable CutOverStatus poll() throws RetryLaterException, InterruptedException {
        CutOverMailbox.ReceivedStatus received = mailbox.readStatus(request.id());
        CutOverStatus finalStatus = received == null ? onNoStatus() : onStatus(received.status(), received.age());
        if (finalStatus != null) {
            return finalStatus;
        }
        if (hasElapsed(RENEW_INTERVAL, lastRenewalNanos)
                || request.instruction().sequence() != instruction.sequence()) {
            renew();
        }
        return null;
    }

    /** Returns the final status; null if the wait goes on. */
    private @Nullable CutOverStatus onStatus(CutOverStatus status, Duration age)
            throws RetryLaterException, InterruptedException {
        timeoutStartNanos = nanoClock.getAsLong();
        stage = Stage.ACCEPTED;
        statusWrittenNanos = timeoutStartNanos - age.toNanos();
        if (!status.isFinal()) {
            latestAck = status.ack();
        }
        relayProgress(status);
        if (status.isFinal()) {
            stage = Stage.ENDED;
            return adjustForAge(status, age);
        }
        if (isUnresponsive() && !wasUnresponsive) {
            listener.step("Sync " + request.recipient() + " has sent no status update for "
                    + UNRESPONSIVE_AFTER.toSeconds()
                    + " s. If it has crashed or is hung, any write pause on the source ends within 10 s. Do not"
                    + " switch to the target yet.");
        }
        wasUnresponsive = isUnresponsive();
        // Giving up is safe only for a follower, which cannot complete the cut-over alone.
        boolean givesUp = recipient.index() > 0 && request.isCancelled() && isUnresponsive();
        return givesUp ? status.withFailure(missingStatusMessage()) : null;
    }

    /**
     * Returns a made-up final status if it is time to give up, and otherwise null. After its timeout, an accepted request fails, a
     * cancelled one is given up, and an unanswered one is cancelled.
     */
    private @Nullable CutOverStatus onNoStatus() throws RetryLaterException, InterruptedException {
        if (stage == Stage.ACCEPTED) {
            if (hasElapsed(MISSING_STATUS_TIMEOUT, timeoutStartNanos)) {
                return CutOverStatus.accepted(request.id()).withFailure(missingStatusMessage());
            }
        } else if (request.isCancelled()) {
            if (hasElapsed(LATE_ACCEPT_WINDOW, timeoutStartNanos)) {
                return CutOverStatus.accepted(request.id()).withFailure(notAcceptedMessage());
            }
        } else if (hasElapsed(ACCEPT_TIMEOUT, timeoutStartNanos)) {
            cancel();
        }
        return null;
    }

    private void renew() throws RetryLaterException, InterruptedException {
        String owner = stage == Stage.SENT ? readLeaseOwner(recipient) : null;
        request = owner == null ? request : request.withRecipient(owner); // a restarted sync may have taken over
        request = request.withInstruction(instruction);
        boolean isBlockedByOther = !mailbox.putRequest(request);
        if (isBlockedByOther && stage == Stage.SENT) {
            throw new SyncException(
                    "Another cut-over request is in progress. Wait for the other command to finish, or cancel it"
                            + " with Ctrl-C. If it has crashed, its request expires within 10 s");
        }
        lastRenewalNanos = nanoClock.getAsLong();
    }

    /** Passes new progress lines to the listener. The prompt to stop the writers is passed once, at its position among the lines. */
    private void relayProgress(CutOverStatus status) {
        if (status.hasStopPrompt() && !stopPromptShown) {
            relayLinesUpTo(status, status.stopPromptLine());
            stopPromptShown = true;
            if (!request.isCancelled() && status.failure() == null) {
                listener.stopTheWriters();
            }
        }
        relayLinesUpTo(status, status.totalLines());
    }

    private void relayLinesUpTo(CutOverStatus status, long endLine) {
        status.linesBetween(linesShown, endLine).forEach(listener::step);
        linesShown = Math.max(linesShown, endLine);
    }

    /**
     * Subtracts the age of a result from the time for which its pause is held. That time runs while the status is unread, as when this
     * process was suspended. If none is left and the source is not closed, it may have accepted writes, so the result becomes a failure.
     */
    static CutOverStatus adjustForAge(CutOverStatus status, Duration age) {
        OrderedCutOver result = status.result();
        if (result == null
                || result.cutOver().held().isZero()
                || result.cutOver().sourceClosed()) {
            return status;
        }
        CutOver reported = result.cutOver();
        if (age.compareTo(reported.held()) >= 0) {
            return status.withFailure("The cut-over completed " + age.toSeconds()
                    + " s ago, but its write pause has since expired, so the source may have accepted new writes."
                    + " Switch the application only if lockstep verify finds no differences. Otherwise, restart sync"
                    + " and follow its instructions");
        }
        CutOver adjusted = new CutOver(
                reported.done(),
                reported.paused().plus(age),
                reported.held().minus(age),
                /* sourceClosed= */ false,
                List.of());
        return status.withResult(new OrderedCutOver(result.source(), adjusted, result.verification()));
    }

    private String notAcceptedMessage() {
        return isInterrupted
                ? "Sync had not accepted the request yet, and keeps running"
                : "Sync " + request.recipient()
                        + " did not accept the cut-over request within "
                        + ACCEPT_TIMEOUT.toSeconds()
                        + " s. Nothing has changed. Check that sync is running, uses the same Lockstep version as this"
                        + " command, and was started without --cut-over or --until-caught-up. If sync is embedded in an"
                        + " application, call Sync.acceptOrders there";
    }

    private String missingStatusMessage() throws RetryLaterException, InterruptedException {
        boolean isMarked = readCutOverMark().isPresent();
        return "Sync " + request.recipient()
                + " has stopped reporting on the cut-over: it has crashed, is hung, or cannot reach the"
                + " target. Do not switch the application yet. "
                + (isMarked
                        ? "Sync had already compared source and target and stopped copying, and may have closed the source to"
                                + " writes. Switch if lockstep verify finds no differences and the source answers writes with NOREPLICAS."
                                + " Otherwise run lockstep reopen for the source, restart sync and follow its instructions"
                        : "The source accepts writes again. Retry the cut-over when sync is running");
    }

    private boolean hasElapsed(Duration duration, long startNanos) {
        return nanoClock.getAsLong() - startNanos >= duration.toNanos();
    }

    @Override
    public void close() {
        try {
            if (stage == Stage.ENDED) {
                mailbox.clear();
            } else if (stage == Stage.ACCEPTED) { // the listener has thrown, or the copy is unresponsive
                mailbox.putRequest(request.cancelled());
            }
        } catch (RetryLaterException e) {
            // Both keys expire.
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            mailbox.close();
        }
    }
}
