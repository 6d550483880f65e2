package dev.lockstep.topology.internal.switchover;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.internal.AdminConnection;
import dev.lockstep.topology.internal.ErrorCode;
import io.lettuce.core.RedisCommandExecutionException;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Checks whether a sentinel's ACL allows the vote requests of the other sentinels. */
public final class SentinelVoteCheck {

    private SentinelVoteCheck() {}

    /** As {@link #tryVote}, but null if the sentinel replies with an error. */
    public static @Nullable String userWithoutVote(AdminConnection sentinel, Deployment deployment) {
        try {
            return tryVote(sentinel, deployment);
        } catch (RedisCommandExecutionException rejected) {
            return null;
        }
    }

    /** The user that sentinels log in with, if it may not request votes; else null. */
    public static @Nullable String tryVote(AdminConnection sentinel, Deployment deployment) {
        // With * in place of a candidate's ID, the request casts no vote.
        String voteRequest = "SENTINEL IS-MASTER-DOWN-BY-ADDR 127.0.0.1 1 0 *";
        String configured = sentinel.executeForMap("SENTINEL", "CONFIG", "GET", "sentinel-user")
                .getOrDefault("sentinel-user", "");
        String user = configured.isEmpty() ? "default" : configured;
        // For another user than ours, use ACL DRYRUN. For our own user, send the request.
        if (!user.equals(Objects.requireNonNullElse(deployment.sentinelUsername(), "default"))) {
            String reply = sentinel.execute(("ACL DRYRUN " + user + " " + voteRequest).split(" ", -1));
            return reply.equals("OK") ? null : user;
        }
        String error = sentinel.executeForError(voteRequest.split(" ", -1));
        return ErrorCode.of(error) == ErrorCode.NOPERM ? user : null;
    }
}
