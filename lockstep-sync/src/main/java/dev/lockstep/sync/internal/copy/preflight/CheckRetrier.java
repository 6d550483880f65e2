package dev.lockstep.sync.internal.copy.preflight;

import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.ProblemCause;
import dev.lockstep.topology.TopologyException;
import dev.lockstep.topology.internal.ErrorCode;
import dev.lockstep.topology.internal.NetworkThreads;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Repeats a check until the servers are ready for it, and tells the user what it waits for. Only an interrupt limits the time. */
public final class CheckRetrier {

    private static final Logger LOG = LoggerFactory.getLogger(CheckRetrier.class);
    private static final long PAUSE_MILLIS = 500;

    static final Predicate<RetryLaterException> WHILE_LOADING_OR_BUSY =
            cause -> cause.code() == ErrorCode.LOADING || cause.code() == ErrorCode.BUSY;

    /** As a running copy retries its source, for example while a shard has no primary. */
    static final Predicate<RetryLaterException> UNLESS_AUTH_FAILED =
            cause -> cause.code() != ErrorCode.NOAUTH && cause.code() != ErrorCode.WRONGPASS;

    @FunctionalInterface
    interface Check<T> {
        T run() throws RetryLaterException, InterruptedException;
    }

    private String lastLoggedMessage = "";

    private CheckRetrier() {}

    /** @throws SyncException if the failure is not retryable */
    static <T> T retry(Check<T> check, Predicate<RetryLaterException> isRetryable) throws InterruptedException {
        CheckRetrier retrier = new CheckRetrier();
        while (true) {
            try {
                return check.run();
            } catch (RetryLaterException e) {
                if (!isRetryable.test(e)) {
                    throw new SyncException("A preflight check failed: " + e.getMessage() + ". Try again", e);
                }
                retrier.pause(e);
            }
        }
    }

    /** Opens the "source" or the "target". Waits for a server that runs a long script, and says so if the address is a proxy's. */
    public static ServerAccess open(Deployment deployment, NetworkThreads threads, String side)
            throws InterruptedException {
        CheckRetrier retrier = new CheckRetrier();
        while (true) {
            try {
                return ServerAccess.open(deployment, threads, "lockstep-" + side);
            } catch (TopologyException e) {
                if (!e.causes().contains(ProblemCause.BUSY_SCRIPT)
                        && !e.causes().contains(ProblemCause.BUSY_FUNCTION)) {
                    ProxyCheck.refuseIfProxy(deployment, threads, side, e);
                    throw e;
                }
                retrier.pause(e);
            }
        }
    }

    private void pause(Exception cause) throws InterruptedException {
        String text = String.valueOf(cause.getMessage());
        if (!text.equals(lastLoggedMessage)) {
            LOG.warn("Cannot run the preflight checks yet, retrying: {}", text);
            lastLoggedMessage = text;
        }
        Thread.sleep(PAUSE_MILLIS);
    }
}
