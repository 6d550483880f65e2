package dev.lockstep.drill;

import java.io.IOException;
import java.io.ObjectOutputStream;
import java.io.Serializable;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** What a drill and the process of its application tell each other. Both run the same classes, and nobody else has their pipes. */
sealed interface ApplicationMessage extends Serializable {

    /**
     * The drill's first message, which {@link Connected} answers.
     *
     * @param endpoint the id of a {@link DrillEndpoint}; null if the URIs name the servers
     */
    record Connect(
            List<String> uris,
            @Nullable String endpoint,
            int threads,
            int rate,
            Duration timeout,
            long seed,
            NodeRoles roles)
            implements ApplicationMessage {}

    record Connected(List<Key> keys, List<CallCount> counts) implements ApplicationMessage {}

    /** As {@link ClientApplication#start}. {@link Counted} follows again and again. */
    record Start(long origin) implements ApplicationMessage {}

    record Counted(List<CallCount> counts) implements ApplicationMessage {}

    /** The drill has seen the nodes change. */
    record Observed(NodeRoles roles) implements ApplicationMessage {}

    /** As {@link ClientApplication#finish}. {@link Finished} answers. */
    record Finish() implements ApplicationMessage {}

    record Finished() implements ApplicationMessage {}

    /** As {@link ClientApplication#records}. {@link Collected} answers. */
    record Collect() implements ApplicationMessage {}

    record Collected(List<ClientRecord> records) implements ApplicationMessage {}

    /** The application cannot go on. */
    record Failed(String why) implements ApplicationMessage {}

    /** Sends it whole. One thread at a time may use a pipe. */
    default void writeTo(ObjectOutputStream pipe) throws IOException {
        pipe.writeObject(this);
        pipe.reset(); // or both ends would keep every message
        pipe.flush();
    }
}
