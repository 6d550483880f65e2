package dev.lockstep.local;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.function.Function;

/**
 * A child process, such as an application under test, that can be frozen like a local server. Whatever ends this JVM also ends the process,
 * even while it is frozen. It writes to this JVM's stderr. Thread-safe.
 */
public final class LocalProcess implements AutoCloseable {
    private final ProcessReaper reaper;
    private final ServerProcess process;

    private LocalProcess(ProcessReaper reaper, ServerProcess process) {
        this.reaper = reaper;
        this.process = process;
    }

    /**
     * Starts a program in this JVM's working folder. If there is no such program, {@link #output} ends at once.
     *
     * @param command gives the command line. It gets an empty folder, which is removed when the program is
     */
    public static LocalProcess start(Function<Path, List<String>> command) {
        Path folder = LocalDeployment.temporaryFolder();
        ProcessReaper reaper = new ProcessReaper(folder, true);
        try {
            Files.createDirectory(
                    folder, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
            return new LocalProcess(reaper, ServerProcess.withPipes(reaper, command.apply(folder)));
        } catch (IOException e) {
            reaper.close();
            throw new LocalRedisException("Cannot create directory " + folder, e);
        } catch (RuntimeException e) {
            reaper.close();
            throw e;
        }
    }

    /** Its process id. */
    public long pid() {
        return process.pid();
    }

    /** The process's stdin. A write blocks if the process is frozen and the pipe is full. */
    public OutputStream input() {
        return process.input();
    }

    /** The process's stdout. */
    public InputStream output() {
        return process.output();
    }

    /** Freezes all its threads with SIGSTOP, and returns when it has stopped. */
    public void pause() {
        process.pause();
    }

    /** Lets it go on with SIGCONT. Does nothing to a program that runs. */
    public void resume() {
        process.resume();
    }

    /** Kills it with SIGKILL. */
    @Override
    public void close() {
        reaper.close();
    }
}
