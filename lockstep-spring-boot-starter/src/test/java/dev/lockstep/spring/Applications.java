package dev.lockstep.spring;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.spring.internal.session.LockstepSessionAutoConfiguration;
import dev.lockstep.spring.internal.support.report.LockstepHealthAutoConfiguration;
import java.time.Duration;
import java.util.List;
import java.util.stream.Collectors;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.ssl.SslAutoConfiguration;
import org.springframework.boot.data.redis.autoconfigure.DataRedisAutoConfiguration;
import org.springframework.boot.data.redis.autoconfigure.DataRedisReactiveAutoConfiguration;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;

/** Applications as Spring Boot sets them up, connected to local servers. */
public final class Applications {

    private Applications() {}

    /** One with the starter, and no server named. */
    public static ApplicationContextRunner runner() {
        return new ApplicationContextRunner()
                .withConfiguration(AutoConfigurations.of(
                        SslAutoConfiguration.class,
                        DataRedisAutoConfiguration.class,
                        DataRedisReactiveAutoConfiguration.class,
                        LockstepAutoConfiguration.class,
                        LockstepHealthAutoConfiguration.class,
                        LockstepSessionAutoConfiguration.class));
    }

    public static ApplicationContextRunner runner(LocalDeployment servers) {
        return runner().withPropertyValues(properties(servers).toArray(String[]::new));
    }

    /** A Sentinel group whose replicas are 300 ms behind. */
    static LocalDeployment lateReplicas() {
        // On a busy machine, the sentinels would otherwise fail over and lose the late writes.
        LocalDeployment servers = LocalRedis.sentinel()
                .links(true)
                .downAfter(Duration.ofMinutes(1))
                .start();
        servers.replicas()
                .forEach(replica -> servers.link(servers.primary(), replica).slow(Duration.ofMillis(300)));
        return servers;
    }

    /** {@code spring.data.redis.*}, as a user writes it. */
    static List<String> properties(LocalDeployment servers) {
        if (!servers.sentinels().isEmpty()) {
            return List.of(
                    "spring.data.redis.sentinel.master=mymaster",
                    "spring.data.redis.sentinel.nodes=" + addresses(servers.sentinels()));
        }
        return servers.dataNodes().size() > 1
                ? List.of("spring.data.redis.cluster.nodes=" + addresses(servers.dataNodes()))
                : List.of(
                        "spring.data.redis.host=" + servers.primary().host(),
                        "spring.data.redis.port=" + servers.primary().port());
    }

    private static String addresses(List<LocalServer> servers) {
        return servers.stream()
                .map(server -> server.host() + ":" + server.port())
                .collect(Collectors.joining(","));
    }
}
