package dev.lockstep.readthrough.internal.follow.login;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.zaxxer.hikari.HikariDataSource;
import java.io.ByteArrayOutputStream;
import java.util.Map;
import java.util.Properties;
import java.util.logging.Logger;
import java.util.logging.SimpleFormatter;
import java.util.logging.StreamHandler;
import javax.sql.DataSource;
import org.junit.jupiter.api.Test;

class LoginTest {

    private static final Login TOLD = new Login("jdbc:postgresql://told/shop", "told", null, new Properties());

    private static HikariDataSource pool() {
        HikariDataSource pool = new HikariDataSource();
        pool.setJdbcUrl("jdbc:postgresql://host/shop?user=app&password=inUrl&ssl=true");
        pool.setUsername("app");
        pool.setPassword("ofPool");
        return pool;
    }

    @Test
    void takesWhatThePoolHasAndShowsNoSecret() {
        Login login = Login.of(pool(), TOLD, null, null, null);
        assertThat(login.password()).isEqualTo("ofPool");
        assertThat(login).hasToString("jdbc:postgresql://host/shop");
    }

    @Test
    void anotherUserNeverGetsThePasswordOfTheApplication() {
        Login login = Login.of(pool(), TOLD, null, "follower", null);
        assertThat(login.url()).isEqualTo("jdbc:postgresql://host/shop?ssl=true");
        assertThat(login.password()).isNull();
    }

    @Test
    void theDriverLogsNoPasswordOfAUrlThatItCannotRead() {
        ByteArrayOutputStream logged = new ByteArrayOutputStream();
        StreamHandler handler = new StreamHandler(logged, new SimpleFormatter());
        Logger driver = Logger.getLogger("org.postgresql");
        driver.addHandler(handler);
        try {
            Login login = new Login("jdbc:postgresql://host/a/b?password=secret", null, null, new Properties());
            assertThatThrownBy(() -> login.connect(Map.of()))
                    .hasMessageContaining("No JDBC driver accepts this URL")
                    .hasMessageNotContaining("secret");
        } finally {
            driver.removeHandler(handler);
            handler.close();
        }
        assertThat(logged.toString(UTF_8)).contains("host/a/b").doesNotContain("secret");
    }

    /** Exposes its pool as the router of dynamic-datasource does. */
    public static final class Router extends HikariDataSource {
        public DataSource determineDataSource() {
            return pool();
        }
    }

    @Test
    void findsThePoolBehindARouter() {
        assertThat(Login.of(new Router(), TOLD, null, null, null).password()).isEqualTo("ofPool");
    }
}
