package dev.lockstep.readthrough.internal.follow.login;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import java.util.Properties;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class FollowerTlsTest {

    @ParameterizedTest
    @CsvSource({
        "sslmode=verify-full, sslmode=verify-ca, verify-full",
        "ssl=true, sslmode=require, verify-full",
        "ssl, sslmode=require, verify-full",
        "sslmode=require, '', require",
        "sslmode=verify-ca, ssl=true&sslfactory=org.postgresql.ssl.NonValidatingFactory, verify-ca",
        "sslmode=verify-full, ssl=true,",
        "sslmode=require, sslmode=verify-ca,",
        "'', sslmode=disable,"
    })
    void aFollowerOfPostgresqlNeedsThePoolsMode(String ofPool, String ofFollower, String missingMode) {
        Throwable refusal = catchThrowable(() ->
                FollowerTls.requireAsStrictAsPool(null, false, login("pool", ofPool), login("direct", ofFollower)));

        if (missingMode == null) {
            assertThat(refusal).isNull();
        } else {
            assertThat(refusal).hasMessageContaining("Add sslmode=" + missingMode + " ");
        }
    }

    private static Login login(String host, String options) {
        return new Login("jdbc:postgresql://" + host + "/shop?" + options, null, null, new Properties());
    }
}
