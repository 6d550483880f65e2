package dev.lockstep.spring.internal.connection.setup;

import dev.lockstep.spring.LockstepConnectionFactory;
import dev.lockstep.spring.LockstepProperties;
import dev.lockstep.spring.internal.support.ForeignVariableBindHandler;
import dev.lockstep.topology.Deployment;
import io.lettuce.core.ClientOptions;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.boot.context.properties.bind.BindHandler;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.bind.BoundPropertiesTrackingBindHandler;
import org.springframework.core.env.Environment;
import org.springframework.data.redis.connection.lettuce.LettuceClientConfiguration;
import org.springframework.util.StringUtils;

/** Finds the {@code lockstep.*} and {@code spring.data.redis.*} properties and the Lettuce options that are set but have no effect. */
public final class IgnoredSettings {

    private static final Logger log = LoggerFactory.getLogger(IgnoredSettings.class);

    private static final String PREFIX = "spring.data.redis.";
    private static final String TIMEOUT_PROPERTY = PREFIX + "timeout";
    private static final List<String> CONNECTION_PROPERTIES = List.of(
            "lettuce.pool.max-idle",
            "lettuce.pool.min-idle",
            "lettuce.pool.max-wait",
            "lettuce.pool.time-between-eviction-runs",
            "lettuce.shutdown-timeout",
            "lettuce.cluster.refresh.adaptive",
            "lettuce.cluster.refresh.dynamic-refresh-sources",
            "lettuce.cluster.refresh.period",
            "cluster.max-redirects");
    private static final List<String> JEDIS_PROPERTIES = List.of(
            "jedis.pool.enabled",
            "jedis.pool.max-active",
            "jedis.pool.max-idle",
            "jedis.pool.min-idle",
            "jedis.pool.max-wait",
            "jedis.pool.time-between-eviction-runs",
            "ssl.verify-hostname");
    public static final Map<String, List<String>> PROPERTIES_BY_REASON = Map.of(
            "Lockstep uses one connection per server and tracks slot changes itself", CONNECTION_PROPERTIES,
            "Spring Boot applies it only to Jedis, and Lockstep uses Lettuce", JEDIS_PROPERTIES);

    private IgnoredSettings() {}

    /** Maps each property that is set, but has no effect on any of these factories, to the reason. */
    public static Map<String, String> withFactories(
            List<LockstepConnectionFactory> factories, Environment environment, LockstepProperties lockstepProperties) {
        Map<String, String> ignored = new TreeMap<>();
        PROPERTIES_BY_REASON.forEach((reason, names) -> {
            List<String> configured = names.stream()
                    .filter(name -> environment.containsProperty(PREFIX + name))
                    .toList();
            if (!configured.isEmpty()) {
                String joined = String.join(", ", configured);
                ignored.put(PREFIX + (configured.size() == 1 ? joined : "{" + joined + "}"), reason);
            }
        });
        if (environment.containsProperty(TIMEOUT_PROPERTY) && lockstepProperties.timeout() != null) {
            ignored.put(TIMEOUT_PROPERTY, "lockstep.timeout replaces it");
        }
        if (StringUtils.hasText(lockstepProperties.preferReplicas())
                && factories.stream().noneMatch(LockstepConnectionFactory::readsFromReplicas)) {
            ignored.put(
                    "lockstep.prefer-replicas",
                    "All reads go to the primary. To read from replicas with read-your-writes consistency, set"
                            + " lockstep.view=session");
        }
        if (lockstepProperties.durability().timeout() != null
                && !lockstepProperties.durability().isEnabled()) {
            ignored.put("lockstep.durability.timeout", "It applies only if lockstep.durability.replicas is set");
        }
        if (Binder.get(environment)
                        .bind("lockstep.hold-when-isolated", Boolean.class)
                        .orElse(false)
                && factories.stream()
                        .noneMatch(factory -> factory.client().deployment().mode() == Deployment.Mode.SENTINEL)) {
            ignored.put("lockstep.hold-when-isolated", "It applies only to Sentinel");
        }
        return ignored;
    }

    /** All client properties that are set, for an application in which no factory uses Lockstep. */
    public static Map<String, String> withoutFactory(Environment environment) {
        Map<String, String> ignored = new TreeMap<>();
        // Bind the properties only to collect their names. The outer handler skips environment variables that are
        // meant for other programs.
        BindHandler tracking = new ForeignVariableBindHandler(new BoundPropertiesTrackingBindHandler(
                property -> ignored.put(property.getName().toString(), "No connection factory uses Lockstep")));
        Binder.get(environment).bind("lockstep", Bindable.of(LockstepProperties.class), tracking);
        ignored.remove("lockstep.enabled");
        ignored.remove(RedissonConfiguration.PROPERTY);
        return ignored;
    }

    /** Warns about the Lettuce options that would make calls fail instead of waiting for a failover. */
    public static void warnOfOptions(LettuceClientConfiguration client) {
        List<String> options =
                client.getClientOptions().map(IgnoredSettings::failFastOptions).orElse(List.of());
        if (!options.isEmpty()) {
            log.warn(
                    "Calls wait out a failover. Lockstep ignores the Lettuce options that would make them fail sooner:"
                            + " {}. To make specific calls fail fast, set a timeout for their key prefix, as in"
                            + " lockstep.key-timeout.[request_rate_limiter]=300ms",
                    String.join(", ", options));
        }
    }

    private static List<String> failFastOptions(ClientOptions options) {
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
