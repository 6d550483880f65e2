package dev.lockstep.bench;

import dev.lockstep.local.LocalRedisException;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.internal.InfoText;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * The full copy that a server makes itself when it becomes a replica.
 *
 * @param disklessLoad the value of {@code repl-diskless-load}
 */
record NativeCopy(String name, String disklessLoad) implements CopyMethod {

    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(5);
    private static final long TIMEOUT_NANOS = TimeUnit.MINUTES.toNanos(5);

    @Override
    public Cost copy(LocalServer source, LocalServer target) {
        target.command("CONFIG", "SET", "repl-diskless-load", disklessLoad);
        long startNanos = System.nanoTime();
        target.command("REPLICAOF", source.host(), Integer.toString(source.port()));
        while (!isInSync(target)) {
            if (System.nanoTime() - startNanos > TIMEOUT_NANOS) {
                throw new IllegalStateException(target + " is not in sync: " + target.logTail(5));
            }
            LockSupport.parkNanos(POLL_NANOS);
        }
        double seconds = (System.nanoTime() - startNanos) / 1e9;
        target.command("REPLICAOF", "NO", "ONE");
        return new Cost(seconds, 0, 0);
    }

    private static boolean isInSync(LocalServer target) {
        try {
            InfoText info = new InfoText(String.valueOf(target.command("INFO", "replication")));
            return "up".equals(info.field("master_link_status"));
        } catch (LocalRedisException busy) {
            return false; // on a busy machine, INFO fails while the server loads the snapshot
        }
    }
}
