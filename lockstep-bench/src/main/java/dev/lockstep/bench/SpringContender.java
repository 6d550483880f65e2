package dev.lockstep.bench;

import dev.lockstep.spring.LockstepConnectionFactory;
import java.io.IOException;
import java.io.InputStream;
import java.net.Proxy;
import java.net.URI;
import java.net.URLConnection;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.cache.annotation.EnableCaching;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.data.redis.core.RedisTemplate;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.session.Session;
import org.springframework.session.SessionRepository;
import org.springframework.session.data.redis.RedisSessionRepository;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;

/** A Spring Boot application under benchmark, which uses Redis either through Lockstep or through plain Spring Data Redis. */
final class SpringContender implements AutoCloseable {

    static final String VALUE = "v".repeat(100);
    static final String CART_KEY = "cart";

    @Configuration(proxyBeanMethods = false)
    @EnableAutoConfiguration
    @EnableCaching
    @Import({CachedMethods.class, Pages.class})
    public static class Application {}

    /** Methods that return a constant, so that only the cache is measured. */
    public static class CachedMethods {
        @Cacheable("values")
        public String get(long id) {
            return VALUE;
        }

        @Cacheable(cacheNames = "values", sync = true)
        public String getSynchronized(long id) {
            return VALUE;
        }
    }

    /** The pages of one user. */
    @RestController
    public static class Pages {
        private final StringRedisTemplate redis;
        private final SessionRepository<?> sessions;
        private volatile @Nullable String sessionId;

        Pages(StringRedisTemplate redis) {
            this.redis = redis;
            RedisTemplate<String, Object> template = new RedisTemplate<>();
            template.setConnectionFactory(redis.getRequiredConnectionFactory());
            template.afterPropertiesSet();
            sessions = new RedisSessionRepository(template);
        }

        @GetMapping("/read")
        String read() {
            return "cart: " + redis.opsForValue().get(CART_KEY);
        }

        @GetMapping("/session")
        String session() {
            return touch(sessions);
        }

        /** What Spring Session's filter does for each request. */
        private <S extends Session> String touch(SessionRepository<S> repository) {
            String id = sessionId;
            S found = id == null ? null : repository.findById(id);
            S session = found == null ? repository.createSession() : found;
            session.setLastAccessedTime(session.getLastAccessedTime().plusMillis(1));
            repository.save(session);
            sessionId = session.getId();
            return "ok";
        }
    }

    final StringRedisTemplate redis;
    final CachedMethods cached;
    final ExecutorService threads = Executors.newCachedThreadPool();
    private final ConfigurableApplicationContext context;
    private String cookie = "a=b";

    SpringContender(boolean withLockstep, List<String> properties) {
        context = new SpringApplicationBuilder(Application.class)
                .registerShutdownHook(false)
                .properties(
                        "lockstep.enabled=" + withLockstep,
                        "spring.main.banner-mode=off",
                        "spring.main.web-application-type=none",
                        "spring.cache.type=redis",
                        "spring.cache.redis.time-to-live=10m",
                        "spring.cache.redis.key-prefix=" + withLockstep,
                        "spring.data.redis.repositories.enabled=false",
                        "spring.data.redis.lettuce.pool.max-active=512",
                        "spring.data.redis.lettuce.pool.max-idle=512")
                .properties(properties.toArray(String[]::new))
                .run();
        redis = context.getBean(StringRedisTemplate.class);
        cached = context.getBean(CachedMethods.class);
        if (redis.getConnectionFactory() instanceof LockstepConnectionFactory != withLockstep) {
            throw new IllegalStateException("Unexpected connection factory " + redis.getConnectionFactory());
        }
    }

    /** Requests a page as a browser does: with its cookie, on a connection that stays open. Throws if the body is another. */
    void request(String path, String expectedBody) throws IOException {
        String port = context.getEnvironment().getRequiredProperty("local.server.port");
        URLConnection page =
                URI.create("http://127.0.0.1:" + port + path).toURL().openConnection(Proxy.NO_PROXY);
        page.setRequestProperty("Cookie", cookie);
        try (InputStream body = page.getInputStream()) {
            String text = new String(body.readAllBytes(), StandardCharsets.UTF_8);
            if (!text.equals(expectedBody)) {
                throw new IllegalStateException(
                        "Expected '" + expectedBody + "' from " + path + ", got '" + text + "'");
            }
        }
        cookie = Objects.requireNonNullElse(page.getHeaderField("Set-Cookie"), cookie)
                .split(";", 2)[0];
    }

    @Override
    public void close() {
        threads.shutdownNow();
        context.close();
    }
}
