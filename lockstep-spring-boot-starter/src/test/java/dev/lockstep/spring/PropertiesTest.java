package dev.lockstep.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.spring.LockstepProperties.Reads;
import dev.lockstep.spring.internal.cache.LockstepCacheAutoConfiguration;
import dev.lockstep.spring.internal.cache.LockstepCacheProperties;
import dev.lockstep.spring.internal.connection.ViewFactory;
import dev.lockstep.spring.internal.connection.setup.FactoryDeployment;
import dev.lockstep.spring.internal.connection.setup.FactoryReplacer;
import dev.lockstep.spring.internal.connection.setup.IgnoredSettings;
import dev.lockstep.spring.internal.database.LockstepDatabaseAutoConfiguration;
import dev.lockstep.spring.internal.support.report.UnboundProperties;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Deployment.Mode;
import dev.lockstep.topology.NodeAddress;
import io.lettuce.core.ReadFrom;
import java.io.IOException;
import java.io.InputStream;
import java.net.URL;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicReference;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.source.MapConfigurationPropertySource;
import org.springframework.boot.data.redis.autoconfigure.DataRedisConnectionDetails;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.core.env.StandardEnvironment;
import org.springframework.core.env.SystemEnvironmentPropertySource;
import org.springframework.data.redis.connection.RedisClusterConfiguration;
import org.springframework.data.redis.connection.RedisConfiguration;
import org.springframework.data.redis.connection.RedisSentinelConfiguration;
import org.springframework.data.redis.connection.RedisSocketConfiguration;
import org.springframework.data.redis.connection.RedisStandaloneConfiguration;
import org.springframework.data.redis.connection.RedisStaticMasterReplicaConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceClientConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

/** What properties and Spring Data's own settings become; no server is needed. */
class PropertiesTest {

    private static LockstepProperties properties(Map<String, String> given) {
        return new Binder(new MapConfigurationPropertySource(given)).bindOrCreate("lockstep", LockstepProperties.class);
    }

    private static Reads reads(Map<String, String> given, ReadFrom readFrom) {
        return ViewFactory.of(properties(given), Optional.ofNullable(readFrom)).reads();
    }

    @Test
    void anApplicationReadsWhereItReadBefore() {
        assertThat(reads(Map.of(), null)).isEqualTo(Reads.PRIMARY);
        assertThat(reads(Map.of(), ReadFrom.UPSTREAM_PREFERRED)).isEqualTo(Reads.PRIMARY);
        assertThat(reads(Map.of(), ReadFrom.REPLICA_PREFERRED)).isEqualTo(Reads.REPLICA);
        assertThat(reads(Map.of(), ReadFrom.ANY)).isEqualTo(Reads.SESSION);
        assertThat(reads(Map.of("lockstep.view", "replica"), ReadFrom.UPSTREAM)).isEqualTo(Reads.REPLICA);
        assertThat(reads(Map.of("lockstep.session.propagation", "cookie"), null))
                .isEqualTo(Reads.SESSION);
    }

    @Test
    void whatContradictsItselfIsRefused() {
        assertThatThrownBy(() -> reads(Map.of("lockstep.staleness", "50ms", "lockstep.view", "primary"), null))
                .hasMessageContaining("lockstep.staleness")
                .hasMessageContaining("lockstep.view=primary");
        assertThatThrownBy(() -> properties(Map.of("lockstep.durability.replicas", "most")))
                .rootCause()
                .hasMessageContaining("'most'")
                .hasMessageContaining("expected a number");
        assertThat(properties(Map.of("lockstep.durability.replicas", "all", "lockstep.durability.timeout", "200ms"))
                        .durability()
                        .policy())
                .hasToString("allReplicas within 200 ms");
    }

    /** Before anything is connected that nobody would close. */
    @Test
    void aWrongValueIsRefusedByTheNameOfItsProperty() {
        for (String time : List.of("timeout", "socket-timeout", "staleness", "durability.timeout", "caching.timeout")) {
            Applications.runner()
                    .withConfiguration(AutoConfigurations.of(LockstepCacheAutoConfiguration.class))
                    .withPropertyValues("lockstep." + time + "=-1s")
                    .run(application -> assertThat(application)
                            .getFailure()
                            .hasRootCauseMessage("lockstep." + time + " must be positive, but was -1000 ms"));
        }
        for (String count : List.of("held.calls=0", "held.size=0B", "durability.replicas=-1")) {
            assertThatThrownBy(() -> properties(Map.of("lockstep." + count.split("=")[0], count.split("=")[1])))
                    .rootCause()
                    .hasMessageContaining("lockstep." + count.split("=")[0]);
        }
    }

