package dev.lockstep.client;

import dev.lockstep.topology.NodeAddress;
import io.lettuce.core.RedisException;
import java.util.List;

/**
 * The primary has executed a write, but fewer replicas hold it than the view's {@link Durability} requires. They may still receive it,
 * unless a failover has lost it: see {@link #isLost()}.
 */
public final class NotDurableException extends RedisException {

    private static final long serialVersionUID = 1L;

    /**
     * A replica that is not known to hold the write.
     *
     * @param bytes how many bytes of the replication stream the replica lacks at most; -1 if that is unknown
     * @param problem a readable description of the replica's problem; empty if none is known
     */
    public record Lacking(NodeAddress replica, long bytes, String problem) {

        @Override
        public String toString() {
            String lag = bytes < 0 ? "has not confirmed the write" : "lags by up to " + bytes + " bytes";
            return replica + " " + lag + (problem.isEmpty() ? "" : " (" + problem + ")");
        }
    }

    private final transient List<NodeAddress> holders;
    private final transient List<Lacking> lacking;
    private final boolean lost;

    public NotDurableException(String message, List<NodeAddress> holders, List<Lacking> lacking, boolean lost) {
        super(message);
        this.holders = List.copyOf(holders);
        this.lacking = List.copyOf(lacking);
        this.lost = lost;
    }

    /** The replicas that are known to hold the write. */
    public List<NodeAddress> holders() {
        return holders;
    }

    /** The promotable replicas that are not known to hold the write. */
    public List<Lacking> lacking() {
        return lacking;
    }

    /** Whether a failover lost the write: the current primary lacks it, or Lockstep cannot prove that it has it. */
    public boolean isLost() {
        return lost;
    }
}
