package dev.lockstep.topology.internal;

import dev.lockstep.topology.Message;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Searches the cause chain of an exception. */
public final class Causes {

    /** What Netty's native transports put before the system's message: {@code recvAddress(..) failed with error(-110): }. */
    private static final Pattern SYSTEM_CALL = Pattern.compile("^\\w+\\(\\.\\.\\) failed( with error\\(-?\\d+\\))?: ");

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

    public static String rootMessage(Throwable failure) {
        return message(of(failure).getLast());
    }

    /** The translatable form of {@link #rootMessage}. */
    public static Message localizableRootMessage(Throwable failure) {
        return Message.from(of(failure).getLast());
    }

    /** The exception's message as a user should read it, or the name of its class if it has none. */
    public static String message(Throwable failure) {
        return failure.getMessage() == null
                ? failure.getClass().getSimpleName()
                : SYSTEM_CALL.matcher(failure.getMessage()).replaceFirst("");
    }
}
