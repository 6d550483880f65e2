package dev.lockstep.sync.internal.preflight;

import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NetworkThreads;
import dev.lockstep.topology.ProblemCause;
import dev.lockstep.topology.TopologyException;
import dev.lockstep.topology.internal.ErrorCode;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Repeats a check until the servers are ready for it, and tells the user what it waits for. Only an interrupt limits the time. */
public final class Waiting {

    private static final Logger LOG = LoggerFactory.getLogger(Waiting.class);
    private static final long PAUSE_MILLIS = 500;

    /** A server says itself that it will be ready later. */
    static final Predicate<RetryLaterException> WHILE_AT_WORK =
            why -> why.code() == ErrorCode.LOADING || why.code() == ErrorCode.BUSY;

    /** All that a running copy waits for at its source, such as a shard without a primary. */
    static final Predicate<RetryLaterException> UNLESS_LOCKED_OUT =
            why -> why.code() != ErrorCode.NOAUTH && why.code() != ErrorCode.WRONGPASS;

    @FunctionalInterface
    interface Check<T> {
        T run() throws RetryLaterException, InterruptedException;
    }

    private String told = "";

    private Waiting() {}

    /** @throws RetryLaterException if it is not worth the wait */
    static <T> T until(Check<T> check, Predicate<RetryLaterException> isWorthIt)
            throws RetryLaterException, InterruptedException {
        Waiting waiting = new Waiting();
        while (true) {
            try {
                return check.run();
            } catch (RetryLaterException e) {
                if (!isWorthIt.test(e)) {
                    throw e;
                }
                waiting.pause(e);
            }
        }
    }

    /**
     * As {@link ServerAccess#open}, but it waits for a server that runs a long script.
     *
     * @param side "source" or "target"
     */
    public static ServerAccess open(Deployment deployment, NetworkThreads threads, String side)
            throws InterruptedException {
        Waiting waiting = new Waiting();
        while (true) {
            try {
                return ServerAccess.open(deployment, threads, "lockstep-" + side);
            } catch (TopologyException e) {
                if (!e.causes().contains(ProblemCause.BUSY_SCRIPT)
                        && !e.causes().contains(ProblemCause.BUSY_FUNCTION)) {
                    ProxyCheck.refuseIfProxy(deployment, threads, side, e);
                    throw e;
                }
                waiting.pause(e);
            }
        }
    }

    private void pause(Exception why) throws InterruptedException {
        String text = String.valueOf(why.getMessage());
        if (!text.equals(told)) {
            LOG.warn("sync waits until it can check both sides: {}", text);
            told = text;
        }
        Thread.sleep(PAUSE_MILLIS);
    }
}
