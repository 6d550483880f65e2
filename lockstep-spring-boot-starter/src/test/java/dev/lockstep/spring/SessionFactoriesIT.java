package dev.lockstep.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.awaitility.Awaitility.await;

import dev.lockstep.client.Lockstep;
import dev.lockstep.client.Session;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.spring.internal.session.LockstepSessionAutoConfiguration;
import dev.lockstep.spring.internal.session.RequestSession;
import dev.lockstep.spring.internal.session.SessionFilter;
import java.net.URI;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.context.annotation.AnnotatedBeanDefinitionReader;
import org.springframework.data.redis.connection.RedisClusterConfiguration;
import org.springframework.data.redis.connection.RedisSentinelConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.data.redis.core.ValueOperations;
import org.springframework.http.HttpMethod;
import org.springframework.http.HttpStatus;
import org.springframework.mock.http.client.MockClientHttpRequest;
import org.springframework.mock.http.client.MockClientHttpResponse;
import org.springframework.mock.web.MockHttpServletRequest;
import org.springframework.mock.web.MockHttpServletResponse;
import org.springframework.mock.web.MockServletContext;
import org.springframework.web.context.support.GenericWebApplicationContext;
import org.springframework.web.reactive.function.client.ClientRequest;
import org.springframework.web.reactive.function.client.ClientResponse;
import reactor.core.publisher.Mono;

/** A token covers all factories of an application: two Sentinel groups called mymaster whose replicas are late, and a cluster. */
@Execution(ExecutionMode.SAME_THREAD)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Tag("long")
class SessionFactoriesIT {

    private static final int ROUNDS = 5;
    private static final List<String> STORES = List.of("carts", "logins", "stock");

    private final Map<String, LocalDeployment> servers = new LinkedHashMap<>();
    private final Map<String, Pod> pods = new LinkedHashMap<>();
    private int values;

    @BeforeAll
    void start() {
        servers.put("carts", Applications.lateReplicas());
        servers.put("logins", Applications.lateReplicas());
        servers.put("stock", LocalRedis.cluster().replicas(0).start());
        pods.put("front", new Pod("carts", 0, STORES));
        pods.put("same", new Pod("carts", 0, STORES));
        pods.put("noPrimary", new Pod("none", 0, STORES));
        pods.put("otherAddresses", new Pod("stock", 1, STORES));
        pods.put("loginsOnly", new Pod("logins", 1, List.of("logins")));
    }

    @AfterAll
    void stop() {
        pods.values().forEach(pod -> pod.context.close());
        servers.values().forEach(LocalDeployment::close);
    }

