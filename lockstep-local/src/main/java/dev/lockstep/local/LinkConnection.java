package dev.lockstep.local;

import java.time.Duration;

/**
 * One open TCP connection of a {@link Link} (a proxied network link in a test), for faults that affect only this connection. Thread-safe.
 */
public final class LinkConnection {
    private volatile Link link;
    private final int callerPort;
    private final NodeProxy proxy;
    private final LinkFaults faults = new LinkFaults();
    private volatile boolean reset;

    LinkConnection(Link link, int callerPort, NodeProxy proxy) {
        this.link = link;
        this.callerPort = callerPort;
        this.proxy = proxy;
    }

    /** The local port of the side that opened the connection, by which that side can recognise it. */
    public int callerPort() {
        return callerPort;
    }

    /** Holds every byte in both directions until {@link #release}. */
    public void hold() {
        setHeld(true, true);
    }

    /** Lets requests pass and holds replies, so the server executes commands without the caller learning of it. */
    public void holdReplies() {
        setHeld(false, true);
    }

    /** Lets every byte arrive this much later than it would, in each direction; zero for no delay. */
    public void slow(Duration delay) {
        faults.delay(delay);
        proxy.onFaultsChanged();
    }

    /** Ends {@link #hold}, {@link #holdReplies} and {@link #slow}. Faults of the whole link stay. */
    public void release() {
        faults.delay(Duration.ZERO);
        setHeld(false, false);
    }

    /** Breaks the connection at once: both ends see a reset. */
    public void reset() {
        reset = true;
        proxy.onFaultsChanged();
    }

    private void setHeld(boolean requests, boolean replies) {
        faults.hold(requests, replies);
        proxy.onFaultsChanged();
    }

    boolean isReset() {
        return reset;
    }

    boolean requestsHeld() {
        return faults.requestsHeld() || link.faults().requestsHeld();
    }

    boolean repliesHeld() {
        return faults.repliesHeld() || link.faults().repliesHeld();
    }

    long delayNanos() {
        return Math.max(faults.delayNanos(), link.faults().delayNanos());
    }

    void moveTo(Link other) {
        link.onClosed(this);
        link = other;
        other.onOpened(this);
    }

    Link link() {
        return link;
    }

    @Override
    public String toString() {
        return link + " from port " + callerPort;
    }
}
