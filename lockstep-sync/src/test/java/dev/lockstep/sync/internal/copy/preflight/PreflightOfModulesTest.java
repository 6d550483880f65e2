package dev.lockstep.sync.internal.copy.preflight;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.sync.Preflight;
import dev.lockstep.sync.internal.transfer.server.Peer;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.server.ServerFacts;
import dev.lockstep.sync.internal.transfer.server.ServerLinkOpener;
import dev.lockstep.sync.internal.transfer.state.CopyOptions;
import dev.lockstep.topology.Deployment;
import io.netty.channel.EventLoopGroup;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** What is said before a copy of modules and their search indexes, by servers that answer as those with modules do. */
class PreflightOfModulesTest {

    private static final String NOT_ALLOWED =
            "-NOPERM User copier has no permissions to run the 'ft._list' command\r\n";

    private final EventLoopGroup loops = ServerLinkOpener.loops("preflight", 1);

    @AfterEach
    void end() {
        loops.shutdownGracefully(0, 2, TimeUnit.SECONDS).syncUninterruptibly();
    }

    private ServerFacts facts(String modules, String indexes) throws Exception {
        String info = "# Modules\r\n" + modules;
        try (Peer peer = new Peer(command -> switch (command) {
                    case "INFO" -> "$" + info.length() + "\r\n" + info + "\r\n";
                    case "FT._LIST" -> indexes;
                    case "PING" -> "+PONG\r\n";
                    default -> "+OK\r\n";
                });
                ServerConnection server = new ServerConnection(
                        new ServerLinkOpener(Deployment.parse("redis://127.0.0.1"))
                                .open(loops, peer.address(), "test", why -> {})
                                .get(),
                        Duration.ofSeconds(30))) {
            return new ServerInspection(server).facts(List.of(), () -> 0);
        }
    }

    private static List<String> warnings(ServerFacts source, ServerFacts target) {
        DeploymentFacts seen =
                new DeploymentFacts(List.of(source), List.of(target), false, DeploymentFacts.StoredCopy.NONE, null, -1);
        return PreflightChecks.all(seen, new CopyOptions(), false).stream()
                .filter(finding -> finding.weight() == Preflight.Weight.WARNING)
                .map(Preflight.Finding::toString)
                .filter(text -> text.contains("search indexes") || text.contains("modules"))
                .toList();
    }

    @Test
    void whatTheTargetLacksIsNamed() throws Exception {
        String modules = "module:name=search,ver=80001,api=1,filters=0,usedby=[],using=[ReJSON],options=[]\r\n"
                + "module:name=ReJSON,ver=80001,api=1,filters=0,usedby=[search],using=[],options=[]\r\n";
        ServerFacts source = facts(modules, "*2\r\n$5\r\nusers\r\n$6\r\norders\r\n");
        ServerFacts plain = facts("", "-ERR unknown command 'FT._LIST', with args beginning with: \r\n");
        assertThat(warnings(source, plain))
                .hasSize(2)
                .anyMatch(text -> text.startsWith("The source has modules that the target lacks: ReJSON, search. "))
                .anyMatch(text -> text.contains("search indexes that the target lacks")
                        && text.contains("orders, users")
                        && text.contains("FT.CREATE"));
        assertThat(warnings(source, facts(modules, "*1\r\n$5\r\nusers\r\n")))
                .singleElement()
                .asString()
                .contains("lacks: orders. ");
        assertThat(warnings(source, source)).isEmpty();
        assertThat(warnings(plain, source)).isEmpty();
    }

    @Test
    void theScriptingEngineOfValkeyIsNotMissed() throws Exception {
        assertThat(warnings(facts("module:name=lua,ver=1\r\n", NOT_ALLOWED), facts("", NOT_ALLOWED)))
                .isEmpty();
    }

    @Test
    void aMissingRightIsNamedWhereThereIsSearch() throws Exception {
        ServerFacts plain = facts("", NOT_ALLOWED);
        assertThat(warnings(plain, plain)).isEmpty();
        assertThat(warnings(
                        facts("module:name=search,ver=80001\r\n", NOT_ALLOWED),
                        facts("module:name=search,ver=1\r\n", NOT_ALLOWED)))
                .singleElement()
                .asString()
                .contains("Cannot determine whether", "Grant +ft._list");
    }
}
