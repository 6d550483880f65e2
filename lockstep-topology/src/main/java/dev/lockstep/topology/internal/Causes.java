package dev.lockstep.topology.internal;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Searches the cause chain of an exception. */
public final class Causes {

    private Causes() {}

    /** The failure and its causes, the root last. Each appears once, even if the causes form a ring. */
    public static List<Throwable> of(@Nullable Throwable failure) {
        List<Throwable> chain = new ArrayList<>();
        for (Throwable cause = failure; cause != null && !chain.contains(cause); cause = cause.getCause()) {
            chain.add(cause);
        }
        return chain;
    }

    /** The outermost exception of this type, which may be the failure itself; null if there is none. */
    public static <T> @Nullable T find(@Nullable Throwable failure, Class<T> type) {
        return of(failure).stream()
                .filter(type::isInstance)
                .map(type::cast)
                .findFirst()
                .orElse(null);
    }

    /** The message of the root cause, or the name of its class if it has no message. */
    public static String rootMessage(Throwable failure) {
        List<Throwable> chain = of(failure);
        Throwable root = chain.get(chain.size() - 1);
        return root.getMessage() == null ? root.getClass().getSimpleName() : root.getMessage();
    }
}
