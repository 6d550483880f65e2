package dev.lockstep.topology.internal;

import dev.lockstep.topology.Message;
import io.lettuce.core.RedisCommandExecutionException;
import io.lettuce.core.RedisCommandTimeoutException;
import io.lettuce.core.RedisConnectionException;
import java.net.UnknownHostException;
import org.jspecify.annotations.Nullable;

/** Subclasses of standard exceptions whose messages can be translated. */
public final class Failures {

    private Failures() {}

    /** A connection could not be opened, or was lost. */
    public static class ConnectionFailed extends RedisConnectionException implements Message.Carrier {
        private final Message message;

        public ConnectionFailed(Message message, @Nullable Throwable cause) {
            super(message.toString(), cause);
            this.message = message;
        }

        @Override
        public Message localizableMessage() {
            return message;
        }
    }

    /** A server did not reply in time. */
    public static final class TimedOut extends RedisCommandTimeoutException implements Message.Carrier {
        private final Message message;

        public TimedOut(Message message) {
            super(message.toString());
            this.message = message;
        }

        @Override
        public Message localizableMessage() {
            return message;
        }
    }

    /** A server replied with an error. */
    public static final class Rejected extends RedisCommandExecutionException implements Message.Carrier {
        private final Message message;

        public Rejected(Message message, @Nullable Throwable cause) {
            super(message.toString(), cause);
            this.message = message;
        }

        @Override
        public Message localizableMessage() {
            return message;
        }
    }

    /** A reply or a file has invalid content. */
    public static final class InvalidInput extends IllegalArgumentException implements Message.Carrier {
        private final Message message;

        public InvalidInput(Message message, @Nullable Throwable cause) {
            super(message.toString(), cause);
            this.message = message;
        }

        @Override
        public Message localizableMessage() {
            return message;
        }
    }

    /** A host name could not be resolved. */
    public static final class UnknownHost extends UnknownHostException implements Message.Carrier {
        private final Message message;

        public UnknownHost(Message message) {
            super(message.toString());
            this.message = message;
        }

        @Override
        public Message localizableMessage() {
            return message;
        }
    }
}
