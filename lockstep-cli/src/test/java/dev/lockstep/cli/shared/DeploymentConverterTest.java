package dev.lockstep.cli.shared;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.topology.Deployment;
import java.util.Map;
import org.junit.jupiter.api.Test;

class DeploymentConverterTest {

    @Test
    void eachSideHasAPasswordOfItsOwn() {
        Map<String, String> environment = Map.of(
                "LOCKSTEP_SOURCE_AUTH", "one",
                "LOCKSTEP_SOURCE_SENTINEL_AUTH", "two",
                "LOCKSTEP_TARGET_AUTH", "",
                "REDISCLI_AUTH", "usual",
                "REDIS_SENTINEL_PASSWORD", "usual of sentinels");
        Deployment source = DeploymentConverter.parse("redis-sentinel://h#m", "LOCKSTEP_SOURCE", environment);
        assertThat(source.password()).isEqualTo("one");
        assertThat(source.sentinelPassword()).isEqualTo("two");
        Deployment target = DeploymentConverter.parse("redis-sentinel://h#m", "LOCKSTEP_TARGET", environment);
        assertThat(target.password()).isEqualTo("usual");
        assertThat(target.sentinelPassword()).isEqualTo("usual of sentinels");
        assertThat(DeploymentConverter.parse("redis://:own@h", "LOCKSTEP_SOURCE", environment)
                        .password())
                .isEqualTo("own");
    }
}
