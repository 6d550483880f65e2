package dev.lockstep.sync.internal.outlet;

/** Maps each slot of the target to its connection. */
public interface Route {

    /** Whether keys of different slots must not come in one command, and there is one database only. */
    boolean isSharded();

    Outlet of(int slot);

    Iterable<Outlet> all();
}
