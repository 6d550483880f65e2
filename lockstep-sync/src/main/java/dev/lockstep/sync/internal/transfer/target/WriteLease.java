package dev.lockstep.sync.internal.transfer.target;

import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.Member;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import java.util.List;

/** The right to write to a target, as far as connections and their {@link Fence} depend on it. Thread-safe. */
public interface WriteLease {

    /** Which of the processes of a copy holds it. */
    Member member();

    /** Extends the lease, and so confirms that this process still holds it. */
    void renew(ServerConnection node) throws RetryLaterException, InterruptedException;

    /** Checks that these primaries belong to the deployment in which the lease was acquired. */
    void requireSameTarget(List<ServerConnection> primaries) throws RetryLaterException, InterruptedException;

    /** The prefix of the client names of the connections that write. */
    String connectionNamePrefix();

    /** Whether a client name belongs to any process of this copy, in this run or an earlier one. */
    boolean isOfThisCopy(String connectionName);

    /** Whether a client name belongs to another member, which may write at the same time. */
    boolean isOfOtherMember(String connectionName);
}
