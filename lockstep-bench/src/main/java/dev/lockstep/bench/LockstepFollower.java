package dev.lockstep.bench;

import java.io.IOException;
import java.time.Duration;

/**
 * A process that keeps one server equal to another with Lockstep. It prints LIVE when they are first in sync, and ends when its input
 * does. Arguments: the two ports.
 */
final class LockstepFollower {

    static final String LIVE = "LIVE";
    private static final Duration BOUND = Duration.ofMinutes(2);

    private LockstepFollower() {}

    public static void main(String... ports) throws IOException, InterruptedException {
        LockstepCopier.run(
                BOUND,
                () -> {
                    System.out.println(LIVE);
                    while (System.in.read() >= 0) {
                        // wait for the end of the input
                    }
                },
                ports);
    }
}
