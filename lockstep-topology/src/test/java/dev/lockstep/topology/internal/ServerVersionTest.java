package dev.lockstep.topology.internal;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ServerVersionTest {

    @ParameterizedTest
    @CsvSource({
        "redis_version:7.0.15, redis 7.0.15, redis 7.0.15, redis 7.0.15",
        "redis_version:7.2.4 valkey_version:9.0.1, valkey 9.0.1, redis 7.2.4, valkey 9.0.1",
        "kvrocks_version:2.9.0 redis_version:4.0.0, redis 4.0.0, redis 4.0.0, kvrocks 2.9.0",
        "redis_version:7.4.0 dragonfly_version:df-v1.30.0, redis 7.4.0, redis 7.4.0, dragonfly df-v1.30.0",
        "role:master, 'redis ', 'redis ', null",
    })
    void a_server_may_report_two_versions(String fields, String version, String asRedis, String ofAnyProduct) {
        InfoText info = new InfoText(fields.replace(" ", "\r\n"));

        assertThat(ServerVersion.of(info)).hasToString(version).isEqualTo(ServerVersion.parse(version));
        assertThat(ServerVersion.asRedis(info)).hasToString(asRedis);
        assertThat(String.valueOf(ServerVersion.ofAnyProduct(info))).isEqualTo(ofAnyProduct);
    }

    @ParameterizedTest
    @CsvSource({
        "redis 7.0.15, 7, 0, 15",
        "redis 7.4-rc1, 7, 4, 0",
        "redis 255.255.255, 255, 255, 255",
        "dragonfly df-v1.30.0, 0, 0, 0",
        "redis, 0, 0, 0",
        ", 0, 0, 0",
    })
    void reads_up_to_three_numbers(String written, int major, int minor, int patch) {
        assertThat(ServerVersion.parse(written))
                .extracting(ServerVersion::major, ServerVersion::minor, ServerVersion::patch)
                .containsExactly(major, minor, patch);
    }

    @ParameterizedTest
    @CsvSource({
        "redis 6.9.0, false, true, false",
        "redis 7.0.15, false, true, false",
        "redis 7.2.0, true, false, true",
        "redis 7.10.0, true, false, false",
        "redis 8.0.0, true, false, false",
        "valkey 7.2.5, true, false, false",
        "kvrocks 2.9.0, false, false, false",
        "redis unknown, false, false, false",
    })
    void compares_with_redis_7_2(String written, boolean atLeast, boolean redisBefore, boolean sameLine) {
        ServerVersion version = ServerVersion.parse(written);

        assertThat(version.atLeast(7, 2)).isEqualTo(atLeast);
        assertThat(version.isRedisBefore(7, 2)).isEqualTo(redisBefore);
        assertThat(version.isSameMinorRelease(ServerVersion.parse("redis 7.2.4")))
                .isEqualTo(sameLine);
    }
}