    @Test
    void whatNobodyReadsIsFound() {
        Applications.runner()
                .withConfiguration(AutoConfigurations.of(LockstepCacheAutoConfiguration.class))
                .withPropertyValues(
                        "lockstep.timeout=20s",
                        "lockstep.socketTimeout=1s",
                        "lockstep.held.calls=10",
                        "lockstep.near-cache.prices.entries=10",
                        "lockstep.near-cache.[shop.prices].lease=1s",
                        "lockstep.near-cache.shop.stock.entries=10",
                        "lockstep.near-caches.prices.entries=10",
                        "lockstep.cache.shop.prices.database=never-older",
                        "lockstep.durability.replica=1")
                .run(application -> assertThat(
                                application.getBean(UnboundProperties.class).find())
                        .containsExactlyInAnyOrder(
                                "lockstep.near-cache.shop.stock.entries",
                                "lockstep.near-caches.prices.entries",
                                "lockstep.cache.shop.prices.database",
                                "lockstep.durability.replica"));
    }

    private static ApplicationContextRunner withVariables(String... variables) {
        Map<String, Object> all = new HashMap<>();
        for (String variable : variables) {
            all.put(variable.split("=", 2)[0], variable.split("=", 2)[1]);
        }
        String name = StandardEnvironment.SYSTEM_ENVIRONMENT_PROPERTY_SOURCE_NAME;
        return Applications.runner()
                .withConfiguration(AutoConfigurations.of(
                        LockstepCacheAutoConfiguration.class, LockstepDatabaseAutoConfiguration.class))
                .withInitializer(application -> application
                        .getEnvironment()
                        .getPropertySources()
                        .replace(name, new SystemEnvironmentPropertySource(name, all)));
    }

    @Test
    void variablesOfOtherProgramsAreNoSettings() {
        withVariables("LOCKSTEP=/usr/bin/lockstep")
                .withPropertyValues("lockstep.timout=20s")
                .run(application -> {
                    assertThat(application.getBean(LockstepProperties.class)).isEqualTo(properties(Map.of()));
                    assertThat(application.getBean(UnboundProperties.class).find())
                            .containsExactly("lockstep.timout");
                    assertThat(Stream.of(
                                            "lockstep.timout",
                                            "lockstep.durability.replica",
                                            "lockstep.nearcache.p.size",
                                            "lockstep.near-cache.shop.stock.entries")
                                    .map(application.getBean(UnboundProperties.class)::advice))
                            .satisfiesExactly(
                                    advice -> assertThat(advice).isEqualTo("Did you mean lockstep.timeout?"),
                                    advice ->
                                            assertThat(advice).isEqualTo("Did you mean lockstep.durability.replicas?"),
                                    advice -> assertThat(advice).endsWith("entries, lease"),
                                    advice -> assertThat(advice).contains("a colon in brackets"));
                });
        withVariables(
                        "LOCKSTEP=",
                        "LOCKSTEP_TIMEOUT=20s",
                        "LOCKSTEP_NEARCACHE_PRICES_ENTRIES=10",
                        "LOCKSTEP_FULL_STATE=/var/lib/full",
                        "LOCKSTEP_SOURCE_AUTH=secret",
                        "LOCKSTEP_SESSION=7",
                        "LOCKSTEP_DATABASE=shop",
                        "LOCKSTEP_KEYTIMEOUT=5",
                        // What Kubernetes sets for Services named lockstep and lockstep-cache.
                        "LOCKSTEP_PORT=tcp://10.0.0.1:6379",
                        "LOCKSTEP_PORT_6379_TCP_PORT=6379",
                        "LOCKSTEP_SERVICE_HOST=10.0.0.1",
                        "LOCKSTEP_CACHE_PORT=tcp://10.0.0.2:6379",
                        "LOCKSTEP_CACHE_PORT_6379_TCP_PORT=6379",
                        "LOCKSTEP_CACHE_SERVICE_HOST=10.0.0.2")
                .run(application -> {
                    assertThat(application.getBean(LockstepProperties.class))
                            .isEqualTo(properties(Map.of("lockstep.timeout", "20s")));
                    assertThat(application
                                    .getBean(LockstepCacheProperties.class)
                                    .nearCache())
                            .containsOnlyKeys("prices");
                    assertThat(application.getBean(UnboundProperties.class).report())
                            .isEmpty();
                });
    }

