package dev.lockstep.ops;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.ops.Installation.Kind;
import dev.lockstep.ops.Installation.Result;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.zip.GZIPInputStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** The packages, installed outside the checkout, and used as docs/reference/doctor.md shows. */
@Tag("long")
class PackagesIT {

    private static final Duration BOUND = Duration.ofSeconds(90);

    @TempDir
    Path folder;

    @ParameterizedTest
    @EnumSource(names = {"TAR"})
    void theCommandsWorkOnServersThatThePackageDidNotBring(Kind kind) throws Exception {
        Installation installed = new Installation(kind, folder.resolve("the scripts must quote"));
        try (LocalDeployment group = LocalRedis.sentinel().start();
                LocalDeployment standby = LocalRedis.standalone().start()) {
            LocalServer first = group.primary();
            first.command("SET", "greeting", "hello");
            String uri = " '" + group.uri() + "'";
            String both = " --from" + uri + " --to '" + standby.uri() + "'";

            assertThat(installed.succeeds("lockstep status" + uri)).contains(":" + first.port());
            assertThat(installed.succeeds("lockstep doctor --json" + uri)).contains("\"findings\"");
            installed.succeeds("lockstep switchover" + uri);
            assertThat(group.primary()).isNotEqualTo(first);
            assertThat(installed.run("lockstep verify" + both).exitCode()).isEqualTo(3);
            installed.succeeds("lockstep sync --until-caught-up" + both);
            assertThat(standby.primary().command("GET", "greeting")).isEqualTo("hello");
            installed.succeeds("lockstep verify" + both);
        }
    }

    @Tag("full")
    @ParameterizedTest
    @EnumSource(
            mode = EnumSource.Mode.EXCLUDE,
            names = {"TAR"})
    void commandVariants(Kind kind) throws Exception {
        theCommandsWorkOnServersThatThePackageDidNotBring(kind);
    }

    @ParameterizedTest
    @EnumSource(names = {"DEB"})
    void installingMakesAClassArchiveThatTheCommandUsesAndDoesNotNeed(Kind kind) throws Exception {
        Installation installed = new Installation(kind, folder);
        installed.install(); // as an upgrade does
        String line = "_JAVA_OPTIONS=-Xlog:class+load lockstep --version | grep 'cli.Main \\|^lockstep '";
        assertThat(installed.succeeds(line)).contains("shared objects file (top)");
        // The training run executes no restore, so it must have linked this lambda by name.
        String lambda = "_JAVA_OPTIONS=-Xlog:class+load lockstep restore --list . | grep 'LoadProgress..Lambda'";
        assertThat(installed.succeeds(lambda)).contains("shared objects file (top)");

        Files.delete(installed.prefix().resolve("lib/lockstep/classes.jsa"));
        assertThat(installed.succeeds(line))
                .contains("lockstep " + System.getProperty("lockstep.version"))
                .doesNotContain("shared objects file");
    }

    @Tag("full")
    @ParameterizedTest
    @EnumSource(
            mode = EnumSource.Mode.EXCLUDE,
            names = {"DEB"})
    void classArchiveVariants(Kind kind) throws Exception {
        installingMakesAClassArchiveThatTheCommandUsesAndDoesNotNeed(kind);
    }

    @Test
    void aTruncatedClassArchiveIsNotInstalled() throws Exception {
        Installation installed = new Installation(Kind.TAR, folder);
        Path lib = installed.prefix().resolve("lib/lockstep");
        byte[] archive = Files.readAllBytes(lib.resolve("classes.jsa"));
        Files.write(folder.resolve("half"), Arrays.copyOf(archive, archive.length / 2));
        Path java = Files.createDirectories(folder.resolve("stand-in/bin")).resolve("java");
        Files.writeString(java, """
                #!/bin/sh
                case $1 in
                  -XX:ArchiveClassesAtExit=*) mv half "${1#*=}" ;;
                  *) exec "$REAL_HOME/bin/java" "$@" ;;
                esac
                """);
        Files.setPosixFilePermissions(java, PosixFilePermissions.fromString("rwx------"));

        assertThat(installed.succeeds("REAL_HOME=$JAVA_HOME JAVA_HOME=stand-in root/usr/lib/lockstep/archive-classes"))
                .isEmpty();

        installed.succeeds("lockstep --version");
        assertThat(lib).isDirectoryNotContaining("glob:**/classes.jsa*");
        assertThat(folder).isDirectoryNotContaining("glob:**/{half,hs_err*,core*}");
    }

