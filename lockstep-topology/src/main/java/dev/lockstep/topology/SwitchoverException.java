package dev.lockstep.topology;

import io.lettuce.core.RedisException;

/**
 * A planned switchover did not take place, or not as it should have. Its text says what was seen, what was expected and what
 * to do next.
 */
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
