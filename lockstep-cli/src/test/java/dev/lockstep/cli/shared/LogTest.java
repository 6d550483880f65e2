package dev.lockstep.cli.shared;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.LoggerContext;
import java.util.logging.Level;
import java.util.logging.Logger;
import org.junit.jupiter.api.Test;

class LogTest {

    @Test
    void aLibraryThatUsesTheLogOfTheJdkPrintsOnlyErrors() {
        Log.start(new LoggerContext());

        Logger library = Logger.getLogger("com.github.shyiko.mysql.binlog.BinaryLogClient");
        assertThat(library.isLoggable(Level.INFO)).isFalse();
        assertThat(library.isLoggable(Level.SEVERE)).isTrue();
    }
}
