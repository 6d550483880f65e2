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
 * A program beside the servers, such as an application, that can be frozen as they can. Whatever ends this JVM also ends the program,
 * even while it is frozen. It writes to this JVM's stderr. Thread-safe.
 */
public final class LocalProcess implements AutoCloseable {
    private final Guardian guardian;
    private final ServerProcess process;

    private LocalProcess(Guardian guardian, ServerProcess process) {
        this.guardian = guardian;
        this.process = process;
    }

    /**
     * Starts a program in this JVM's working folder. If there is no such program, {@link #output} ends at once.
     *
     * @param command gives the command line. It gets an empty folder, which is removed when the program is
     */
    public static LocalProcess start(Function<Path, List<String>> command) {
        Path folder = LocalDeployment.temporaryFolder();
        Guardian guardian = new Guardian(folder, true);
        try {
            Files.createDirectory(
                    folder, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
            return new LocalProcess(guardian, ServerProcess.withPipes(guardian, command.apply(folder)));
        } catch (IOException e) {
            guardian.close();
            throw new LocalRedisException("Cannot make the folder " + folder, e);
        } catch (RuntimeException e) {
            guardian.close();
            throw e;
        }
    }

    /** Its process id. */
    public long pid() {
        return process.pid();
    }

    /** Leads to its stdin. A write blocks if the program is frozen and the pipe is full. */
    public OutputStream input() {
        return process.input();
    }

    /** Comes from its stdout. */
    public InputStream output() {
        return process.output();
    }

    /** Freezes all its threads with SIGSTOP, and returns when it has stopped. */
    public void pause() {
        process.stop();
    }

    /** Lets it go on with SIGCONT. Does nothing to a program that runs. */
    public void resume() {
        process.resume();
    }

    /** Kills it with SIGKILL. */
    @Override
    public void close() {
        guardian.close();
    }
}
