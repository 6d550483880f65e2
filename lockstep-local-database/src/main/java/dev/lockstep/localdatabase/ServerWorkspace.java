package dev.lockstep.localdatabase;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.lang.ProcessBuilder.Redirect;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The temporary folder, the reserved port and the processes of one test database server. All are cleaned up when this is closed or the JVM
 * dies.
 *
 * <p>A separate reaper shell reads a pipe from the JVM. When the pipe closes, the shell kills every process whose stderr is the log in the
 * folder, and removes the folder. Child processes inherit that stderr, while an unrelated process that only names the folder does not have
 * it.
 */
final class ServerWorkspace implements AutoCloseable {

    /**
     * Reads the folder from stdin, and waits for end-of-file. Then sends signal $1 once, polls with signal 0, and escalates to KILL after
     * 40 rounds. Removes the folder after two consecutive rounds find no process.
     */
    private static final String REAPER_SCRIPT = """
            trap '' INT TERM HUP
            signal=$1
            read -r folder || exit
            while read -r line; do :; done
            missed=0
            rounds=0
            while [ $missed -lt 2 ]; do # a process may have been about to start
              missed=$((missed + 1))
              for process in /proc/[0-9]*; do
                if [ "$process/fd/2" -ef "$folder/log" ]; then
                  kill -s $signal "${process#/proc/}"
                  missed=0
                fi
              done
              rounds=$((rounds + 1))
              if [ $rounds -lt 40 ]; then signal=0; else signal=KILL; fi
              sleep 0.05
            done
            rm -rf -- "$folder"
            """;

    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final int LOG_TAIL_CHARS = 2000;

    private final Path folder;
    private final Process reaper;
    /** Bound but never listening: the server can listen beside it, and no other process gets the port while the server is down. */
    private final Socket portReservation = new Socket();

    /** @param signal ends the processes at once, but lets them release shared memory if they have any */
    ServerWorkspace(String signal) {
        try {
            reaper = new ProcessBuilder("setsid", "sh", "-c", REAPER_SCRIPT, "lockstep-caretaker", signal)
                    .directory(new File("/"))
                    .redirectOutput(Redirect.DISCARD)
                    .redirectError(Redirect.DISCARD)
                    .start();
            folder = Files.createTempDirectory("lockstep-database-").toAbsolutePath();
            OutputStream pipe = reaper.getOutputStream();
            pipe.write((folder + "\n").getBytes(UTF_8));
            pipe.flush();
            portReservation.bind(loopback(0));
            portReservation.setReuseAddress(true);
        } catch (IOException e) {
            throw new UncheckedIOException(
                    "Cannot set up a local database. It requires Linux, a writable temporary directory and a free port",
                    e);
        }
    }

    @SuppressWarnings("AddressSelection") // the servers listen on this address alone
    static InetSocketAddress loopback(int port) {
        return new InetSocketAddress("127.0.0.1", port);
    }

    int port() {
        return portReservation.getLocalPort();
    }

    Path file(String name) {
        return folder.resolve(name);
    }

    Path write(String name, String text) {
        try {
            return Files.writeString(file(name), text);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Starts a process in its own session, so that Ctrl-C reaches only the JVM. */
    Process start(List<String> command) {
        ProcessBuilder builder = new ProcessBuilder("setsid");
        builder.command().addAll(command);
        try {
            return builder.directory(folder.toFile())
                    .redirectErrorStream(true)
                    .redirectOutput(Redirect.appendTo(file("log").toFile()))
                    .start();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    void run(List<String> command) {
        run(command, InputStream.nullInputStream());
    }

    void run(List<String> command, InputStream input) {
        Process process = start(command);
        try (OutputStream pipe = process.getOutputStream()) {
            input.transferTo(pipe);
        } catch (IOException e) {
            throw failure("Cannot write to the standard input of " + describe(command), e);
        }
        await(describe(command) + " to exit", () -> !process.isAlive());
        if (process.exitValue() != 0) {
            throw failure(describe(command) + " exited with code " + process.exitValue(), null);
        }
    }

    void terminate(Process server, String signal) {
        if (server.isAlive()) {
            run(List.of("sh", "-c", "kill -s " + signal + " " + server.pid()));
            await("the server to exit", () -> !server.isAlive());
        }
    }

    /** Starts a server, and returns when it answers at this address. */
    Process startServer(List<String> command, String url) {
        Process server = start(command);
        await("a response from " + url, () -> {
            if (!server.isAlive()) {
                throw failure(describe(command) + " exited with code " + server.exitValue() + " during startup", null);
            }
            return !Sql.rows(url, "select 1").isEmpty();
        });
        return server;
    }

    /** What a caller waits for; an SQLException means "not yet". */
    interface Condition {
        boolean holds() throws SQLException;
    }

    void await(String description, Condition condition) {
        long startNanos = System.nanoTime();
        SQLException lastFailure = null;
        while (System.nanoTime() - startNanos < TIMEOUT.toNanos()) {
            try {
                Thread.sleep(20);
                if (condition.holds()) {
                    return;
                }
            } catch (SQLException e) {
                lastFailure = e;
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new IllegalStateException("Interrupted while waiting for " + description, e);
            }
        }
        throw failure("Timed out after " + TIMEOUT.toSeconds() + " s waiting for " + description, lastFailure);
    }

    private static String describe(List<String> command) {
        return "'" + String.join(" ", command) + "'";
    }

    IllegalStateException failure(String description, @Nullable Exception cause) {
        String log;
        try {
            log = new String(Files.readAllBytes(file("log")), UTF_8);
        } catch (IOException e) {
            log = e.toString();
        }
        return new IllegalStateException(
                description + ". Last lines of the server log:\n"
                        + log.substring(Math.max(0, log.length() - LOG_TAIL_CHARS)),
                cause);
    }

    @Override
    public void close() {
        try (portReservation) {
            reaper.getOutputStream().close();
            reaper.waitFor(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt(); // the shell finishes without us
        }
    }
}
