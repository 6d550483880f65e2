package dev.lockstep.spring.internal.connection;

import dev.lockstep.client.Failover;
import dev.lockstep.client.Lockstep;
import dev.lockstep.client.LockstepListener;
import io.lettuce.core.api.async.RedisAsyncCommands;
import java.lang.reflect.Method;
import java.util.Properties;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.data.redis.connection.RedisServerCommands;

/**
 * Keeps {@code notify-keyspace-events} set across failovers. Spring Session and Redis repositories set it when the application starts.
 * Servers do not replicate their settings, so a new primary needs it again, or sessions would end unnoticed. This class only adds flags
 * there, since other clients may need more. Thread-safe.
 */
public final class KeyEventSetting implements LockstepListener {

    private static final Logger log = LoggerFactory.getLogger(KeyEventSetting.class);

    private static final String CONFIG_NAME = "notify-keyspace-events";

    private volatile @Nullable Lockstep lockstep;
    private volatile String requestedFlags = "";

    /** Not a constructor parameter, since this listener is needed to build the client. */
    public void setClient(Lockstep client) {
        lockstep = client;
    }

    /** Wraps the commands to remember this setting, and to apply it later if there is no primary now. */
    RedisServerCommands wrap(RedisServerCommands commands, PrimaryAwaiter primaryAwaiter) {
        return InterfaceProxy.of(
                RedisServerCommands.class,
                (method, arguments) -> arguments != null && CONFIG_NAME.equals(arguments[0])
                        ? interceptConfigCommand(commands, method, arguments, primaryAwaiter)
                        : InterfaceProxy.invokeOn(commands, method, arguments));
    }

    private @Nullable Object interceptConfigCommand(
            RedisServerCommands commands, Method method, @Nullable Object[] arguments, PrimaryAwaiter primaryAwaiter)
            throws Throwable {
        boolean primaryAvailable = primaryAwaiter.awaitUnlessDown();
        if (method.getName().equals("setConfig")) {
            requestedFlags = String.valueOf(arguments[1]);
            if (!primaryAvailable) {
                primaryAwaiter.whenAvailable().thenRun(this::applyFlags);
                return null;
            }
        } else if (!primaryAvailable) { // getConfig: answer with the flags that will be set
            Properties pendingConfig = new Properties();
            pendingConfig.setProperty(CONFIG_NAME, requestedFlags);
            return pendingConfig;
        }
        return InterfaceProxy.invokeOn(commands, method, arguments);
    }

    @Override
    public void onFailover(Failover failover) {
        applyFlags();
    }

    private void applyFlags() {
        Lockstep client = lockstep;
        String flags = requestedFlags;
        if (client == null || flags.isEmpty()) {
            return;
        }
        RedisAsyncCommands<String, String> servers = client.primary().async();
        servers.configGet(CONFIG_NAME)
                .thenCompose(
                        current -> servers.configSet(CONFIG_NAME, union(current.getOrDefault(CONFIG_NAME, ""), flags)))
                .exceptionally(e -> {
                    log.warn("Cannot set {}={}: keyspace notifications may not be received", CONFIG_NAME, flags, e);
                    return null;
                });
    }

    private static String union(String one, String other) {
        return (one + other).chars().distinct().mapToObj(Character::toString).collect(Collectors.joining());
    }
}
