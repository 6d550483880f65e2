package dev.lockstep.local;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.lang.ProcessBuilder.Redirect;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * One server process from its start to its exit.
 *
 * <p>It starts as a shell that waits for a line on stdin before it execs the server. The JVM sends that line once the process ID is
 * registered with the reaper, which kills all servers when the JVM dies. If the JVM dies earlier, the shell reads end-of-file and exits.
 * The shell also sets the umask, because redis-server rewrites its configuration file, passwords included, with mode 0644.
 */
final class ServerProcess {
    private static final String LAUNCHER_SCRIPT = "umask 077; read -r word || exit 1; exec \"$@\"";
    private static final Duration SIGNAL_TIMEOUT = Duration.ofSeconds(5);

    private final Process process;
    private final ProcessReaper reaper;

    private ServerProcess(Process process, ProcessReaper reaper) {
        this.process = process;
        this.reaper = reaper;
    }

    static ServerProcess start(ProcessReaper reaper, List<String> commandLine, Path folder, Path log) {
        try {
            ServerProcess started = start(
                    reaper,
                    launcher(LAUNCHER_SCRIPT + " </dev/null", commandLine)
                            .directory(folder.toFile())
                            .redirectErrorStream(true)
                            .redirectOutput(Redirect.appendTo(log.toFile())));
            started.input().close();
            return started;
        } catch (IOException e) {
            throw new LocalRedisException("Cannot start " + commandLine.getFirst() + " in " + folder, e);
        }
    }

    /** Starts a program that keeps its pipes to this JVM, and shares its stderr. */
    static ServerProcess withPipes(ProcessReaper reaper, List<String> program) {
        try {
            return start(reaper, launcher(LAUNCHER_SCRIPT, program).redirectError(Redirect.INHERIT));
        } catch (IOException e) {
            throw new LocalRedisException("Cannot start " + program.getFirst(), e);
        }
    }

    private static ProcessBuilder launcher(String script, List<String> program) {
        List<String> command = new ArrayList<>(ProcessReaper.newSessionPrefix());
        command.addAll(List.of("sh", "-c", script, "lockstep-server"));
        command.addAll(program);
        return new ProcessBuilder(command);
    }

    private static ServerProcess start(ProcessReaper reaper, ProcessBuilder launcher) throws IOException {
        Process process = launcher.start();
        try {
            reaper.register(process.pid());
        } catch (LocalRedisException e) {
            process.destroyForcibly();
            throw e;
        }
        process.getOutputStream().write("start\n".getBytes(UTF_8));
        process.getOutputStream().flush();
        return new ServerProcess(process, reaper);
    }

    long pid() {
        return process.pid();
    }

    OutputStream input() {
        return process.getOutputStream();
    }

    InputStream output() {
        return process.getInputStream();
    }

    boolean isAlive() {
        return process.isAlive();
    }

    int exitCode() {
        return process.exitValue();
    }

    CompletableFuture<Process> onExit() {
        return process.onExit();
    }

    /** SIGKILL; returns when the process is dead. */
    void kill() {
        process.destroyForcibly();
        try {
            if (!process.waitFor(SIGNAL_TIMEOUT.toSeconds(), TimeUnit.SECONDS)) {
                throw new LocalRedisException(
                        "Process " + pid() + " is still running " + Deadline.format(SIGNAL_TIMEOUT) + " after SIGKILL");
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new LocalRedisException("Interrupted while waiting for process " + pid() + " to exit", e);
        }
        reaper.unregister(pid());
    }

    /** SIGSTOP; returns when the process has stopped. */
    void pause() {
        signal("STOP");
        Path stat = Path.of("/proc", Long.toString(pid()), "stat");
        if (Files.exists(stat) && !Deadline.after(SIGNAL_TIMEOUT).await(() -> isStopped(stat))) {
            throw new LocalRedisException("Process " + pid() + " did not stop on SIGSTOP");
        }
    }

    /** SIGCONT. */
    void resume() {
        signal("CONT");
    }

    private static boolean isStopped(Path stat) {
        try {
            String line = Files.readString(stat);
            // The process state: stopped, zombie or dead.
            return "TZX".indexOf(line.charAt(line.lastIndexOf(')') + 2)) >= 0;
        } catch (IOException _) {
            return true; // it ended
        }
    }

    private void signal(String name) {
        try {
            int code = new ProcessBuilder("sh", "-c", "kill -" + name + " " + pid())
                    .redirectErrorStream(true)
                    .redirectOutput(Redirect.DISCARD)
                    .start()
                    .waitFor();
            if (code != 0) {
                throw new LocalRedisException(
                        "Cannot send SIG" + name + ": process " + pid() + " is not running. Restart it first");
            }
        } catch (IOException e) {
            throw new LocalRedisException("Cannot send SIG" + name + " to process " + pid(), e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new LocalRedisException("Interrupted while sending SIG" + name + " to process " + pid(), e);
        }
    }
}
