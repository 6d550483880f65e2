package dev.lockstep.cli.shared;

import static java.lang.foreign.ValueLayout.JAVA_INT;

import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** Asks the C library whether a file descriptor is a terminal. {@code System.console()} cannot tell stdout and stderr apart. */
final class Isatty {

    private static final Map<Integer, Boolean> RESULTS = new ConcurrentHashMap<>();

    private Isatty() {}

    /** False on a platform without {@code isatty}, such as Windows. */
    static boolean test(int descriptor) {
        return RESULTS.computeIfAbsent(descriptor, Isatty::call);
    }

    @SuppressWarnings("restricted") // the jar's manifest allows native access
    private static boolean call(int descriptor) {
        try {
            Linker linker = Linker.nativeLinker();
            MemorySegment isatty = linker.defaultLookup().findOrThrow("isatty");
            return (int) linker.downcallHandle(isatty, FunctionDescriptor.of(JAVA_INT, JAVA_INT))
                            .invokeExact(descriptor)
                    == 1;
        } catch (Throwable _) {
            return false; // plain output works everywhere
        }
    }
}
