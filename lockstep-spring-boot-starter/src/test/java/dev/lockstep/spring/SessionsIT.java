package dev.lockstep.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.client.Lockstep;
import dev.lockstep.local.LocalDeployment;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.data.redis.core.ReactiveStringRedisTemplate;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.http.client.SimpleClientHttpRequestFactory;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.client.RestClient;
import org.springframework.web.reactive.function.client.WebClient;
import reactor.core.publisher.Mono;

/** A user's next request, on another process, sees what the previous one wrote, while replicas are 300 ms behind. */
@Execution(ExecutionMode.SAME_THREAD)
@TestInstance(Lifecycle.PER_CLASS)
@Tag("long")
class SessionsIT {

    private static final int ROUNDS = 20;

    private final HttpClient browser = HttpClient.newHttpClient();
    private final List<ConfigurableApplicationContext> running = new ArrayList<>();
    private LocalDeployment servers;

    @BeforeAll
    void start() {
        servers = Applications.lateReplicas();
    }

    @AfterAll
    void stop() {
        running.forEach(ConfigurableApplicationContext::close);
        servers.close();
    }

    @ParameterizedTest
    @EnumSource(names = {"SERVLET", "REACTIVE"})
    void aCookieTakesWhatWasSeenToAnotherProcess(WebApplicationType type) throws Exception {
        URI one = shop(type, "lockstep.session.propagation=cookie");
        URI other = shop(type, "lockstep.session.propagation=cookie");
        String cookie = null;
        for (int i = 0; i < ROUNDS; i++) {
            HttpResponse<String> written = post(one, "/cart?apples=" + i, "Cookie", cookie);
            assertThat(written.headers().allValues("Set-Cookie")).hasSize(1);
            String set = written.headers().firstValue("Set-Cookie").orElseThrow();
            assertThat(set)
                    .containsPattern("^LOCKSTEP=[0-9a-f]{16}:1~")
                    .containsIgnoringCase("HttpOnly")
                    .contains("SameSite=Lax", "Path=/")
                    .doesNotContain("Secure");
            cookie = set.substring(0, set.indexOf(';'));
            HttpResponse<String> read = get(other, "/cart", "Cookie", cookie);
            assertThat(read.body()).isEqualTo(Integer.toString(i));
            assertThat(read.headers().firstValue("Set-Cookie"))
                    .as("a page stays cacheable")
                    .isEmpty();
        }
    }

    @Test
    void withoutItTheOtherProcessShowsOldValues() throws Exception {
        URI one = shop(WebApplicationType.SERVLET, "lockstep.view=session");
        URI other = shop(WebApplicationType.SERVLET, "lockstep.view=session");
        int old = 0;
        for (int i = 100; i < 100 + ROUNDS; i++) {
            post(one, "/cart?apples=" + i, "Cookie", null);
            old += get(other, "/cart", "Cookie", null).body().equals(Integer.toString(i)) ? 0 : 1;
        }
        assertThat(old)
                .as("old values, which shows that the other tests can fail")
                .isPositive();
    }

    @ParameterizedTest
    @EnumSource(names = {"SERVLET", "REACTIVE"})
    void aHeaderGoesThroughAServiceAndBack(WebApplicationType type) throws Exception {
        URI service = shop(type, "lockstep.session.propagation=header");
        URI front = shop(type, "lockstep.session.propagation=cookie", "shop.service=" + service);
        for (int i = 200; i < 200 + ROUNDS; i++) {
            HttpResponse<String> answer = post(front, "/order?apples=" + i, "Cookie", null);
            assertThat(answer.body())
                    .as("read at the front after the service wrote")
                    .isEqualTo(Integer.toString(i));
            assertThat(answer.headers().firstValue("Set-Cookie")).isPresent();
        }
    }

    @Test
    void anUnreadableTokenSendsReadsToThePrimaryUntilTheNextWrite() throws Exception {
        URI one = shop(WebApplicationType.SERVLET, "lockstep.session.propagation=cookie");
        URI other = shop(WebApplicationType.SERVLET, "lockstep.session.propagation=cookie");
        for (int i = 300; i < 300 + ROUNDS; i++) {
            HttpResponse<String> written = post(one, "/cart?apples=" + i, "Cookie", "LOCKSTEP=1~mymaster~00");
            assertThat(written.headers().firstValue("Set-Cookie").orElseThrow()).doesNotContain("unreadable");
            assertThat(get(other, "/cart", "Cookie", "LOCKSTEP=1~mymaster~00").body())
                    .isEqualTo(Integer.toString(i));
        }
    }

    @Test
    void aTokenThatNobodyGaveHarmsNobody() throws Exception {
        URI pod = shop(WebApplicationType.SERVLET, "lockstep.session.propagation=cookie");
        String replicationId = servers.primary()
                .command("INFO", "replication")
                .toString()
                .split("master_replid:", -1)[1]
                .substring(0, 40);
        post(pod, "/cart?apples=7", "Cookie", null);
        for (String forged : List.of(
                "nonsense",
                "1~mymaster~" + "a".repeat(40) + "~5",
                "1~mymaster~" + replicationId + "~999999999999999999",
                "1~other~" + replicationId + "~5",
                "x".repeat(5000))) {
            HttpResponse<String> read = get(pod, "/cart", "Cookie", "LOCKSTEP=" + forged);
            assertThat(read.statusCode()).isEqualTo(200);
            assertThat(read.body()).as(forged).isIn("7", "");
        }
    }

