package dev.lockstep.spring.internal.connection;

import java.time.Duration;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** A timeout that replaces the factory's for all calls that an action makes on its thread. */
public final class TimeoutOverride {

    private static final ScopedValue<Duration> CURRENT = ScopedValue.newInstance();

    private TimeoutOverride() {}

    public static <T extends @Nullable Object> T call(Duration timeout, Supplier<T> action) {
        return ScopedValue.where(CURRENT, timeout).call(action::get);
    }

    static @Nullable Duration current() {
        return CURRENT.isBound() ? CURRENT.get() : null;
    }
}
