package dev.lockstep.spring;

import dev.lockstep.client.OnRollback;
import dev.lockstep.client.RepairPolicy;
import java.time.Duration;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;
import org.springframework.util.unit.DataSize;

/**
 * What {@code spring.data.redis.*} cannot say: all properties {@code lockstep.*}.
 *
 * @param enabled Whether Spring Data Redis runs over Lockstep; if not, everything is as Spring Boot makes it.
 * @param timeout How long a call may take, waiting out a failover included. Takes the place of spring.data.redis.timeout, which
 *     is mostly shorter than a failover.
 * @param socketTimeout How long a server may take to answer before it is suspected and asked by other ways. It never fails a
 *     call. Default: 250 ms, or spring.data.redis.timeout if that is shorter.
 * @param view Which servers answer reads. Default: what spring.data.redis.lettuce.read-from says, else the primary; with
 *     lockstep.session.propagation, whichever copy has what the user has seen.
 * @param staleness Reads see every acknowledged write that is older than this, from any copy. In place of what a view promises.
 * @param onRollback What happens when a failover took back what a session had seen: it is reported, or the next read fails once.
 * @param lostWrites What becomes of acknowledged writes that a failover took back: they are reported, their keys are removed
 *     (invalidate), or nothing.
 * @param durability How many replicas must hold a write before its call returns.
 * @param held Calls that wait for a primary.
 * @param session What a user has seen, across processes.
 */
@ConfigurationProperties("lockstep")
public record LockstepProperties(
        @DefaultValue("true") boolean enabled,
        @DefaultValue("15s") Duration timeout,
        @Nullable Duration socketTimeout,
        @Nullable Reads view,
        @Nullable Duration staleness,
        @DefaultValue("report") OnRollback onRollback,
        @DefaultValue("report") RepairPolicy lostWrites,
        @DefaultValue Durability durability,
        @DefaultValue Held held,
        @DefaultValue Session session) {

    public LockstepProperties {
        checkPositive("timeout", timeout);
        checkPositive("socket-timeout", socketTimeout);
        checkPositive("staleness", staleness);
    }

    /** Validates a duration here, so that the message names the exact property. The client's own check would use another name. */
    private static void checkPositive(String name, @Nullable Duration value) {
        if (value != null && (value.isZero() || value.isNegative())) {
            throw new IllegalArgumentException(
                    "lockstep." + name + " is " + value.toMillis() + " ms; expected more than zero");
        }
    }

    /**
     * Which servers answer reads. A replica qualifies only if it has everything that the session has written or read.
     *
     * <p>Later releases may add to this type, so a {@code switch} over it needs a {@code default}.
     */
    public enum Reads {
        /** The primary. */
        PRIMARY,
        /** Any server that has everything the session has written or read. */
        SESSION,
        /** A qualifying replica; the primary only if no replica qualifies. */
        REPLICA,
        /** The primary; while it is unavailable, a qualifying replica. */
        PRIMARY_PREFERRED
    }

    /**
     * How the session token, which records the replication positions that a user has seen, is sent with HTTP requests.
     *
     * <p>Later releases may add to this type, so a {@code switch} over it needs a {@code default}.
     */
    public enum Propagation {
        /** The token is not sent. */
        NONE,
        /** In the cookie LOCKSTEP. */
        COOKIE,
        /** In the header Lockstep-Session. */
        HEADER
    }

    /**
     * How many replicas must hold a write before its call returns.
     *
     * @param replicas How many replicas must hold a write before its call returns: a number, or "all". With 0 it returns once the
     *     primary has executed it.
     * @param timeout How long a write waits for them at most. Default: as long as its call may take.
     */
    public record Durability(
            @DefaultValue("0") String replicas, @Nullable Duration timeout) {

        public Durability {
            checkPositive("durability.timeout", timeout);
            policy(replicas.strip()); // validates the value
        }

        /** Whether writes wait for any replica. */
        public boolean isEnabled() {
            return !replicas.strip().matches("0+");
        }

        dev.lockstep.client.Durability policy() {
            dev.lockstep.client.Durability policy = policy(replicas.strip());
            return timeout == null || replicas.strip().equals("0") ? policy : policy.within(timeout);
        }

        private static dev.lockstep.client.Durability policy(String count) {
            if (count.equalsIgnoreCase("all")) {
                return dev.lockstep.client.Durability.allReplicas();
            }
            if (!count.matches("[0-9]{1,4}")) {
                throw new IllegalArgumentException(
                        "lockstep.durability.replicas is '" + count + "'; expected a number such as 1, or all");
            }
            int replicas = Integer.parseInt(count);
            return replicas == 0
                    ? dev.lockstep.client.Durability.none()
                    : dev.lockstep.client.Durability.replicas(replicas);
        }
    }

    /**
     * Calls that wait for a primary.
     *
     * @param calls How many calls may wait for a primary, per shard. Further ones fail at once and are not executed.
     * @param size How many bytes the calls that wait for a primary may have together, per shard.
     */
    public record Held(
            @DefaultValue("65536") int calls,
            @DefaultValue("64MB") DataSize size) {

        public Held {
            if (calls < 1 || size.toBytes() < 1) {
                throw new IllegalArgumentException("lockstep.held.calls is " + calls + " and lockstep.held.size is "
                        + size + "; expected at least 1 of both");
            }
        }
    }

    /**
     * What a user has seen, across processes.
     *
     * @param propagation How a token of what a user has seen travels with that user's requests, so that the next one sees what the
     *     last one wrote, whichever process answers.
     */
    public record Session(@DefaultValue("none") Propagation propagation) {}
}
