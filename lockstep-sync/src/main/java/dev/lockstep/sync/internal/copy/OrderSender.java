package dev.lockstep.sync.internal.copy;

import dev.lockstep.sync.CutOver;
import dev.lockstep.sync.CutOverListener;
import dev.lockstep.sync.Member;
import dev.lockstep.sync.OrderedCutOver;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.key.OwnKeys;
import dev.lockstep.sync.internal.sink.CopyRegister;
import dev.lockstep.sync.internal.sink.CutOverMark;
import dev.lockstep.sync.internal.sink.Deal;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** Places one order in a target, keeps it alive, and passes the copy's report on until the cut-over has ended. Confined to one thread. */
public final class OrderSender implements AutoCloseable {
    /* The sender never just leaves: the cut-over could then succeed while nobody switches the application. It marks the order as
     * called off, and waits for the copy's last word. */

    private static final long POLL_MILLIS = 25;
    private static final Duration RENEW_EVERY = Duration.ofSeconds(1);
    private static final Duration TAKEN_WITHIN = Duration.ofSeconds(15);
    /** A failover or a flush of the target may remove the report, until the copy writes it again. */
    private static final Duration REPORT_BACK_WITHIN = Duration.ofSeconds(10);
    /** The copy may have read the order just before it was called off. */
    private static final Duration LATE_TAKING = Duration.ofSeconds(2);

    private static final Duration TARGET_BACK_WITHIN = Duration.ofMinutes(1);

    /** A copy writes its report several times a second. */
    private static final Duration SILENT_AFTER = Duration.ofSeconds(3);

    private final OrderKeys keys;
    private final OwnKeys own;
    private final CutOverListener listener;
    private final LongSupplier clock;

    private Member addressee;
    private volatile Order order =
            new Order("", "", new Order.Terms(Duration.ZERO, false, false, Duration.ZERO), false, Call.FIRST);
    private volatile Call call = Call.FIRST;
    private volatile Call.@Nullable Answer answer;

    /** When the copy wrote the latest report. */
    private volatile long reportedAt;

    private long renewedAt;
    /** When the order was placed or called off, or a report on it was last seen. */
    private long heardAt;

    private boolean isTaken;
    private boolean isInterrupted;
    private boolean hasEnded;
    private long linesShown;
    private boolean stopWasAsked;
    private boolean wasSilent;

    /** @param clock monotonic nanoseconds */
    public OrderSender(ServerAccess target, OwnKeys own, CutOverListener listener, LongSupplier clock) {
        this(target, own, Member.ONLY, listener, clock);
    }

    /** For the orders of member 0 to another member. Other threads may then call the methods that are not public. */
    OrderSender(ServerAccess target, OwnKeys own, Member addressee, CutOverListener listener, LongSupplier clock) {
        this.keys = new OrderKeys(target, own, addressee);
        this.addressee = addressee;
        this.own = own;
        this.listener = listener;
        this.clock = clock;
    }

    /** See {@code CutOverOrder.give}. */
    public OrderedCutOver send(String id, Order.Terms terms) throws InterruptedException {
        try {
            order = new Order(id, runningCopy(), terms, false, call);
        } catch (RetryLaterException e) {
            throw new SyncException("The order could not be given: " + e.getMessage() + ". Try again", e);
        }
        heardAt = clock.getAsLong();
        renewedAt = heardAt - RENEW_EVERY.toNanos();
        OrderReport end = awaitEnd();
        OrderedCutOver result = end.result();
        if (isInterrupted && (result == null || !result.cutOver().done())) {
            listener.step(end.failure() == null ? "The cut-over was called off." : end.failure() + ".");
            throw new InterruptedException();
        }
        if (result == null) {
            throw new SyncException(String.valueOf(end.failure()));
        }
        return result;
    }

    void ask(Call next) {
        call = next;
    }

    /** Null while the member is not ready. */
    Call.@Nullable Answer answer() {
        return answer;
    }

    boolean isSilent() {
        return hasPassed(SILENT_AFTER, reportedAt);
    }