    @Test
    void misspeltVariablesAreReported() {
        withVariables(
                        "LOCKSTEP_TIMOUT=1s",
                        "LOCKSTEP_WAIT_FOR_FAILOVR=true",
                        "LOCKSTEP_DURABILITY_REPLICA=1",
                        "LOCKSTEP_NEARCACHE_PRICES_SIZE=1",
                        "LOCKSTEP_CACHE_PRICES_DATABSE=never-older",
                        "LOCKSTEP_CACHE_DICT_DETAILS_FOLLOW=dict(id)",
                        "LOCKSTEP_MAX_WAITING_THREADS=5",
                        "LOCKSTEP_HELD_CALLS=5",
                        "LOCKSTEP_ENABLED=true",
                        "LOCKSTEP_TOKEN=secret")
                .withPropertyValues("lockstep.held.calls=6")
                .run(application -> assertThat(
                                application.getBean(UnboundProperties.class).report())
                        .hasSize(6)
                        .containsEntry("LOCKSTEP_TIMOUT", "Did you mean LOCKSTEP_TIMEOUT?")
                        .containsEntry("LOCKSTEP_WAIT_FOR_FAILOVR", "Did you mean LOCKSTEP_WAITFORFAILOVER?")
                        .containsEntry("LOCKSTEP_DURABILITY_REPLICA", "Did you mean lockstep.durability.replicas?")
                        .hasEntrySatisfying(
                                "LOCKSTEP_CACHE_DICT_DETAILS_FOLLOW",
                                advice -> assertThat(advice).contains("lockstep.cache.[dict_details].follow"))
                        .containsKeys("LOCKSTEP_NEARCACHE_PRICES_SIZE", "LOCKSTEP_CACHE_PRICES_DATABSE"));
    }

    @Test
    void aVariableOfADataSourceGetsTheSpellingThatBinds() {
        String advice = "Did you mean LOCKSTEP_FOLLOW_DATASOURCE_ORDERSDATASOURCE_URL?";
        withVariables(
                        "LOCKSTEP_FOLLOW_DATA_SOURCE_ORDERSDATASOURCE_URL=jdbc:orders",
                        "LOCKSTEP_FOLLOW_DATASOURCE_ORDERS_DATA_SOURCE_URL=jdbc:orders")
                .run(application -> assertThat(application
                                .getBean(UnboundProperties.class)
                                .report()
                                .values())
                        .containsExactly(advice, advice));
    }

    @Test
    void aCacheNameWithoutBracketsGetsItsSpelling() {
        withVariables()
                .withInitializer(context -> TestPropertyValues.of(Map.of(
                                "lockstep.near-cache.user:info.entries",
                                "1",
                                "lockstep.near-cache.[role:*].entries",
                                "1"))
                        .applyTo(context))
                .run(application -> assertThat(application
                                .getBean(UnboundProperties.class)
                                .report()
                                .values())
                        .singleElement()
                        .asString()
                        .contains("Write lockstep.near-cache.[user\\:info].entries"));
        // Split at the colon, as in a properties file.
        for (String name : List.of("user:info", "[user:info]")) {
            withVariables()
                    .withPropertyValues("lockstep.cache." + name + ".database=never-older")
                    .run(application ->
                            assertThat(application).getFailure().hasStackTraceContaining("name in brackets"));
        }
    }

    @Test
    void whatIsMeantForLockstepIsStillRefusedIfItIsWrong() {
        withVariables("LOCKSTEP=1", "LOCKSTEP_TIMEOUT=soon")
                .run(application -> assertThat(application).getFailure().hasStackTraceContaining("'lockstep.timeout'"));
        withVariables("LOCKSTEP=1")
                .withPropertyValues("lockstep.durability=1")
                .run(application ->
                        assertThat(application).getFailure().hasStackTraceContaining("'lockstep.durability'"));
    }