    @Test
    void largeAnswersAndRedirectsCarryTheTokenToo() throws Exception {
        URI pod = shop(WebApplicationType.SERVLET, "lockstep.session.propagation=cookie");
        assertThat(post(pod, "/large", "Cookie", null).headers().firstValue("Set-Cookie"))
                .isPresent();
        assertThat(post(pod, "/away", "Cookie", null).headers().firstValue("Set-Cookie"))
                .isPresent();
        assertThat(post(pod, "/later", "Cookie", null).headers().firstValue("Set-Cookie"))
                .isPresent();
        assertThat(post(pod, "/broken", "Cookie", null).headers().firstValue("Set-Cookie"))
                .isPresent();
    }

    private URI shop(WebApplicationType type, String... properties) {
        List<String> all = new ArrayList<>(Applications.properties(servers));
        all.addAll(List.of(properties));
        all.add("server.port=0");
        all.add("spring.main.banner-mode=off");
        ConfigurableApplicationContext context = new SpringApplicationBuilder(
                        type == WebApplicationType.SERVLET ? Shop.class : ReactiveShop.class)
                .web(type)
                .properties(all.toArray(String[]::new))
                .run();
        running.add(context);
        // Replicas must be known, or the primary would answer all reads.
        Lockstep lockstep = context.getBean(Lockstep.class);
        await().atMost(Duration.ofSeconds(20)).until(() -> {
            lockstep.session()
                    .reading(dev.lockstep.client.Consistency.any())
                    .sync()
                    .get("any");
            return lockstep.stats().replicaReads() > 0;
        });
        return URI.create("http://127.0.0.1:" + context.getEnvironment().getProperty("local.server.port"));
    }

    private HttpResponse<String> post(URI pod, String path, String header, String value) throws Exception {
        return send(HttpRequest.newBuilder(pod.resolve(path)).POST(HttpRequest.BodyPublishers.noBody()), header, value);
    }

    private HttpResponse<String> get(URI pod, String path, String header, String value) throws Exception {
        return send(HttpRequest.newBuilder(pod.resolve(path)), header, value);
    }

    private HttpResponse<String> send(HttpRequest.Builder request, String header, String value) throws Exception {
        if (value != null) {
            request.header(header, value);
        }
        return browser.send(request.timeout(Duration.ofSeconds(30)).build(), HttpResponse.BodyHandlers.ofString());
    }

    /** A cart in Redis, for servlets. */
    @Configuration(proxyBeanMethods = false)
    @EnableAutoConfiguration
    static class Shop {

        @Bean
        Cart cart(StringRedisTemplate template, org.springframework.core.env.Environment environment) {
            return new Cart(template, environment.getProperty("shop.service", ""));
        }
    }

    @RestController
    record Cart(StringRedisTemplate template, String service) {

        @PostMapping("/cart")
        void put(@RequestParam("apples") String apples) {
            template.opsForValue().set("cart", apples);
        }

        @GetMapping("/cart")
        String get() {
            String apples = template.opsForValue().get("cart");
            return apples == null ? "" : apples;
        }

        @PostMapping("/order")
        String order(@RequestParam("apples") String apples) {
            RestClient.builder()
                    .requestFactory(new SimpleClientHttpRequestFactory())
                    .requestInterceptor(new LockstepSessionInterceptor())
                    .build()
                    .post()
                    .uri(service + "/cart?apples=" + apples)
                    .retrieve()
                    .toBodilessEntity();
            return get();
        }

        @PostMapping("/large")
        String large() {
            put("1");
            return "x".repeat(100_000);
        }

        @PostMapping("/away")
        void away(jakarta.servlet.http.HttpServletResponse response) throws IOException {
            put("1");
            response.sendRedirect("/cart");
        }

        @PostMapping("/later")
        java.util.concurrent.Callable<String> later() {
            put("1");
            return () -> "later";
        }

        @PostMapping("/broken")
        void broken() {
            put("1");
            throw new IllegalStateException("on purpose");
        }
    }

    /** The same for WebFlux. */
    @Configuration(proxyBeanMethods = false)
    @EnableAutoConfiguration
    static class ReactiveShop {

        @Bean
        ReactiveCart cart(ReactiveStringRedisTemplate template, org.springframework.core.env.Environment environment) {
            return new ReactiveCart(template, environment.getProperty("shop.service", ""));
        }
    }

    @RestController
    record ReactiveCart(ReactiveStringRedisTemplate template, String service) {

        @PostMapping("/cart")
        Mono<Void> put(@RequestParam("apples") String apples) {
            return template.opsForValue().set("cart", apples).then();
        }

        @GetMapping("/cart")
        Mono<String> get() {
            return template.opsForValue().get("cart").defaultIfEmpty("");
        }

        @PostMapping("/order")
        Mono<String> order(@RequestParam("apples") String apples) {
            return WebClient.builder()
                    .filter(new LockstepSessionExchange())
                    .build()
                    .post()
                    .uri(service + "/cart?apples=" + apples)
                    .retrieve()
                    .toBodilessEntity()
                    .then(Mono.defer(this::get));
        }
    }
}
