package dev.lockstep.client.lettuce;

import io.lettuce.core.resource.ClientResources;

/**
 * A former part of the option {@code callerRunsLoop}. It hands the shared resources through.
 *
 * @deprecated callers no longer run event loops
 */
@Deprecated
public final class CallersLoops implements AutoCloseable {

    private final ClientResources resources;

    public CallersLoops(ClientResources shared) {
        resources = shared;
    }

    public static void check() {}

    public ClientResources resources() {
        return resources;
    }

    @Override
    public void close() {}
}
