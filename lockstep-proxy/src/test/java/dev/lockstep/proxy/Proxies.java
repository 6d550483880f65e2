package dev.lockstep.proxy;

import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.Deployment;
import java.time.Duration;
import java.util.concurrent.Callable;

/** What the tests share. */
final class Proxies {
    private Proxies() {}

    /** With timeouts that a busy machine does not reach. */
    static Deployment deployment(LocalDeployment redis) {
        return Deployment.parse(redis.uri()).toBuilder()
                .connectTimeout(Duration.ofSeconds(10))
                .socketTimeout(Duration.ofSeconds(3))
                .build();
    }

    static ProxySettings settings(LocalDeployment redis) {
        return settings(deployment(redis));
    }

    static ProxySettings settings(Deployment deployment) {
        return new ProxySettings(deployment).bind("127.0.0.1", 0);
    }

    static void until(Callable<Boolean> condition) {
        await().atMost(Duration.ofSeconds(60))
                .pollInterval(Duration.ofMillis(20))
                .until(condition);
    }

    static String info(LocalServer server) {
        return String.valueOf(server.command("INFO"));
    }
}
