package dev.lockstep.local;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** A JVM that finds folders mounted noexec; only where the system lets us mount any, in a namespace of that JVM's own. */
@Tag("long")
@EnabledOnOs(value = OS.LINUX, disabledReason = "Requires Linux: mount namespaces")
class NoexecTest {
    private static final String FAKE = "#!/bin/sh\necho 'Redis server v=9.9.9 sha=00000000:0'\n";
    private static final int CANNOT_MOUNT = 77;

    @TempDir
    Path dir;

    /** Says which server it would run, or why none. */
    public static final class Finder {
        private Finder() {}

        public static void main(String[] args) throws IOException {
            try {
                System.out.println(ServerBinary.find(args.length == 0 ? null : program(Path.of(args[0])))
                        .path());
            } catch (LocalRedisException e) {
                System.out.println(e.getMessage());
            }
        }
    }

    private static Path program(Path file) throws IOException {
        Files.writeString(file, FAKE);
        return Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rwxr-xr-x"));
    }

    private String find(List<String> noexec, String... args) throws Exception {
        for (String name : List.of("cache", "tmp", "path")) {
            Files.createDirectories(dir.resolve(name));
        }
        StringBuilder script = new StringBuilder();
        noexec.forEach(
                name -> script.append("mount -t tmpfs -o noexec none " + name + " || exit " + CANNOT_MOUNT + "\n"));
        List<String> command = new ArrayList<>(List.of("unshare", "-rm", "sh", "-c", script + "exec \"$@\"", "sh"));
        command.addAll(List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-Djava.io.tmpdir=" + dir.resolve("tmp"),
                "-cp",
                System.getProperty("java.class.path"),
                Finder.class.getName()));
        command.addAll(List.of(args));
        ProcessBuilder builder = new ProcessBuilder(command).directory(dir.toFile());
        Map<String, String> environment = builder.environment();
        environment.put("XDG_CACHE_HOME", dir.resolve("cache").toString());
        environment.merge("PATH", dir.resolve("path").toString(), (path, first) -> first + ":" + path);
        Process jvm;
        try {
            jvm = builder.redirectError(dir.resolve("stderr").toFile()).start();
        } catch (IOException e) {
            assumeTrue(false, "There is no unshare: " + e.getMessage());
            throw e;
        }
        String said = new String(jvm.getInputStream().readAllBytes(), StandardCharsets.UTF_8).strip();
        int code = jvm.waitFor();
        String error = Files.readString(dir.resolve("stderr"));
        assumeTrue(code != CANNOT_MOUNT && !error.startsWith("unshare:"), error);
        assertThat(code).as(error).isZero();
        return said;
    }

    @Test
    void theServerThatComesAlongIsRunFromTheNextFolder() throws Exception {
        program(Files.createDirectories(dir.resolve("path")).resolve("redis-server"));
        assertThat(find(List.of("cache"))).startsWith(dir.resolve("tmp").toString());
    }

    @Test
    void whereItMayBeRunFromNoneAnInstalledOneIsRun() throws Exception {
        Path installed = program(Files.createDirectories(dir.resolve("path")).resolve("valkey-server"));
        assertThat(find(List.of("cache", "tmp"))).isEqualTo(installed.toString());
    }

    @Test
    void aGivenFileThatMayNotBeRunFromThereIsNotSaidToLackItsMode() throws Exception {
        assertThat(find(List.of("tmp"), dir.resolve("tmp/redis-server").toString()))
                .contains("noexec", "Copy the binary")
                .doesNotContain("chmod");
    }
}
