package dev.lockstep.topology;

import io.lettuce.core.RedisException;

/** Thrown if a switchover (a planned change of primary) was refused, failed or is incomplete. The message gives the cause and advice. */
public final class SwitchoverException extends RedisException {

    private static final long serialVersionUID = 1L;

    private final boolean changed;

    public SwitchoverException(boolean changed, String message) {
        super(message);
        this.changed = changed;
    }

    /**
     * Whether anything is different from before: a new primary, or something that could not be put back. If not, the
     * deployment is as it was, and it is safe to try again.
     */
    public boolean changed() {
        return changed;
    }
}
