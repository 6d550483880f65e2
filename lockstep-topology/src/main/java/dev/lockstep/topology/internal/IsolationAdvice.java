package dev.lockstep.topology.internal;

/** What the client and the proxy say while they hold calls for an isolated primary. */
public final class IsolationAdvice {

    /** Sentences without a final full stop. Dead peers cannot be told from a partition, so only an operator can end such a stop. */
    public static final String WAY_OUT =
            "If the silent sentinels and replicas are gone for good, run SENTINEL RESET on each"
                    + " remaining sentinel, 30 s apart. To use such a primary anyway, at the risk of losing its writes, add"
                    + " holdWhenIsolated=no to the URI, or set lockstep.hold-when-isolated=false with Spring Boot";

    private IsolationAdvice() {}
}
