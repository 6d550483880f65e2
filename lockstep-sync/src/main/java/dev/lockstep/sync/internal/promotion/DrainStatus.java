package dev.lockstep.sync.internal.promotion;

import dev.lockstep.sync.internal.copier.SourceCopier.Backlog;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.server.ServerConnection;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * One process's answer to a {@link DrainRequest}. It is stored in a key of the target, which expires unless the process renews it.
 *
 * @param reachedServer a server of the source that answers the process; empty if none does
 * @param detectionTime how long the process may need to notice that a server has stopped answering
 * @param progress describes for the user the shard that is furthest behind
 */
public record DrainStatus(String reachedServer, Duration detectionTime, Backlog backlog, String progress) {

    private static final String TTL_MILLIS = "3000";

    public void write(ServerConnection node, String key) throws RetryLaterException, InterruptedException {
        String text = backlog.isDrained() + " " + backlog.isAdvancing() + " " + backlog.bytes() + " "
                + backlog.receivedCounter() + " " + detectionTime.toMillis() + " " + reachedServer + " " + progress;
        node.call("SET", key, text, "PX", TTL_MILLIS);
    }

    /** Null if there is no answer, or one that this release cannot read. */
    static @Nullable DrainStatus parse(@Nullable String text) {
        if (text == null || !text.matches("(?s)\\w+ \\w+( \\d{1,18}){3} \\S* .*")) {
            return null;
        }
        String[] parts = text.split(" ", 7);
        Backlog backlog = new Backlog(
                Boolean.parseBoolean(parts[0]),
                Boolean.parseBoolean(parts[1]),
                Long.parseLong(parts[2]),
                Long.parseLong(parts[3]));
        return new DrainStatus(parts[5], Duration.ofMillis(Long.parseLong(parts[4])), backlog, parts[6]);
    }
}
