package dev.lockstep.proxy;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class RejectionLogTest {
    @Test
    void clientsBeyondAMinutesLinesAreCounted() {
        RejectionLog rejections = new RejectionLog();
        try (Warnings log = new Warnings()) {
            for (int second = 0; second < 60; second++) {
                rejections.add("10.0.0.1:" + second, "a reason", TimeUnit.SECONDS.toNanos(second));
            }
            assertThat(log.lines()).hasSize(RejectionLog.LINES_PER_MINUTE);

            rejections.add("10.0.0.2:1", "a reason", TimeUnit.SECONDS.toNanos(60));

            assertThat(log.lines())
                    .endsWith(
                            "Additional client connections that failed in the last minute (not logged individually): 50",
                            "Connection from client 10.0.0.2:1 failed: a reason");
        }
    }
}
