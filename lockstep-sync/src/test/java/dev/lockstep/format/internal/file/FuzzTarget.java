package dev.lockstep.format.internal.file;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import java.io.IOException;
import java.lang.reflect.Method;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;

/**
 * A reader of files, for Jazzer. {@code .ci/parts/fuzz} finds each method {@code static FuzzTarget NAME()} in the tests of this module.
 *
 * @param seeds sound inputs, from which the fuzzer starts
 * @param reader returns, or refuses with a message that has the path of its folder. All else is a finding
 */
public record FuzzTarget(Callable<List<byte[]>> seeds, Reader reader) {

    @SuppressWarnings("NullAway.Init") // set before the first input
    private static FuzzTarget running;

    @SuppressWarnings("NullAway.Init")
    private static Path folder;

    /** Reads one input. All inputs share the folder. */
    public interface Reader {
        void read(byte[] input, Path folder) throws Exception;
    }

    /** Writes the seeds. The arguments are the class, its method and a folder. */
    public static void main(String[] args) throws Exception {
        fuzzerInitialize(args);
        List<byte[]> seeds = running.seeds.call();
        for (int i = 0; i < seeds.size(); i++) {
            Files.write(folder.resolve("seed-" + i), seeds.get(i));
        }
    }

    /** The arguments are as for {@link #main}. */
    public static void fuzzerInitialize(String[] args) throws ReflectiveOperationException {
        Method method = Class.forName(args[0]).getDeclaredMethod(args[1]);
        method.setAccessible(true);
        running = (FuzzTarget) method.invoke(null);
        folder = Path.of(args[2]);
    }

    public static void fuzzerTestOneInput(byte[] input) throws Exception {
        running.run(input, folder);
    }

    public void run(byte[] input, Path in) throws Exception {
        try {
            reader.read(input, in);
        } catch (OperatorNeededException e) {
            if (e.getCause() instanceof OutOfMemoryError
                    || !String.valueOf(e.getMessage()).contains(in.toString())) {
                throw new AssertionError("A refusal must name the file, and a small input must fit into the heap", e);
            }
        }
    }

    /** Searches a file for damage, as verify and a load do. The caller closes the result. */
    public static VerifiedServerData read(Path file, byte[] bytes) throws IOException, InterruptedException {
        VerifiedServerData data = new VerifiedServerData(ServerFiles.ofFile(Files.write(file, bytes)));
        try {
            data.verify(more -> {});
        } catch (OperatorNeededException e) {
            data.close();
            throw e;
        }
        return data;
    }
}
