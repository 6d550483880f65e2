package dev.lockstep.bench;

import dev.lockstep.local.LocalServer;
import java.io.IOException;

/** A method of copying all data of one server to an empty server. */
interface CopyMethod {

    String name();

    /** Returns when the target holds all data, and stops whatever the copy started there. */
    Cost copy(LocalServer source, LocalServer target) throws IOException, InterruptedException;

    /**
     * The cost of one copy.
     *
     * @param seconds the duration of the copy
     * @param cpuSeconds the CPU time of the copying process
     * @param peakMegabytes the peak memory of the copying process
     */
    record Cost(double seconds, double cpuSeconds, double peakMegabytes) {}
}
