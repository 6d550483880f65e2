package dev.lockstep.sync.internal.copy;

import dev.lockstep.sync.CutOverListener;
import dev.lockstep.sync.OrderedCutOver;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Looks into the target for orders to this process, has them carried out one at a time, and reports on them there. Thread-safe. */
final class OrderReceiver implements AutoCloseable {
    /* One thread talks to the target, and another one cuts over. So the report stays alive through the longest step, and an order
     * that is called off interrupts any step. */

    private static final Logger LOG = LoggerFactory.getLogger(OrderReceiver.class);
    private static final long IDLE_MILLIS = 1_000;
    private static final long BUSY_MILLIS = 200;

    /** The source is paused while a call of member 0 is on its way. */
    private static final long CALL_MILLIS = 20;
    /** A failover or a flush of the target may remove the order, until its sender renews it. */
    private static final Duration ORDER_BACK_WITHIN = Duration.ofSeconds(5);

    private static final Duration LAST_WORD_WITHIN = Duration.ofSeconds(10);

    /** The copy that the orders are for. */
    interface Copy {

        /** @throws SyncException if the cut-over has failed */
        OrderedCutOver cutOver(Order.Terms terms, CutOverListener listener, Leader leader) throws InterruptedException;

        /** @throws SyncException if the copy has ended without a cut-over */
        void throwFailure();
    }

    /** Member 0, as another member sees it during a cut-over. Thread-safe. */
    interface Leader {

        Call latestCall();

        /** @param answer null if this member is not ready any more */
        void answer(Call.@Nullable Answer answer);
    }

    private final Copy copy;
    private final CopyContext context;
    private final CutOverListener listener;
    private final OrderKeys keys;
    private final Thread thread = new Thread(this::receive, "lockstep-orders");
    private final Semaphore news = new Semaphore(0);
    private final CompletableFuture<OrderedCutOver> done = new CompletableFuture<>();

    private volatile OrderReport report = OrderReport.taken("");
    /** Why the running cut-over is interrupted; null if it is not. */
    private volatile @Nullable String calledOff;

    private volatile Call call = Call.FIRST;
    private volatile boolean isClosing;
    private String lastProblem = "";

    OrderReceiver(Copy copy, CopyContext context, CutOverListener listener) {
        this.copy = copy;
        this.context = context;
        this.listener = listener;
        this.keys = new OrderKeys(context.target(), context.own(), context.options().member);
        thread.setDaemon(true);
    }

    void start() {
        thread.start();
    }

    /** Completes once an order has ended the copy, and its sender can know that. */
    CompletableFuture<OrderedCutOver> done() {
        return done;
    }

    private void receive() {
        try (keys) {
            while (!isClosing && !done.isDone()) {
                Order order = newOrder();
                if (order == null) {
                    awaitNews(IDLE_MILLIS);
                } else {
                    serve(order);
                }
            }
        } catch (InterruptedException e) {
            // The target is silent, and the process ends.
        }
    }

    /** Null unless there is an order to this process, whose sender has been told that it is taken. */
    private @Nullable Order newOrder() throws InterruptedException {
        try {
            Order order = keys.order();
            if (order == null
                    || order.isCalledOff()
                    || order.id().equals(report.id())
                    || !order.addressee().equals(context.ownership().owner())) {
                return null;
            }
            keys.write(OrderReport.taken(order.id()));
            report = OrderReport.taken(order.id());
            return order;
        } catch (RetryLaterException | OperatorNeededException e) {
            note(e);
            return null;
        }
    }

    private void serve(Order order) throws InterruptedException {
        calledOff = null;
        call = order.call();
        Thread worker = new Thread(() -> carryOut(order), "lockstep-cut-over");
        worker.setDaemon(true);
        worker.start();
        try {
            long orderSeenAt = context.now();
            while (!report.isFinal()) {
                orderSeenAt = exchange(order, orderSeenAt, worker);
                if (isClosing) {
                    callOff(worker, "sync is stopping");
                }
                awaitNews(isLed() ? CALL_MILLIS : BUSY_MILLIS);
            }
            sayLastWord();
        } finally {
            worker.interrupt();
            worker.join();
        }
        OrderedCutOver result = report.result();
        if (result != null && result.cutOver().done()) {
            done.complete(result);
        }
    }

