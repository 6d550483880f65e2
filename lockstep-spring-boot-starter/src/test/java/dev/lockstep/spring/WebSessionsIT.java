package dev.lockstep.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.client.Lockstep;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import java.net.CookieManager;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.http.MediaType;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.server.WebSession;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/** Spring Session with WebFlux on two pods, while replicas are 300 ms behind: a request sees what the last one has put there. */
@Execution(ExecutionMode.SAME_THREAD)
@TestInstance(Lifecycle.PER_CLASS)
@Tag("long")
class WebSessionsIT {

    private static final int ROUNDS = 10;

    private final List<ConfigurableApplicationContext> running = new ArrayList<>();
    private LocalDeployment servers;

    @BeforeAll
    void start() {
        servers = Applications.lateReplicas();
    }

    /** Pods whose servers are gone would keep the processors busy. */
    @AfterEach
    void closePods() {
        running.forEach(ConfigurableApplicationContext::close);
        running.clear();
    }

    @AfterAll
    void stop() {
        servers.close();
    }

    @ParameterizedTest
    @CsvSource({
        "default, /name",
        "default, /stream",
        "default, /broken",
        "indexed, /name",
        "indexed, /stream",
        "indexed, /broken"
    })
    void theOtherPodSeesTheLastWrite(String repository, String path) throws Exception {
        URI one = pod(servers, repository);
        URI other = pod(servers, repository);
        HttpClient browser = browser();
        for (int i = 0; i < ROUNDS; i++) {
            HttpResponse<String> written = post(browser, one, path + "?name=" + i);
            assertThat(written.statusCode()).isEqualTo(path.equals("/broken") ? 500 : 200);
            assertThat(tokens(written)).hasSize(1);
            assertThat(get(browser, other, "/name").body()).isEqualTo("" + i);
        }
        assertThat(tokens(get(browser, one, "/page")))
                .as("a page stays cacheable")
                .isEmpty();
    }

    @ParameterizedTest
    @ValueSource(strings = {"default", "indexed"})
    void usersOfAClusterLogIn(String repository) throws Exception {
        try (LocalDeployment cluster = LocalRedis.cluster().start()) {
            URI pod = pod(cluster, repository);
            HttpClient browser = browser();
            for (int i = 0; i < ROUNDS; i++) {
                // Gives the session a new name, which is mostly in another slot.
                assertThat(post(browser, pod, "/login?name=" + i).statusCode()).isEqualTo(200);
                assertThat(get(browser, pod, "/name").body()).isEqualTo("" + i);
            }
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"default", "indexed"})
    void nobodyIsLoggedOutWhenThePrimaryDies(String repository) throws Exception {
        try (LocalDeployment mortal = LocalRedis.sentinel().start()) {
            URI one = pod(mortal, repository, "lockstep.durability.replicas=1", "lockstep.timeout=60s");
            URI other = pod(mortal, repository, "lockstep.durability.replicas=1", "lockstep.timeout=60s");
            HttpClient browser = browser();
            for (int i = 0; i < ROUNDS; i++) {
                assertThat(post(browser, one, "/name?name=" + i).statusCode()).isEqualTo(200);
                if (i == ROUNDS / 2) {
                    mortal.primary().kill();
                }
                assertThat(get(browser, other, "/name").body()).isEqualTo("" + i);
            }
        }
    }

    @Test
    void theCookieIsSecureBehindAProxyThatSpeaksHttps() throws Exception {
        URI pod = pod(servers, "default", "server.forward-headers-strategy=framework");
        HttpResponse<String> answer = send(
                HttpClient.newHttpClient(),
                HttpRequest.newBuilder(pod.resolve("/name?name=1"))
                        .POST(HttpRequest.BodyPublishers.noBody())
                        .header("X-Forwarded-Proto", "https"));
        assertThat(tokens(answer)).singleElement().asString().contains("; Secure");
    }

    private static List<String> tokens(HttpResponse<String> answer) {
        return answer.headers().allValues("Set-Cookie").stream()
                .filter(cookie -> cookie.startsWith("LOCKSTEP="))
                .toList();
    }

    private static HttpClient browser() {
        return HttpClient.newBuilder().cookieHandler(new CookieManager()).build();
    }

    private static HttpResponse<String> post(HttpClient browser, URI pod, String path) throws Exception {
        return send(browser, HttpRequest.newBuilder(pod.resolve(path)).POST(HttpRequest.BodyPublishers.noBody()));
    }

    private static HttpResponse<String> get(HttpClient browser, URI pod, String path) throws Exception {
        return send(browser, HttpRequest.newBuilder(pod.resolve(path)));
    }

    private static HttpResponse<String> send(HttpClient browser, HttpRequest.Builder request) throws Exception {
        return browser.send(request.timeout(Duration.ofSeconds(60)).build(), HttpResponse.BodyHandlers.ofString());
    }

    private URI pod(LocalDeployment servers, String repository, String... more) {
        List<String> all = new ArrayList<>(Applications.properties(servers));
        all.add("lockstep.session.propagation=cookie");
        all.add("spring.session.data.redis.repository-type=" + repository);
        all.add("server.port=0");
        all.addAll(List.of(more));
        all.add("spring.main.banner-mode=off");
        ConfigurableApplicationContext context = new SpringApplicationBuilder(Pod.class)
                .web(WebApplicationType.REACTIVE)
                .properties(all.toArray(String[]::new))
                .run();
        running.add(context);
        // Replicas must be known, or the primary would answer all reads.
        Lockstep lockstep = context.getBean(Lockstep.class);
        await().atMost(Duration.ofSeconds(20))
                .until(() -> lockstep.topology().shards().stream()
                        .noneMatch(shard -> shard.replicas().isEmpty()));
        return URI.create("http://127.0.0.1:" + context.getEnvironment().getProperty("local.server.port"));
    }

    @Configuration(proxyBeanMethods = false)
    @EnableAutoConfiguration
    @Import(Names.class)
    static class Pod {}

    @RestController
    static class Names {

        @PostMapping("/name")
        Mono<String> put(WebSession session, @RequestParam("name") String name) {
            session.getAttributes().put("name", name);
            return Mono.just("done");
        }

        @PostMapping("/login")
        Mono<String> login(WebSession session, @RequestParam("name") String name) {
            session.getAttributes().put("name", name);
            return session.changeSessionId().thenReturn("done");
        }

        @PostMapping(path = "/stream", produces = MediaType.TEXT_EVENT_STREAM_VALUE)
        Flux<String> stream(WebSession session, @RequestParam("name") String name) {
            session.getAttributes().put("name", name);
            return Flux.just("a", "b", "c").delayElements(Duration.ofMillis(5));
        }

        @PostMapping("/broken")
        Mono<String> broken(WebSession session, @RequestParam("name") String name) {
            session.getAttributes().put("name", name);
            return Mono.error(new IllegalStateException("on purpose"));
        }

        @GetMapping("/name")
        Mono<String> get(WebSession session) {
            return Mono.just(session.getAttributeOrDefault("name", ""));
        }

        @GetMapping("/page")
        Mono<String> page() {
            return Mono.just("the same for everybody");
        }
    }
}
