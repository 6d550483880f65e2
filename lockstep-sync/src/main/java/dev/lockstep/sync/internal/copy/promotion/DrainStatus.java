package dev.lockstep.sync.internal.copy.promotion;

import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.copy.copier.SourceCopier.Backlog;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.ProblemCause;
import dev.lockstep.topology.Shard;
import java.time.Duration;
import java.util.List;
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

    /**
     * Names a server of the source that shows signs of life; empty if none does. An unusable primary counts if it replies at all: one that
     * refuses the login, for example, may still take the application's writes.
     */
    public static String findReachedServer(List<Shard> source) {
        for (Shard shard : source) {
            Node primary = shard.primary();
            if (primary != null && !primary.reachable() && mayBeAlive(primary.cause())) {
                return primary.address() + " (" + primary.problem() + ")";
            }
        }
        return source.stream()
                .flatMap(Shard::nodes)
                .filter(Node::reachable)
                .map(node -> node.address().toString())
                .findFirst()
                .orElse("");
    }

    private static boolean mayBeAlive(ProblemCause cause) {
        return !cause.isOutOfReach() && cause != ProblemCause.SLOW_REPLY && cause != ProblemCause.NOT_POLLED;
    }

    /** The first line is "isDrained isAdvancing bytes receivedCounter detectionMillis reachedServer", and the rest is the progress. */
    public void write(ServerConnection node, String key) throws RetryLaterException, InterruptedException {
        String text = backlog.isDrained() + " " + backlog.isAdvancing() + " " + backlog.bytes() + " "
                + backlog.receivedCounter() + " " + detectionTime.toMillis() + " " + reachedServer.replace('\n', ' ')
                + "\n" + progress;
        node.call("SET", key, text, "PX", TTL_MILLIS);
    }

    /** Null if there is no answer, or one that this release cannot read. */
    static @Nullable DrainStatus parse(@Nullable String text) {
        if (text == null || !text.matches("(?s)\\w+ \\w+( \\d{1,18}){3} .*\n.*")) {
            return null;
        }
        String[] lines = text.split("\n", 2);
        String[] parts = lines[0].split(" ", 6);
        Backlog backlog = new Backlog(
                Boolean.parseBoolean(parts[0]),
                Boolean.parseBoolean(parts[1]),
                Long.parseLong(parts[2]),
                Long.parseLong(parts[3]));
        return new DrainStatus(parts[5], Duration.ofMillis(Long.parseLong(parts[4])), backlog, lines[1]);
    }
}