    @Test
    void lockstepIsSwitchedOffByWhateverMeansFalse() {
        for (String off : List.of("false", "no", "OFF", "0")) {
            Applications.runner()
                    .withPropertyValues("lockstep.enabled=" + off)
                    .run(application -> assertThat(application).doesNotHaveBean(FactoryReplacer.class));
        }
    }

    @Test
    void eachKindOfDeploymentIsFound() {
        RedisSentinelConfiguration sentinel = new RedisSentinelConfiguration("orders", Set.of("10.0.0.1:26380"));
        sentinel.setPassword("secret");
        sentinel.setSentinelPassword("other");
        sentinel.setDatabase(3);
        Deployment group = deployment(sentinel);
        assertThat(group.mode()).isEqualTo(Mode.SENTINEL);
        assertThat(group.seeds()).containsExactly(new NodeAddress("10.0.0.1", 26380));
        assertThat(group.primaryName()).isEqualTo("orders");
        assertThat(group.password()).isEqualTo("secret");
        assertThat(group.sentinelPassword()).isEqualTo("other");
        assertThat(group.database()).isEqualTo(3);

        Deployment cluster = deployment(new RedisClusterConfiguration(List.of("10.0.0.1:7000", "10.0.0.2:7000")));
        assertThat(cluster.mode()).isEqualTo(Mode.CLUSTER);
        assertThat(cluster.seeds()).hasSize(2);

        RedisStaticMasterReplicaConfiguration nodes = new RedisStaticMasterReplicaConfiguration("10.0.0.1", 6380);
        nodes.addNode("10.0.0.2", 6380);
        assertThat(deployment(nodes).seeds())
                .containsExactly(new NodeAddress("10.0.0.1", 6380), new NodeAddress("10.0.0.2", 6380));

        assertThat(deployment(new RedisStandaloneConfiguration("10.0.0.1", 6381))
                        .seeds())
                .containsExactly(new NodeAddress("10.0.0.1", 6381));

        assertThatThrownBy(() -> deployment(new RedisSocketConfiguration("/tmp/redis.sock")))
                .hasMessageContaining("spring.data.redis.host");
    }

    @Test
    void springsTimeoutDoesNotEndCalls() {
        LettuceConnectionFactory factory = new LettuceConnectionFactory(
                new RedisStandaloneConfiguration("10.0.0.1"),
                LettuceClientConfiguration.builder()
                        .commandTimeout(Duration.ofMillis(100))
                        .build());
        Deployment deployment = FactoryDeployment.of(factory, properties(Map.of()));
        assertThat(deployment.timeout()).isEqualTo(Duration.ofSeconds(15));
        assertThat(deployment.socketTimeout()).isEqualTo(Duration.ofMillis(100));
        assertThat(FactoryDeployment.of(
                        factory, properties(Map.of("lockstep.timeout", "2s", "lockstep.socket-timeout", "1s"))))
                .satisfies(other -> assertThat(other.timeout()).isEqualTo(Duration.ofSeconds(2)))
                .satisfies(other -> assertThat(other.socketTimeout()).isEqualTo(Duration.ofSeconds(1)));
    }

    @Test
    void whatIsSetForSpringCounts() {
        Deployment server = deployment(
                "spring.data.redis.url=redis://app:s3cret@10.0.0.1:6380/3",
                "spring.data.redis.client-name=shop",
                "spring.data.redis.connect-timeout=2s");
        assertThat(server.seeds()).containsExactly(new NodeAddress("10.0.0.1", 6380));
        assertThat(server.username()).isEqualTo("app");
        assertThat(server.password()).isEqualTo("s3cret");
        // Spring Boot takes the database from the URL since 3.5.
        assertThat(server.database()).isEqualTo(3);
        assertThat(server.clientName()).isEqualTo("shop");
        assertThat(server.connectTimeout()).isEqualTo(Duration.ofSeconds(2));

        Deployment group = deployment(
                "spring.data.redis.username=app",
                "spring.data.redis.password=s3cret",
                "spring.data.redis.database=2",
                "spring.data.redis.sentinel.master=orders",
                "spring.data.redis.sentinel.nodes=10.0.0.1:26380,10.0.0.2:26380",
                "spring.data.redis.sentinel.username=watcher",
                "spring.data.redis.sentinel.password=other");
        assertThat(group.seeds()).hasSize(2);
        assertThat(group.username()).isEqualTo("app");
        assertThat(group.database()).isEqualTo(2);
        assertThat(group.sentinelUsername()).isEqualTo("watcher");
        assertThat(group.sentinelPassword()).isEqualTo("other");

        assertThat(deployment("spring.data.redis.ssl.enabled=true").tls()).isNotNull();
    }

