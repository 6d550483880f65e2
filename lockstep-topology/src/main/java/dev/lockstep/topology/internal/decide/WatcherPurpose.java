package dev.lockstep.topology.internal.decide;

/** What a topology is used for, which decides how much doubt its watcher tolerates. */
public enum WatcherPurpose {
    /** Routes an application's calls. Accepts proxies, and starts as soon as most seeds agree on a deployment. */
    CLIENT,
    /** Copies or compares data. Requires real Redis servers of the configured mode. */
    JOB,
    /** Only reports, and so describes the first seed's deployment even if as many seeds lead to another. */
    OBSERVER
}