    @Test
    void theJarUsesColorsOnlyAtATerminal() throws Exception {
        Installation installed = new Installation(Kind.TAR, folder);
        installed.needs("script");
        try (LocalDeployment redis = LocalRedis.standalone().start()) {
            String status = "\"$JAVA_HOME/bin/java\" -jar root/usr/lib/lockstep/lockstep-ops.jar status " + redis.uri();
            String escape = "\033[";

            assertThat(installed.succeeds("script -qec '" + status + "' /dev/null < /dev/null"))
                    .contains(escape)
                    .doesNotContain("WARNING");
            assertThat(installed.succeeds("script -qec '" + status + " | cat' /dev/null < /dev/null"))
                    .contains("primary")
                    .doesNotContain(escape);
        }
    }

    @Test
    void dpkgRemovesAllOfIt() throws Exception {
        Installation installed = new Installation(Kind.DEB, folder);
        installed.purge();
        assertThat(installed.prefix()).doesNotExist();
    }

    @Test
    void upTakesTheServerOfThePathOrSaysWhatToInstall() throws Exception {
        Installation installed = new Installation(Kind.TAR, folder);
        for (String line : List.of("lockstep up standalone", "lockstep drill")) {
            Result without = installed.run(line);
            assertThat(without.exitCode()).isEqualTo(1);
            assertThat(without.output()).contains("Install Redis or Valkey");
        }
        assertThat(installed.run("lockstep drill --workload database").output()).contains("java -jar lockstep.jar");

        try (LocalDeployment any = LocalRedis.standalone().start()) {
            Path program = Path.of("/proc", Long.toString(any.primary().pid()), "exe");
            Files.createSymbolicLink(installed.tools().resolve("valkey-server"), program.toRealPath());
        }
        Path output = folder.resolve("up");
        Process up = installed
                .shell("exec lockstep up sentinel")
                .redirectOutput(output.toFile())
                .start();
        try {
            await().atMost(BOUND)
                    .untilAsserted(() -> assertThat(output).content().contains("redis-sentinel://"));
        } finally {
            up.destroy();
            up.waitFor();
        }
    }

    @Test
    void eachOptionOfTheHelpIsInTheManPageAndIsCompleted() throws Exception {
        Installation installed = new Installation(Kind.TAR, folder);
        String zsh = Files.readString(installed.prefix().resolve("share/zsh/site-functions/_lockstep"));
        for (String command :
                List.of("up", "status", "doctor", "switchover", "sync", "verify", "watch", "proxy", "drill")) {
            List<String> options = Pattern.compile("(?m)(?<=^ {6})--[a-z-]+")
                    .matcher(installed.succeeds("lockstep " + command + " --help"))
                    .results()
                    .map(MatchResult::group)
                    .toList();
            assertThat(options).isNotEmpty();
            assertThat(manPage(installed, command)).contains(options);
            assertThat(zsh).contains(options);
            assertThat(installed.succeeds("source root/usr/share/bash-completion/completions/lockstep;"
                            + " COMP_WORDS=(lockstep " + command + " --) COMP_CWORD=2 COMP_LINE='lockstep " + command
                            + " --'; _complete_lockstep; echo \"${COMPREPLY[@]}\""))
                    .contains(options);
        }
    }

    private static String manPage(Installation installed, String command) throws Exception {
        Path page = installed.prefix().resolve("share/man/man1/lockstep-" + command + ".1.gz");
        try (InputStream in = new GZIPInputStream(Files.newInputStream(page))) {
            return new String(in.readAllBytes(), StandardCharsets.US_ASCII).replace("\\-", "-");
        }
    }
}
