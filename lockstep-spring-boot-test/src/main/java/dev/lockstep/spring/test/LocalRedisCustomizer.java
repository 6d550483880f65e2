package dev.lockstep.spring.test;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.spring.test.WithLocalRedis.Kind;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.support.DefaultListableBeanFactory;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.env.MapPropertySource;
import org.springframework.test.context.ContextConfigurationAttributes;
import org.springframework.test.context.ContextCustomizer;
import org.springframework.test.context.ContextCustomizerFactory;
import org.springframework.test.context.MergedContextConfiguration;
import org.springframework.test.context.TestContextAnnotationUtils;

/** Starts the servers of a {@link WithLocalRedis} before the application's context. Equal customizers share a context. */
record LocalRedisCustomizer(Kind kind) implements ContextCustomizer {

    private static final String BEAN_NAME = "localRedis";

    @Override
    public void customizeContext(ConfigurableApplicationContext context, MergedContextConfiguration merged) {
        LocalDeployment servers = switch (kind) {
            case STANDALONE -> LocalRedis.standalone().start();
            case SENTINEL -> LocalRedis.sentinel().start();
            case CLUSTER -> LocalRedis.cluster().start();
        };
        DefaultListableBeanFactory beans = (DefaultListableBeanFactory) context.getBeanFactory();
        beans.registerSingleton(BEAN_NAME, servers);
        beans.registerDisposableBean(BEAN_NAME, servers::close); // registered first, so closed last
        context.getEnvironment().getPropertySources().addFirst(new MapPropertySource(BEAN_NAME, properties(servers)));
    }

    private Map<String, Object> properties(LocalDeployment servers) {
        return switch (kind) {
            case STANDALONE ->
                Map.of(
                        "spring.data.redis.host", servers.primary().host(),
                        "spring.data.redis.port", servers.primary().port());
            case SENTINEL ->
                Map.of(
                        "spring.data.redis.sentinel.master",
                        "mymaster",
                        "spring.data.redis.sentinel.nodes",
                        addresses(servers.sentinels()));
            case CLUSTER -> Map.of("spring.data.redis.cluster.nodes", addresses(servers.dataNodes()));
        };
    }

    private static String addresses(List<LocalServer> servers) {
        return servers.stream()
                .map(server -> server.host() + ":" + server.port())
                .collect(Collectors.joining(","));
    }

    /** Finds the annotation; named in {@code META-INF/spring.factories}. */
    static final class Factory implements ContextCustomizerFactory {

        @Override
        public @Nullable ContextCustomizer createContextCustomizer(
                Class<?> testClass, List<ContextConfigurationAttributes> attributes) {
            WithLocalRedis annotation =
                    TestContextAnnotationUtils.findMergedAnnotation(testClass, WithLocalRedis.class);
            return annotation == null ? null : new LocalRedisCustomizer(annotation.value());
        }
    }
}