    @Test
    void aConnectTimeoutCountsAlsoIfItEqualsTheDefaultOfLettuce() {
        assertThat(deployment("spring.data.redis.connect-timeout=10s").connectTimeout())
                .isEqualTo(Duration.ofSeconds(10));
        assertThat(deployment("spring.data.redis.timeout=10s").connectTimeout()).isEqualTo(Duration.ofSeconds(1));
    }

    /** As Testcontainers and Docker Compose tell where the server is. */
    @Test
    void aServiceConnectionCounts() {
        Applications.runner()
                .withPropertyValues("lockstep.enabled=false", "spring.data.redis.host=10.0.0.1")
                .withBean(DataRedisConnectionDetails.class, Container::new)
                .run(application -> {
                    Deployment found = FactoryDeployment.of(
                            application.getBean(LettuceConnectionFactory.class), properties(Map.of()));
                    assertThat(found.seeds()).containsExactly(new NodeAddress("10.0.0.2", 32768));
                    assertThat(found.password()).isEqualTo("s3cret");
                    assertThat(found.database()).isEqualTo(4);
                });
    }

    private static final class Container implements DataRedisConnectionDetails {

        @Override
        public String getPassword() {
            return "s3cret";
        }

        @Override
        public Standalone getStandalone() {
            return Standalone.of("10.0.0.2", 32768, 4);
        }
    }

    /** So that a release of Spring Boot with others does not pass unnoticed. */
    @Test
    void eachPropertyOfSpringCountsOrIsNamedInTheLog() throws IOException {
        Set<String> all = new TreeSet<>();
        for (URL file : Collections.list(
                getClass().getClassLoader().getResources("META-INF/spring-configuration-metadata.json"))) {
            try (InputStream content = file.openStream()) {
                Matcher name = Pattern.compile(
                                "\"name\": \"spring\\.data\\.redis\\.([a-z.-]+)\",\\s+\"type\": \"(java|.*ClientType)")
                        .matcher(new String(content.readAllBytes(), StandardCharsets.UTF_8));
                while (name.find()) {
                    all.add(name.group(1));
                }
            }
        }
        assertThat(all).contains("host", "lettuce.pool.max-active");
        IgnoredSettings.PROPERTIES_BY_REASON.values().forEach(all::removeAll);
        all.remove("ssl"); // of Spring Boot 2, refused by later ones
        all.removeIf(name -> name.startsWith("listener.")); // for the container of listeners, which stays as it is
        all.remove("masterreplica.nodes"); // counts, but Spring Boot 3.5 lacks it
        all.remove("lettuce.read-from"); // counts, but is new in Spring Boot 3.5
        assertThat(all)
                .containsExactlyInAnyOrder(
                        "lettuce.pool.enabled",
                        "lettuce.pool.max-active",
                        "client-name",
                        "client-type",
                        "cluster.nodes",
                        "connect-timeout",
                        "database",
                        "host",
                        "password",
                        "port",
                        "repositories.enabled",
                        "sentinel.master",
                        "sentinel.nodes",
                        "sentinel.password",
                        "sentinel.username",
                        "ssl.bundle",
                        "ssl.enabled",
                        "timeout",
                        "url",
                        "username");
    }

    /** What Spring Boot's factory becomes. It does not connect before it is used. */
    private static Deployment deployment(String... given) {
        AtomicReference<Deployment> found = new AtomicReference<>();
        Applications.runner()
                .withPropertyValues("lockstep.enabled=false")
                .withPropertyValues(given)
                .run(application -> found.set(FactoryDeployment.of(
                        application.getBean(LettuceConnectionFactory.class), properties(Map.of()))));
        return found.get();
    }

    private static Deployment deployment(RedisConfiguration where) {
        return FactoryDeployment.of(
                new LettuceConnectionFactory(where, LettuceClientConfiguration.defaultConfiguration()),
                properties(Map.of()));
    }
}
