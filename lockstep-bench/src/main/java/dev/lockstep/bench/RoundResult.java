package dev.lockstep.bench;

/**
 * What one contender did in one round.
 *
 * @param operations the calls that got the right reply
 * @param elapsedNanos from the start of the first thread to the end of the last
 * @param clientCpuNanos the CPU time of this whole process during the round
 * @param serverCpuNanos the CPU time of all servers together
 */
record RoundResult(long operations, long elapsedNanos, long clientCpuNanos, long serverCpuNanos) {

    double perSecond() {
        return operations * 1e9 / elapsedNanos;
    }

    /** Calls per second, and microseconds of CPU time per call of this process and of the servers. */
    double[] figures() {
        return new double[] {perSecond(), clientCpuNanos / 1e3 / operations, serverCpuNanos / 1e3 / operations};
    }
}