    /** Writes the report, and checks that the order stands. Returns when it was last known to stand. */
    private long exchange(Order order, long orderSeenAt, Thread worker) throws InterruptedException {
        try {
            keys.write(report);
            Order now = report.isFinal() ? order : keys.order();
            if (now != null && now.id().equals(order.id())) {
                if (now.call().number() > call.number()) { // a failover may bring back an earlier one
                    call = now.call();
                }
                if (now.isCalledOff()) {
                    callOff(worker, "the order was withdrawn");
                }
            } else if (context.now() - orderSeenAt < ORDER_BACK_WITHIN.toNanos()) {
                return orderSeenAt;
            } else {
                callOff(
                        worker,
                        (isLed() ? "member 0" : "the command that gave the order")
                                + " has died, hangs, or cannot reach the target");
            }
        } catch (RetryLaterException | OperatorNeededException e) {
            note(e); // the sender cannot reach the target either, and no cut-over succeeds without it
        }
        return context.now();
    }

    /** Whether the orders come from member 0. */
    private boolean isLed() {
        return context.options().member.index() > 0;
    }

    private void callOff(Thread worker, String why) {
        if (calledOff == null) {
            calledOff = why;
            worker.interrupt();
        }
    }

    private void sayLastWord() throws InterruptedException {
        long since = context.now();
        while (true) {
            try {
                keys.write(report);
                return;
            } catch (RetryLaterException | OperatorNeededException e) {
                note(e);
                if (context.now() - since > LAST_WORD_WITHIN.toNanos()) {
                    LOG.warn("The command that gave the order cannot be told how it has ended: {}", e.getMessage());
                    return;
                }
                Thread.sleep(BUSY_MILLIS);
            }
        }
    }

    private void carryOut(Order order) {
        CutOverListener both = new CutOverListener() {
            @Override
            public void step(String line) {
                change(now -> now.withLine(line));
                tell(() -> listener.step(line));
            }

            @Override
            public void stopTheWriters() {
                change(OrderReport::withStopAsked);
                tell(listener::stopTheWriters);
            }
        };
        String failure = "The cut-over has ended with an error; see the output of sync";
        try {
            both.step("The " + order.addressee() + " has taken the order to cut over.");
            OrderedCutOver result = copy.cutOver(order.terms(), both, new Leader() {
                @Override
                public Call latestCall() {
                    return call;
                }

                @Override
                public void answer(Call.@Nullable Answer answer) {
                    change(now -> now.withAnswer(answer));
                }
            });
            if (!result.cutOver().done()) {
                tell(() -> listener.step("No cut-over: the comparison's verdict is "
                        + result.verification().verdict() + ". The copy goes on."));
            }
            change(now -> now.withResult(result));
        } catch (InterruptedException | RuntimeException e) {
            failure = whyFailed(e) + ". " + stateOfCopy();
        } finally {
            if (!report.isFinal()) {
                String why = failure;
                tell(() -> listener.step(why + "."));
                change(now -> now.withFailure(why));
            }
        }
    }

    private String whyFailed(Exception failure) {
        if (calledOff != null
                && (failure instanceof InterruptedException || failure.getCause() instanceof InterruptedException)) {
            return isLed()
                    ? "This member has left the cut-over, because " + calledOff
                    : "The cut-over is called off, because " + calledOff + ". The application may write to the source";
        }
        if (!(failure instanceof SyncException)) {
            LOG.warn("A cut-over has failed", failure);
        }
        return String.valueOf(failure.getMessage());
    }

    private String stateOfCopy() {
        try {
            copy.throwFailure();
            return isClosing ? "Start sync again to continue the copy" : sync() + " keeps running";
        } catch (SyncException e) {
            return sync() + " has ended. " + e.getMessage();
        }
    }

    private String sync() {
        return context.options().member.isOnly() ? "Sync" : "Member " + context.options().member;
    }

    /** The comparison's threads report, too. */
    private synchronized void change(UnaryOperator<OrderReport> change) {
        report = change.apply(report);
        news.release();
    }

    private static void tell(Runnable event) {
        try {
            event.run();
        } catch (RuntimeException e) {
            LOG.warn("The listener of a cut-over has thrown an exception", e);
        }
    }

    private void awaitNews(long millis) throws InterruptedException {
        if (news.tryAcquire(millis, TimeUnit.MILLISECONDS)) {
            news.drainPermits();
        }
    }

    /** The copy itself reports a target that is away. */
    private void note(Exception problem) {
        keys.close();
        String text = String.valueOf(problem.getMessage());
        if (problem instanceof OperatorNeededException && !text.equals(lastProblem)) {
            LOG.warn("This copy cannot take an order to cut over: {}", text);
            lastProblem = text;
        }
    }

    /** Calls a running cut-over off, and tells the order's sender. */
    @Override
    public void close() {
        isClosing = true;
        news.release();
        boolean interrupted = Thread.interrupted();
        try {
            if (!report.id().isEmpty() && !done.isDone()) {
                thread.join(LAST_WORD_WITHIN.toMillis());
            }
            thread.interrupt();
            thread.join();
        } catch (InterruptedException e) {
            thread.interrupt();
            interrupted = true;
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }
}
