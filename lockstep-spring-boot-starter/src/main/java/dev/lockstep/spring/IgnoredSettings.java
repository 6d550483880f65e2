package dev.lockstep.spring;

import io.lettuce.core.ClientOptions;
import io.lettuce.core.RedisURI;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.core.env.Environment;
import org.springframework.data.redis.connection.lettuce.LettuceClientConfiguration;

/** Logs the {@code spring.data.redis.*} properties and Lettuce options that Lockstep ignores or treats differently. */
final class IgnoredSettings {

    private static final Logger log = LoggerFactory.getLogger(IgnoredSettings.class);

    private static final String PREFIX = "spring.data.redis.";
    private static final String FAIL_FAST =
            "To let one use of Redis fail fast, name the prefix of its keys, as in lockstep.key-timeout.[request_rate_limiter]=300ms";
    static final List<String> NAMES = List.of(
            "lettuce.pool.enabled",
            "lettuce.pool.max-active",
            "lettuce.pool.max-idle",
            "lettuce.pool.min-idle",
            "lettuce.pool.max-wait",
            "lettuce.pool.time-between-eviction-runs",
            "lettuce.shutdown-timeout",
            "lettuce.cluster.refresh.adaptive",
            "lettuce.cluster.refresh.dynamic-refresh-sources",
            "lettuce.cluster.refresh.period",
            "cluster.max-redirects",
            "jedis.pool.enabled",
            "jedis.pool.max-active",
            "jedis.pool.max-idle",
            "jedis.pool.min-idle",
            "jedis.pool.max-wait",
            "jedis.pool.time-between-eviction-runs",
            "ssl.verify-hostname");

    private IgnoredSettings() {}

    /** Logs those that are set, at each start of the application. */
    static void tell(
            Environment environment,
            LettuceClientConfiguration client,
            LockstepProperties own,
            ClientProperties properties) {
        String callTimeout = own.timeout().toMillis() + " ms"
                + (properties.waitForFailover() ? ", or as long as a failover needs" : "");
        List<String> set = NAMES.stream()
                .map(PREFIX::concat)
                .filter(environment::containsProperty)
                .toList();
        if (!set.isEmpty()) {
            log.info(
                    "Lockstep has one connection per server and follows slots by itself, so it ignores"
                            + " these settings: {}",
                    String.join(", ", set));
        }
        String timeout = PREFIX + "timeout";
        if (environment.containsProperty(timeout)) {
            log.info(
                    "{}={} does not end calls, since a failover mostly takes longer: lockstep.timeout does, after {}. {}",
                    timeout,
                    environment.getProperty(timeout),
                    callTimeout,
                    FAIL_FAST);
        }
        List<String> options = new ArrayList<>(
                client.getClientOptions().map(IgnoredSettings::failingFast).orElse(List.of()));
        Duration ofProperty =
                Binder.get(environment).bind(timeout, Duration.class).orElse(RedisURI.DEFAULT_TIMEOUT_DURATION);
        Duration command = client.getCommandTimeout();
        if (!command.isZero() && command.compareTo(own.timeout()) < 0 && properties.maxWaitingThreads() == null) {
            log.warn(
                    "During a failover, calls wait for {} instead of the {} ms that Spring is set to, and may take all threads of a web server."
                            + " Set lockstep.max-waiting-threads=50, or lockstep.timeout={}ms",
                    callTimeout,
                    command.toMillis(),
                    command.toMillis());
        }
        if (!command.equals(ofProperty) && !command.isZero() && command.compareTo(own.timeout()) < 0) {
            options.add("commandTimeout");
        }
        if (!options.isEmpty()) {
            log.warn(
                    "These options of Lettuce end no call, since Lockstep waits out a failover for up to lockstep.timeout ({}): {}. {}",
                    callTimeout,
                    String.join(", ", options),
                    FAIL_FAST);
        }
    }

    private static List<String> failingFast(ClientOptions options) {
        List<String> names = new ArrayList<>();
        if (options.getDisconnectedBehavior() == ClientOptions.DisconnectedBehavior.REJECT_COMMANDS) {
            names.add("disconnectedBehavior");
        }
        if (!options.isAutoReconnect()) {
            names.add("autoReconnect");
        }
        if (options.getRequestQueueSize() != ClientOptions.DEFAULT_REQUEST_QUEUE_SIZE) {
            names.add("requestQueueSize (use lockstep.held.calls)");
        }
        if (options.getTimeoutOptions().isTimeoutCommands()
                && !options.getTimeoutOptions().isApplyConnectionTimeout()) {
            names.add("timeoutOptions");
        }
        return names;
    }
}
