package dev.lockstep.topology.internal.decide;

/** What a topology is used for, which decides how much doubt its watcher tolerates. */
public enum WatcherPurpose {
    /** Routes an application's calls. Accepts proxies, and starts as soon as most seeds agree on a deployment. */
    CLIENT,
    /** Routes connections. As a client's, but it needs a primary that identifies itself. */
    PROXY,
    /** Copies or compares data. Requires real Redis servers of the configured mode. */
    JOB,
    /** Only reports, and so describes the first seed's deployment even if as many seeds lead to another. */
    OBSERVER;

    /** Whether an application's writes go where this watcher says. */
    public boolean routesCalls() {
        return this == CLIENT || this == PROXY;
    }
}