    boolean isWithdrawn() {
        return order.isCalledOff();
    }

    /** The process that holds the target's lease, or that of the member. */
    private String runningCopy() throws RetryLaterException, InterruptedException {
        Deal deal = addressee.isOnly() ? Deal.read(keys.node(), own) : null;
        if (deal != null) {
            addressee = deal.members().get(0);
            for (Member member : deal.members()) {
                requireOwner(member);
            }
        }
        if (!addressee.isOnly()) {
            return requireOwner(addressee);
        }
        String owner = owner(addressee);
        if (owner != null) {
            return owner;
        }
        Optional<CutOverMark> mark = markOfCopy();
        List<String> others = CopyRegister.read(keys.node()).besides(own);
        String which = own.isNamed() ? " under the name '" + own.name() + "'" : "";
        String seen = "No sync copies to this target" + (own.isNamed() || others.isEmpty() ? which : " without a name");
        if (mark.isPresent()) {
            throw new SyncException(seen + ": a cut-over has ended the copy already, at "
                    + mark.get().time());
        }
        if (!others.isEmpty()) {
            throw new SyncException(seen + ". It has the copies " + others + "; choose one with --copy-name");
        }
        throw new SyncException(seen + ". Start sync, leave it running, and give the order again with the same --to"
                + (own.isNamed() ? " and --copy-name" : ""));
    }

    private @Nullable String owner(Member member) throws RetryLaterException, InterruptedException {
        return keys.node().ask("GET", own.owner(member)).string();
    }

    private String requireOwner(Member member) throws RetryLaterException, InterruptedException {
        String owner = owner(member);
        if (owner == null) {
            throw new SyncException("Member " + member + " of the copy does not run, and a cut-over needs all"
                    + " members. No write was paused. Start it, and give the order again");
        }
        return owner;
    }

    private Optional<CutOverMark> markOfCopy() throws RetryLaterException, InterruptedException {
        return CutOverMark.latestOf(own, CutOverMark.read(keys.node()));
    }

    private OrderReport awaitEnd() {
        long reachedAt = clock.getAsLong();
        boolean isReached = true;
        while (true) {
            try {
                Thread.sleep(POLL_MILLIS);
                OrderReport end = poll();
                if (end != null) {
                    return end;
                }
                reachedAt = clock.getAsLong();
                isReached = true;
            } catch (InterruptedException e) {
                isInterrupted = true;
                listener.step("Calling the cut-over off ...");
                callOff();
            } catch (RetryLaterException e) {
                keys.close();
                if (isReached) {
                    listener.step("Waiting for the target: " + e.getMessage());
                }
                isReached = false;
                heardAt = clock.getAsLong();
                if (hasPassed(TARGET_BACK_WITHIN, reachedAt)) {
                    throw new SyncException(
                            "The target has not answered for a minute: " + e.getMessage() + ". Do not switch the"
                                    + " application. The output of sync says how the cut-over has ended",
                            e);
                }
            }
        }
    }

    private void callOff() {
        order = order.calledOff();
        heardAt = clock.getAsLong();
        renewedAt = heardAt - RENEW_EVERY.toNanos();
    }

    /** Returns the final report; null while there is none. */
    private @Nullable OrderReport poll() throws RetryLaterException, InterruptedException {
        OrderKeys.Received received = keys.reportOn(order.id());
        if (received != null) {
            heardAt = clock.getAsLong();
            isTaken = true;
            reportedAt = heardAt - received.age().toNanos();
            if (!received.report().isFinal()) {
                answer = received.report().answer();
            }
            show(received.report());
            if (received.report().isFinal()) {
                hasEnded = true;
                return asOfNow(received.report(), received.age());
            }
            if (isSilent() && !wasSilent) {
                listener.step("The " + order.addressee() + " has not reported for " + SILENT_AFTER.toSeconds()
                        + " s. If it has died or hangs, a pause of the source ends within 10 s. Do not switch yet.");
            }
            wasSilent = isSilent();
            if (addressee.index() > 0 && order.isCalledOff() && isSilent()) { // it cannot end a cut-over by itself
                return received.report().withFailure(whyNoReport());
            }
        } else if (isTaken) {
            if (hasPassed(REPORT_BACK_WITHIN, heardAt)) {
                return OrderReport.taken(order.id()).withFailure(whyNoReport());
            }
        } else if (order.isCalledOff()) {
            if (hasPassed(LATE_TAKING, heardAt)) {
                return OrderReport.taken(order.id()).withFailure(whyNotTaken());
            }
        } else if (hasPassed(TAKEN_WITHIN, heardAt)) {
            callOff();
        }
        if (hasPassed(RENEW_EVERY, renewedAt) || order.call().number() != call.number()) {
            renew();
        }
        return null;
    }

