package dev.lockstep.topology;

import io.lettuce.core.RedisException;
import java.util.EnumSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** A deployment could not be found or verified. Its text says what was seen, what was expected and what to do next. */
public final class TopologyException extends RedisException implements Message.Carrier {

    private static final long serialVersionUID = 1L;

    /** The category of the failure. */
    public enum Kind {
        /** Nothing listens, a name does not resolve, or nothing answers in time. */
        UNREACHABLE,
        /** A data node refuses the credentials, or wants some. */
        AUTHENTICATION,
        /** A sentinel refuses the credentials, or wants some. */
        SENTINEL_AUTHENTICATION,
        /** The sentinels do not know the name of the primary. */
        UNKNOWN_NAME,
        /** A sentinel, a data node, a cluster or something else answers where another kind was expected. */
        WRONG_SERVER,
        /** One side speaks TLS and the other does not, or a certificate is not trusted. */
        TLS,
        /** Servers answer, but none is a verified primary at the moment. */
        NO_PRIMARY,
        /** The addresses lead to more than one deployment. */
        AMBIGUOUS
    }

    private final Kind kind;
    private final EnumSet<ProblemCause> causes = EnumSet.noneOf(ProblemCause.class);

    /** Null if the message is only known as text. */
    private final @Nullable Message localizableMessage;

    TopologyException(Kind kind, Message message) {
        this(kind, Set.of(), message);
    }

    public TopologyException(Kind kind, String message, Set<ProblemCause> causes) {
        this(kind, message, causes, null);
    }

    /**
     * <b>Internal:</b> An exception whose message can be translated.
     *
     * @hidden
     */
    @SuppressWarnings("InvalidBlockTag")
    public TopologyException(Kind kind, Set<ProblemCause> causes, Message message) {
        this(kind, message.toString(), causes, message);
    }

    private TopologyException(Kind kind, String text, Set<ProblemCause> causes, @Nullable Message message) {
        super(text);
        this.localizableMessage = message;
        this.kind = kind;
        this.causes.addAll(causes);
    }

    /** The category of the failure. */
    public Kind kind() {
        return kind;
    }

    /** Why the servers could not be used; empty if that is not known. */
    public Set<ProblemCause> causes() {
        return Set.copyOf(causes);
    }

    /**
     * <b>Internal:</b> The translatable form of {@link #getMessage}.
     *
     * @hidden
     */
    @SuppressWarnings("InvalidBlockTag")
    @Override
    public @Nullable Message localizableMessage() {
        return localizableMessage;
    }
}