    @ParameterizedTest
    @CsvSource({"front, same", "noPrimary, front", "front, noPrimary", "front, otherAddresses", "otherAddresses, front"
    })
    void requestsThatTouchOneFactoryEachKeepThePositionsOfAll(String writer, String reader) throws Exception {
        long rollbacks = rollbacks();
        String token = null;
        for (int i = 0; i < ROUNDS; i++) {
            String value = "" + ++values;
            for (String store : STORES) {
                token = pods.get(writer).write(token, store, value);
            }
            for (String store : STORES) {
                assertThat(pods.get(reader).read(token, store)).as(store).isEqualTo(value);
            }
        }
        assertThat(rollbacks()).isEqualTo(rollbacks);
        pods.get(reader).awaitReplicas(token, "carts");
        pods.get(reader).awaitReplicas(token, "logins");
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aServiceWithOneOfTheDeploymentsPassesTheOthersOn(boolean reactive) throws Exception {
        long rollbacks = rollbacks();
        Pod front = pods.get("front");
        String token = null;
        for (int i = 0; i < 40; i++) {
            String value = "" + ++values;
            boolean reads = i == 39;
            token = front.request(token, () -> {
                front.values("carts").set("key", value);
                call(reactive, sent -> pods.get("loginsOnly").write(sent, "logins", value));
                if (reads) {
                    assertThat(front.values("logins").get("key")).isEqualTo(value);
                }
            });
            assertThat(token).as("does not grow").hasSizeLessThan(300);
            assertThat(pods.get("same").read(token, "carts")).isEqualTo(value);
            assertThat(pods.get("same").read(token, "logins")).isEqualTo(value);
        }
        assertThat(rollbacks()).isEqualTo(rollbacks);
    }

    private static void call(boolean reactive, UnaryOperator<String> service) {
        if (reactive) {
            new LockstepSessionExchange()
                    .filter(
                            ClientRequest.create(HttpMethod.GET, URI.create("/"))
                                    .build(),
                            request -> Mono.just(ClientResponse.create(HttpStatus.OK)
                                    .header(
                                            RequestSession.HEADER,
                                            service.apply(request.headers().getFirst(RequestSession.HEADER)))
                                    .build()))
                    .block();
            return;
        }
        assertThatCode(() -> new LockstepSessionInterceptor()
                        .intercept(new MockClientHttpRequest(), new byte[0], (request, body) -> {
                            String sent = request.getHeaders().getFirst(RequestSession.HEADER);
                            MockClientHttpResponse response = new MockClientHttpResponse();
                            response.getHeaders()
                                    .set(
                                            RequestSession.HEADER,
                                            CompletableFuture.supplyAsync(
                                                            () -> service.apply(sent), task -> new Thread(task).start())
                                                    .join());
                            return response;
                        }))
                .doesNotThrowAnyException();
    }

    @ParameterizedTest
    @CsvSource({"front, carts", "otherAddresses, stock"})
    void aPlainSessionTokenCoversAllFactories(String name, String primary) {
        long rollbacks = rollbacks();
        Pod pod = pods.get(name);
        Pod sender = pods.get("same");
        for (int i = 0; i < ROUNDS; i++) {
            String value = "" + ++values;
            Session session = sender.lockstep(primary).newSession();
            session.session().sync().set("key", value + "!");
            sender.values("logins").set("key", value + "!");
            assertThat(pod.read(session.token().toString(), primary)).isEqualTo(value + "!");
            assertThat(pod.read(session.token().toString(), "logins")).isEqualTo(value + "!");
        }
        assertThat(rollbacks()).isEqualTo(rollbacks);
    }

    @Test
    void thePrimaryAnswersForAnUntoldPartUntilTheNextWrite() {
        Pod pod = pods.get("same");
        String untold = null;
        for (int i = 0; i < ROUNDS; i++) {
            String value = "" + ++values;
            String token = pods.get("front").write(null, "logins", value);
            untold = pod.write(token.replaceFirst("(~[^~]*){3}$", ""), "carts", value);
            assertThat(pod.read(untold, "logins")).isEqualTo(value);
        }
        pod.awaitReplicas(pod.write(untold, "logins", "next"), "logins");
    }

    @Test
    void anUnknownHistoryIsReportedByNoFactory() {
        Pod pod = pods.get("same");
        String token = pods.get("front")
                .write(null, "logins", "kept")
                .replaceFirst("[0-9a-f]{40}(~\\d+)$", "a".repeat(40) + "$1");
        long rollbacks = rollbacks();
        pod.read(token, "carts");
        pod.read(token, "stock");
        assertThat(pods.get("loginsOnly").read(token, "logins")).isEqualTo("kept");
        assertThat(pod.read(token, "logins")).isEqualTo("kept");
        assertThat(rollbacks()).isEqualTo(rollbacks);
    }

    /** As after the promotion of a standby: the two groups have the same name, and other addresses. */
    @Test
    void aTokenOfAnotherSiteReportsNothingAndTheNextWriteRenewsIt() {
        Pod atB = pods.get("loginsOnly");
        String value = "" + ++values;
        atB.write(null, "logins", value);
        String ofA = pods.get("front").write(null, "carts", "lost");
        long rollbacks = rollbacks();
        long replicaReads = atB.lockstep("logins").stats().replicaReads();

        assertThat(atB.read(ofA, "logins")).isEqualTo(value);

        assertThat(atB.lockstep("logins").stats().replicaReads()).isEqualTo(replicaReads);
        String renewed = atB.write(ofA, "logins", "next");
        assertThat(atB.read(renewed, "logins")).isEqualTo("next");
        atB.awaitReplicas(renewed, "logins");
        assertThat(rollbacks()).isEqualTo(rollbacks);
    }

    private long rollbacks() {
        return pods.values().stream()
                .flatMap(pod -> pod.factories.values().stream())
                .mapToLong(factory -> factory.lockstep().stats().rollbacks())
                .sum();
    }

    /** An application whose beans have names that no other one has. */
    private final class Pod {

        final GenericWebApplicationContext context = new GenericWebApplicationContext(new MockServletContext());
        final Map<String, LockstepConnectionFactory> factories = new LinkedHashMap<>();

        /** @param skipped how many of each deployment's addresses it does not know */
        Pod(String primary, int skipped, List<String> stores) {
            TestPropertyValues.of("lockstep.session.propagation=header").applyTo(context);
            for (String store : stores) {
                context.registerBean(
                        store + pods.size(),
                        LettuceConnectionFactory.class,
                        () -> factory(servers.get(store), skipped),
                        bean -> bean.setPrimary(store.equals(primary)));
            }
            new AnnotatedBeanDefinitionReader(context).register(Starter.class);
            context.refresh();
            for (String store : stores) {
                factories.put(store, (LockstepConnectionFactory) context.getBean(store + pods.size()));
                values(store).get("key");
                if (!store.equals("stock")) {
                    awaitReplicas(null, store);
                }
            }
        }

        void awaitReplicas(String token, String store) {
            long before = lockstep(store).stats().replicaReads();
            await().atMost(Duration.ofSeconds(30)).until(() -> {
                read(token, store);
                return lockstep(store).stats().replicaReads() > before;
            });
        }

        Lockstep lockstep(String store) {
            return factories.get(store).lockstep();
        }

        ValueOperations<String, String> values(String store) {
            return new StringRedisTemplate(factories.get(store)).opsForValue();
        }

        String write(String token, String store, String value) {
            return request(token, () -> values(store).set("key", value));
        }

        String read(String token, String store) {
            String[] value = {null};
            assertThat(request(token, () -> value[0] = values(store).get("key")))
                    .as("token after a read")
                    .isNull();
            return value[0];
        }

        /** The token of the answer. */
        String request(String token, Runnable work) {
            MockHttpServletRequest request = new MockHttpServletRequest();
            if (token != null) {
                request.addHeader(RequestSession.HEADER, token);
            }
            MockHttpServletResponse response = new MockHttpServletResponse();
            assertThatCode(() ->
                            context.getBean(SessionFilter.class).doFilter(request, response, (in, out) -> work.run()))
                    .doesNotThrowAnyException();
            return response.getHeader(RequestSession.HEADER);
        }
    }

    private static LettuceConnectionFactory factory(LocalDeployment servers, int skipped) {
        boolean cluster = servers.sentinels().isEmpty();
        List<String> addresses = (cluster ? servers.dataNodes() : servers.sentinels())
                .stream()
                        .skip(skipped)
                        .map(server -> server.host() + ":" + server.port())
                        .toList();
        return cluster
                ? new LettuceConnectionFactory(new RedisClusterConfiguration(addresses))
                : new LettuceConnectionFactory(new RedisSentinelConfiguration("mymaster", Set.copyOf(addresses)));
    }

    @ImportAutoConfiguration({LockstepAutoConfiguration.class, LockstepSessionAutoConfiguration.class})
    static class Starter {}
}