    private void renew() throws RetryLaterException, InterruptedException {
        String owner = isTaken ? null : owner(addressee);
        order = owner == null ? order : order.addressedTo(owner); // a restarted sync may have taken over
        order = order.asking(call);
        if (!keys.place(order) && !isTaken) {
            throw new SyncException("Another order to cut over is under way. Follow it where it was given, or end it"
                    + " there with Ctrl-C. If that command has died, its order ends within 10 s");
        }
        renewedAt = clock.getAsLong();
    }

    private void show(OrderReport report) {
        if (report.stopAskedAt() >= 0 && !stopWasAsked) {
            showUpTo(report, report.stopAskedAt());
            stopWasAsked = true;
            if (!order.isCalledOff() && report.failure() == null) {
                listener.stopTheWriters();
            }
        }
        showUpTo(report, report.count());
    }

    private void showUpTo(OrderReport report, long end) {
        report.linesBetween(linesShown, end).forEach(listener::step);
        linesShown = Math.max(linesShown, end);
    }

    /** The pause runs out while a report lies in the target, and this process may have stood still. */
    static OrderReport asOfNow(OrderReport report, Duration age) {
        OrderedCutOver result = report.result();
        if (result == null || result.cutOver().held().isZero()) {
            return report;
        }
        CutOver then = result.cutOver();
        if (age.compareTo(then.held()) >= 0) {
            return report.withFailure("The cut-over was done " + age.toSeconds() + " s ago, but this command learns of"
                    + " it only now, and the source's pause has ended. Do not switch the application unless verify"
                    + " finds both sides equal. Else start sync again, which says how to go on");
        }
        CutOver now =
                new CutOver(then.done(), then.paused().plus(age), then.held().minus(age));
        return report.withResult(new OrderedCutOver(result.source(), now, result.verification()));
    }

    private String whyNotTaken() {
        return isInterrupted
                ? "The copy had not taken the order yet, and goes on"
                : "The " + order.addressee() + " holds the target, but has not taken the order within "
                        + TAKEN_WITHIN.toSeconds() + " s. Nothing has changed. If it is starting, or has just died, try"
                        + " again when sync runs. A sync with --cut-over or --until-caught-up takes no orders, nor does"
                        + " an earlier release, or a program that does not call Sync.acceptOrders";
    }

    private String whyNoReport() throws RetryLaterException, InterruptedException {
        boolean isMarked = markOfCopy().isPresent();
        return "The " + order.addressee() + " has stopped reporting on the cut-over: it has died, hangs, or cannot"
                + " reach the target. Do not switch the application. "
                + (isMarked
                        ? "It had compared both sides and ended the copy, but the source may have taken writes since."
                                + " Start sync again, which says how to go on"
                        : "The source takes writes again. Give the order again when sync runs");
    }

    private boolean hasPassed(Duration time, long since) {
        return clock.getAsLong() - since >= time.toNanos();
    }

    @Override
    public void close() {
        try {
            if (hasEnded) {
                keys.removeBoth();
            } else if (isTaken) { // the listener has thrown, or the copy is silent
                keys.place(order.calledOff());
            }
        } catch (RetryLaterException e) {
            // Both keys expire.
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            keys.close();
        }
    }
}
