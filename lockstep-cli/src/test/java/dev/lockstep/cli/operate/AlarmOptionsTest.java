package dev.lockstep.cli.operate;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.cli.Run;
import dev.lockstep.cli.shared.ExitCode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class AlarmOptionsTest {

    @Test
    void aTestAlarmTriesEachReceiverOfAFileAndUsesNothingElseOfIt(@TempDir Path folder) throws IOException {
        Path config = Files.writeString(folder.resolve("watch.yaml"), """
                deployments: [redis://127.0.0.1:1]
                history: %1$s/history
                token-file: %1$s/missing
                alarm-command: cat > '%1$s/got'
                """.formatted(folder));
        Run good = Run.of("watch", "--config", config.toString(), "--test-alarm");
        assertThat(good.code()).as(good.err()).isZero();
        assertThat(folder.resolve("got")).content().contains("\"code\":\"test\"");
        assertThat(folder.resolve("history")).doesNotExist();

        Run bad = Run.of(
                "watch", "--config", config.toString(), "--test-alarm", "--alarm-url", "http://127.0.0.1:1/t0ps3cret");
        assertThat(bad.code()).isEqualTo(ExitCode.FAILURE.code());
        assertThat(bad.out())
                .contains("command: test alarm delivered", "json 127.0.0.1:1: test alarm failed: cannot connect")
                .doesNotContain("t0ps3cret");
    }

    @Test
    void aTestAlarmNeedsAReceiverWithAForm() {
        assertThat(Run.of("watch", "--test-alarm").err()).contains("requires a receiver");
        Run run = Run.of("watch", "--test-alarm", "--alarm", "http://127.0.0.1:1/t0ps3cret");
        assertThat(run.code()).isEqualTo(ExitCode.USAGE.code());
        assertThat(run.err()).contains("expected FORM=URL").doesNotContain("t0ps3cret");
    }
}
