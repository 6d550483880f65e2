package dev.lockstep.spring;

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
 * Keeps {@code notify-keyspace-events} set across failovers. Spring Session and Redis repositories set it when the
 * application starts. Thread-safe.
 */
final class KeyEventSetting implements LockstepListener {
    /* Servers do not replicate their settings, so a new primary needs this one again, or sessions would end unnoticed after a
     * failover. This class only adds flags there, since other clients may need more. */

    private static final Logger log = LoggerFactory.getLogger(KeyEventSetting.class);

    private static final String NAME = "notify-keyspace-events";

    private volatile @Nullable Lockstep lockstep;
    private volatile String wanted = "";

    /** Sets the client whose servers get the setting. */
    void of(Lockstep those) {
        lockstep = those;
    }

    /** Wraps the commands to remember this setting, and to apply it later if there is no primary now. */
    RedisServerCommands notedOf(RedisServerCommands commands, PrimaryArrival arrival) {
        return InterfaceProxy.of(
                RedisServerCommands.class,
                (method, arguments) -> arguments != null && NAME.equals(arguments[0])
                        ? call(commands, method, arguments, arrival)
                        : InterfaceProxy.pass(commands, method, arguments));
    }

    private @Nullable Object call(
            RedisServerCommands commands, Method method, @Nullable Object[] arguments, PrimaryArrival arrival)
            throws Throwable {
        boolean there = arrival.isSoon();
        if (method.getName().equals("setConfig")) {
            wanted = String.valueOf(arguments[1]);
            if (!there) {
                arrival.whenThere().thenRun(this::add);
                return null;
            }
        } else if (!there) {
            Properties noted = new Properties();
            noted.setProperty(NAME, wanted);
            return noted;
        }
        return InterfaceProxy.pass(commands, method, arguments);
    }

    @Override
    public void onFailover(Failover failover) {
        add();
    }

    private void add() {
        Lockstep those = lockstep;
        String more = wanted;
        if (those == null || more.isEmpty()) {
            return;
        }
        RedisAsyncCommands<String, String> servers = those.primary().async();
        servers.configGet(NAME)
                .thenCompose(now -> servers.configSet(NAME, union(now.getOrDefault(NAME, ""), more)))
                .exceptionally(e -> {
                    log.warn("{}={} could not be set: events of keys may not be heard", NAME, more, e);
                    return null;
                });
    }

    private static String union(String one, String other) {
        return (one + other).chars().distinct().mapToObj(Character::toString).collect(Collectors.joining());
    }
}
