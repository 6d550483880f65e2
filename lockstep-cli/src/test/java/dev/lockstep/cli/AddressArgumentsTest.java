package dev.lockstep.cli;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.cli.shared.CommonOptions;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine;
import picocli.CommandLine.ParseResult;

/** The ways to give a server's address and password. No test connects to a server. */
class AddressArgumentsTest {

    @TempDir
    private Path temp;

    @ParameterizedTest
    @ValueSource(
            strings = {
                "status a:1",
                "status --watch [::1]:1",
                "doctor a:1 shop=b:2 c:3#mymaster blog=d:4#mymaster",
                "switchover a:1",
                "switchover a:1,b:2#mymaster",
                "proxy a:1",
                "sync --from a:1 --to b:2",
                "verify --from a:1 --to b:2",
                "cut-over --to a:1",
                "backup --from a:1 --dir backup",
                "restore backup --to a:1"
            })
    void hostAndPortAreAccepted(String line) {
        assertThat(Main.commandLine().parseArgs(line.split(" ", -1)).hasSubcommand())
                .isTrue();
    }

    @Test
    void hostAndPortAreAcceptedInAFile() throws IOException {
        Path file = Files.writeString(temp.resolve("a.yaml"), "from: a:1\nto: b:2\n");
        ParseResult sync = Main.commandLine()
                .parseArgs("sync", "--config", file.toString())
                .subcommand();
        Object target = sync.matchedOption("--to").getValue();
        assertThat(target).hasToString("redis://b:2");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '"', textBlock = """
            status -h db -p 6380                    | status redis://db:6380
            status --host db --port 6380            | status redis://db:6380
            status -p 6380 -a s3cret -h db          | status redis://db:6380
            status -p 6380                          | status redis://127.0.0.1:6380
            status -p6380 -as3cret                  | status redis://127.0.0.1:6380
            status -h db:6380                       | status redis://db:6380
            status -h ::1                           | status 'redis://[::1]:6379'
            status -a s3cret                        | status redis://127.0.0.1:6379
            status redis://db -a s3cret             | status redis://db
            status -u redis://app:s3@cret@db:1/2    | status redis://app:@db:1/2
            status -u redis://s3cret@db             | status redis://db
            status -u redis://:s3/cret@db           | status URI
            status -u rediss://db?keyPassword=s3cret | status URI
            status -h app:s3cret@db -p s3cret       | status redis://HOST:PORT
            doctor -h db -c --tls --user app        | doctor rediss-cluster://app:@db:6379
            watch -h db -p 26379                    | watch 'redis-sentinel://db:26379#MASTER_NAME'
            sync -h db -p 6380 -n 2                 | sync --from redis://db:6380/2 --to TARGET
            backup --dir backup -h db               | backup --from redis://db:6379 --dir DIR
            -h db -p 6380                           | status redis://db:6380
            -h db doctor                            | doctor redis://db:6379
            """)
    void theOptionsOfRedisCliGetTheCommandToType(String line, String suggestion) {
        Run run = Run.of(line.split(" ", -1));
        assertThat(run.code()).isEqualTo(2);
        assertThat(run.out()).isEmpty();
        assertThat(run.err().lines()).hasSize(3).contains("  lockstep " + suggestion);
        assertThat(run.err()).startsWith("lockstep: ").doesNotContain("cret");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "-h",
                "-h status",
                "status -h",
                "status -h redis://db",
                "status -h --json",
                "sync --help -p 6380",
                "up -h sentinel",
                "help -h status"
            })
    void aRequestForHelpStillGetsHelp(String line) {
        Run run = Run.of(line.split(" ", -1));
        assertThat(run.code()).isZero();
        assertThat(run.out()).startsWith("Usage: ");
    }

    @Test
    void otherMistakesKeepTheirMessage() {
        assertThat(Run.of("proxy", "redis://db", "-p", "6400").err()).contains("Unknown option -p");
        assertThat(Run.of("sync", "--include", "-p").err()).contains("Missing required option");
    }

    private static String warnings(String... args) {
        StringWriter err = new StringWriter();
        CommandLine root = Main.commandLine().setErr(new PrintWriter(err, true));
        CommandLine command = root.parseArgs(args).subcommand().commandSpec().commandLine();
        CommonOptions common =
                (CommonOptions) Objects.requireNonNull(command.getMixins().get("common"));
        common.warnIfPasswordIsVisible(common.output(), "REDISCLI_AUTH");
        return err.toString();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "sync --from redis://:s3cret@a --to redis://app:s3cret@b",
                "sync --from=rediss://s3cret@a --to b:1",
                "watch shop=redis-sentinel://a?sentinelPassword=s3cret#m"
            })
    void aPasswordOnTheCommandLineGetsOneWarning(String line) {
        String warnings = warnings(line.split(" ", -1));
        assertThat(warnings)
                .hasLineCount(1)
                .contains("process list", "REDISCLI_AUTH", "passwordFile", "--config")
                .doesNotContain("s3cret");
    }

    @Test
    void aPasswordFromElsewhereGetsNone() throws IOException {
        Path config = Files.writeString(temp.resolve("a.yaml"), "from: redis://:s3cret@a\nto: b:2\n");
        Path arguments = Files.writeString(temp.resolve("arguments"), "redis://:s3cret@a");
        assertThat(warnings("sync", "--config", config.toString())).isEmpty();
        assertThat(warnings("watch", "@" + arguments)).isEmpty();
        assertThat(warnings("watch", "redis://app:@a", "redis://b:1?passwordFile=file"))
                .isEmpty();
    }
}
