package dev.lockstep.local;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.OutputStream;
import java.lang.ProcessBuilder.Redirect;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Kills the server processes of a local test deployment and removes its temporary folder, even if this JVM gets SIGKILL.
 *
 * <p>A killed JVM runs no shutdown hooks, so a watchdog shell (the "cleanup process" in messages) does the cleanup:
 *
 * <ol>
 *   <li>Whenever the set of servers changes, the JVM writes the full list to the shell's stdin, as one line of {@code pid:start} pairs.
 *   <li>The shell reads until end-of-file, which means that the JVM has died or called {@code close}.
 *   <li>It sends SIGKILL, which also ends a frozen process, to each process in the last line. It checks the start time first, because
 *       process IDs are reused.
 *   <li>It waits until they are dead, and removes the folder if that is temporary.
 * </ol>
 *
 * <p>The shell has its own session and ignores INT, TERM and HUP, so signals to the JVM's process group do not end it. Two shells run, in
 * case one is killed together with the JVM, and the JVM replaces a shell that dies. The folder is created only after the shells run, and a
 * server starts only after its process ID is registered, so neither can leak.
 */
final class ProcessReaper implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ProcessReaper.class);
    private static final int SHELL_COUNT = 2;
    private static final long CLOSE_TIMEOUT_SECONDS = 10;

    /**
     * $1 is the folder to remove, or empty. {@code start_of} reads a process's start time, and {@code is_ours} compares it with a
     * {@code pid:start} entry.
     */
    private static final String SCRIPT = """
            trap '' INT TERM HUP
            folder=$1
            list=
            while read -r line; do list=$line; done

            start_of() {
              if [ -r /proc/self/stat ]; then
                { read -r stat < "/proc/$1/stat"; } 2>/dev/null || return 0
                set -- ${stat##*) }
                [ "$1" = Z ] || start=${20}
              else
                start=$(ps -o lstart= -p "$1" | tr -s ' ' '_')
              fi
            }
            is_ours() {
              start=
              start_of "${1%%:*}"
              [ "$start" = "${1#*:}" ]
            }
            for entry in $list; do
              if is_ours "$entry"; then
                kill -s KILL -- "-${entry%%:*}" 2>/dev/null
                kill -s KILL "${entry%%:*}" 2>/dev/null
              fi
            done
            for entry in $list; do
              tries=0
              while is_ours "$entry" && [ $tries -lt 100 ]; do tries=$((tries + 1)); sleep 0.02; done
            done
            cd /
            tries=0
            while [ -n "$folder" ] && [ -e "$folder" ] && [ $tries -lt 20 ]; do
              rm -rf -- "$folder" 2>/dev/null || sleep 0.1
              tries=$((tries + 1))
            done
            """;

    private final Path folder;
    private final boolean temporary;
    private final Map<Long, String> startTimesByPid = new LinkedHashMap<>();
    private final List<Process> shells = new ArrayList<>();
    private boolean closing;

    /** Starts the shells. A temporary folder must not exist yet. */
    ProcessReaper(Path folder, boolean temporary) {
        this.folder = folder;
        this.temporary = temporary;
        for (int i = 0; i < SHELL_COUNT; i++) {
            addShell();
        }
    }

    /** The command prefix that gives a process its own session, if the system has {@code setsid}. */
    static List<String> newSessionPrefix() {
        for (String dir : System.getenv().getOrDefault("PATH", "/usr/bin:/bin").split(":", -1)) {
            if (Files.isExecutable(Path.of(dir, "setsid"))) {
                return List.of("setsid");
            }
        }
        return List.of();
    }

    private synchronized void addShell() {
        if (closing) {
            return;
        }
        List<String> command = new ArrayList<>(newSessionPrefix());
        command.addAll(List.of("sh", "-c", SCRIPT, "lockstep-guardian", temporary ? folder.toString() : ""));
        try {
            Process shell = new ProcessBuilder(command)
                    .directory(Path.of("/").toFile())
                    .redirectOutput(Redirect.DISCARD)
                    .redirectError(Redirect.DISCARD)
                    .start();
            shells.add(shell);
            sendProcessList(shell);
            var _ = shell.onExit().thenAccept(this::replaceShell);
        } catch (IOException e) {
            throw new LocalRedisException(
                    "Cannot start the cleanup process: local servers require a POSIX shell (sh)", e);
        }
    }

    private synchronized void replaceShell(Process dead) {
        shells.remove(dead);
        if (!closing) {
            LOG.info("The cleanup process for {} exited with code {}; restarting it", folder, dead.exitValue());
            addShell();
        }
    }

    /** Creates the folder, unless closing has begun, because no shell would remove it then. */
    synchronized void makeFolder() throws IOException {
        requireOpen();
        var ownerOnly = PosixFilePermissions.fromString("rwx------");
        Files.createDirectories(folder, PosixFilePermissions.asFileAttribute(ownerOnly));
        Files.setPosixFilePermissions(folder, ownerOnly);
    }

    private void requireOpen() {
        if (closing) {
            throw new LocalRedisException("The deployment in " + folder + " is already closed");
        }
    }

    synchronized void register(long pid) {
        requireOpen();
        startTimesByPid.put(pid, startTime(pid));
        shells.forEach(this::sendProcessList);
    }

    synchronized void unregister(long pid) {
        startTimesByPid.remove(pid);
        shells.forEach(this::sendProcessList);
    }

    private void sendProcessList(Process shell) {
        StringBuilder line = new StringBuilder();
        startTimesByPid.forEach((pid, startTime) ->
                line.append(pid).append(':').append(startTime).append(' '));
        line.append('\n');
        try {
            OutputStream pipe = shell.getOutputStream();
            pipe.write(line.toString().getBytes(UTF_8));
            pipe.flush();
        } catch (IOException e) {
            LOG.debug("The cleanup process for {} has exited; resending the server PIDs after it restarts", folder, e);
        }
    }

    /** The start time of the process, in the format that the script reads. */
    private static String startTime(long pid) {
        Path stat = Path.of("/proc", Long.toString(pid), "stat");
        try {
            if (Files.isReadable(Path.of("/proc/self/stat"))) {
                String line = Files.readString(stat);
                // starttime is field 22, the 20th after the parenthesized command name.
                return line.substring(line.lastIndexOf(')') + 2).split(" ", -1)[19];
            }
            Process ps = new ProcessBuilder("ps", "-o", "lstart=", "-p", Long.toString(pid)).start();
            String text = new String(ps.getInputStream().readAllBytes(), UTF_8);
            return text.replaceAll("\\n+$", "").replaceAll(" +", "_");
        } catch (IOException e) {
            throw new LocalRedisException("Process " + pid + " exited during startup", e);
        }
    }

    synchronized List<Long> pids() {
        return shells.stream().map(Process::pid).toList();
    }

    /** Ends every server and removes a temporary folder. */
    @Override
    public void close() {
        List<Process> remainingShells;
        synchronized (this) {
            closing = true;
            remainingShells = List.copyOf(shells);
        }
        for (Process shell : remainingShells) {
            try {
                shell.getOutputStream().close();
            } catch (IOException e) {
                LOG.debug("The cleanup process for {} has already exited", folder, e);
            }
        }
        try {
            for (Process shell : remainingShells) {
                if (!shell.waitFor(CLOSE_TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
                    shell.destroyForcibly();
                }
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt(); // the shells finish without us
            return;
        }
        if (temporary && Files.exists(folder)) {
            deleteFolder();
        }
    }

    private void deleteFolder() {
        try (Stream<Path> paths = Files.walk(folder)) {
            for (Path path : paths.sorted(Comparator.reverseOrder()).toList()) {
                Files.deleteIfExists(path);
            }
        } catch (IOException e) {
            LOG.warn("Cannot remove {}", folder, e);
        }
    }
}
