package dev.lockstep.spring.internal.connection.setup;

import java.util.OptionalInt;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.core.env.Environment;
import org.springframework.util.ClassUtils;

/** Finds the size of the embedded web server's thread pool in its properties, since the server starts after the Redis client. */
public final class WebServerPool {

    private static final String FACTORY_TYPE = "org.springframework.boot.web.server.WebServerFactory";

    /** The default of Tomcat and Jetty. */
    private static final int DEFAULT_THREADS = 200;

    private static final int UNDERTOW_WORKERS_PER_IO_THREAD = 8;

    private WebServerPool() {}

    /** How many threads may wait for Redis, so that a quarter stays free. Empty if no bounded pool runs the application's requests. */
    public static OptionalInt maxWaitingThreads(ConfigurableListableBeanFactory beans, Environment environment) {
        return maxThreads(beans, environment).stream()
                .map(threads -> (int) Math.max(1, threads * 3L / 4))
                .findAny();
    }

    private static OptionalInt maxThreads(ConfigurableListableBeanFactory beans, Environment environment) {
        Binder binder = Binder.get(environment);
        ClassLoader loader = beans.getBeanClassLoader();
        boolean virtual =
                binder.bind("spring.threads.virtual.enabled", Boolean.class).orElse(false);
        if (virtual || !ClassUtils.isPresent(FACTORY_TYPE, loader)) {
            return OptionalInt.empty();
        }
        for (String name : beans.getBeanNamesForType(ClassUtils.resolveClassName(FACTORY_TYPE, loader), true, false)) {
            for (Class<?> type = beans.getType(name, false); type != null; type = type.getSuperclass()) {
                // By simple names, since Spring Boot 4 has moved these classes.
                int threads = switch (type.getSimpleName()) {
                    case "TomcatServletWebServerFactory" -> get(binder, "server.tomcat.threads.max", DEFAULT_THREADS);
                    case "JettyServletWebServerFactory" -> get(binder, "server.jetty.threads.max", DEFAULT_THREADS);
                    case "UndertowServletWebServerFactory" -> undertowWorkers(binder);
                    default -> 0;
                };
                if (threads > 0) {
                    return OptionalInt.of(threads);
                }
            }
        }
        return OptionalInt.empty();
    }

    /** Undertow derives its default from the processors, even if the number of I/O threads is set. */
    private static int undertowWorkers(Binder binder) {
        int defaultIoThreads = Math.max(2, Runtime.getRuntime().availableProcessors());
        return get(binder, "server.undertow.threads.worker", UNDERTOW_WORKERS_PER_IO_THREAD * defaultIoThreads);
    }

    private static int get(Binder binder, String property, int fallback) {
        return binder.bind(property, Integer.class).orElse(fallback);
    }
}
