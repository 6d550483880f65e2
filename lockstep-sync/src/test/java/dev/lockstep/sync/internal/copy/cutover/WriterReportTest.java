package dev.lockstep.sync.internal.copy.cutover;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.Test;

class WriterReportTest {

    private static final List<String> CLIENTS = List.of(
            "id=1 addr=10.0.0.1:1 name=shop idle=0 flags=N cmd=set user=web",
            "id=2 addr=10.0.0.2:1 name= idle=0 flags=N cmd=lpop",
            "id=3 addr=10.0.0.3:1 name=waits idle=0 flags=b cmd=brpop user=default",
            "id=4 addr=10.0.0.4:1 name=rests idle=600 flags=N cmd=set user=default",
            "id=5 addr=10.0.0.5:1 name=reads idle=0 flags=N cmd=get user=default",
            "id=6 addr=10.0.0.6:1 name=lockstep-source-reader idle=0 flags=N cmd=exec user=default");

    private static String line(List<String> commands, List<String> clients) {
        return new WriterReport(commands, clients).describe(Duration.ofSeconds(3), List.of("cart:7"));
    }

    @Test
    void consumersAreNamedOnlyIfNothingElseWrites() {
        assertThat(line(List.of("brpop", "lpop", "set"), CLIENTS))
                .isEqualTo(
                        "The source has received writes in the last 3.0 s. Clients: 10.0.0.1:1 (name shop, user web, last command SET)."
                                + " Commands: SET.");
        assertThat(line(List.of("brpop", "lpop"), CLIENTS))
                .endsWith("Clients: 10.0.0.2:1 (last command LPOP). Commands: BRPOP, LPOP.");
    }

    @Test
    void whatTheSourceShowsStandsInForWhatItHides() {
        assertThat(line(List.of("xgroup|create"), List.of()))
                .endsWith(" s. Commands: XGROUP CREATE. Most recently changed or expired keys: cart:7.");
        assertThat(line(List.of(), CLIENTS)).endsWith("last command SET), 10.0.0.2:1 (last command LPOP).");
    }

    @Test
    void aLongListIsCut() {
        assertThat(line(List.of("set"), Collections.nCopies(500, "addr=10.0.0.1:1 cmd=evalsha")))
                .contains("(last command EVALSHA) and 490 more.");
    }

    @Test
    void atTheEndItNamesThoseThatHaveWrittenAndAreStillConnected() {
        List<String> idle =
                List.of("addr=a:1 idle=0 cmd=get", "addr=b:1 idle=0 cmd=lpop", "addr=c:1 name=lockstep-x cmd=exec");
        assertThat(new WriterReport(List.of(), idle).connectedWritersWarning()).isEmpty();
        assertThat(new WriterReport(List.of(), List.of("addr=d:1 idle=3 cmd=set")).connectedWritersWarning())
                .endsWith("still connected: d:1 (last command SET).");
    }
}
