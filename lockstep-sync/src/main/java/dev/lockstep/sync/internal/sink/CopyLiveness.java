package dev.lockstep.sync.internal.sink;

import dev.lockstep.sync.Member;
import dev.lockstep.sync.internal.key.OwnKeys;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * Records in a target which processes should be copying into it, so that a backup can tell a dead copy from a finished one. The fields
 * are beside the {@link CopyNotes}, which older releases ignore.
 */
public final class CopyLiveness {

    /** The current number of members. It invalidates the fields that another number has left. */
    private static final String MEMBERS = "MEMBERS";

    private static final String RUNNING = "RUNNING:";

    /**
     * A process that has begun to copy, and has neither finished nor cut over.
     *
     * @param hasLease false also for a lease that is running out, which a restarted process takes over without a gap
     */
    public record Writer(OwnKeys own, Member member, boolean hasLease) {}

    private CopyLiveness() {}

    static void markRunning(ServerConnection node, OwnKeys own, Member member)
            throws RetryLaterException, InterruptedException {
        node.ask("HSET", own.checkpoints(0), MEMBERS, Integer.toString(member.count()), RUNNING + member, "1");
    }

    public static void markFinished(ServerConnection node, OwnKeys own, Member member)
            throws RetryLaterException, InterruptedException {
        node.ask("HDEL", own.checkpoints(0), RUNNING + member);
    }

    /**
     * The writers of all copies into a deployment. It uses only HGETALL and PTTL, which the user of a backup has.
     *
     * @param node the owner of slot 0
     */
    public static List<Writer> read(ServerConnection node) throws RetryLaterException, InterruptedException {
        CopyRegister.Listed copies = CopyRegister.Listed.of(node.ask("HGETALL", OwnKeys.UNNAMED.records()), null);
        List<Writer> writers = new ArrayList<>();
        if (copies.hasUnnamed()) {
            writers.addAll(read(node, OwnKeys.UNNAMED));
        }
        for (String name : copies.entries().keySet()) {
            OwnKeys own = new OwnKeys(name);
            if (!node.ask("HGETALL", own.records()).elements().isEmpty()) { // a cut-over removes them first
                writers.addAll(read(node, own));
            }
        }
        return writers;
    }

    private static List<Writer> read(ServerConnection node, OwnKeys own)
            throws RetryLaterException, InterruptedException {
        Map<String, Reply> fields = node.ask("HGETALL", own.checkpoints(0)).fields();
        String members =
                String.valueOf(fields.getOrDefault(MEMBERS, Reply.Nil.NIL).string());
        int count = members.matches("\\d{1,4}") ? Math.min(Member.MOST, Integer.parseInt(members)) : 0;
        List<Writer> writers = new ArrayList<>();
        for (int index = 0; index < count; index++) {
            Member member = new Member(index, count);
            if (fields.containsKey(RUNNING + member)) {
                writers.add(new Writer(
                        own, member, node.ask("PTTL", own.owner(member)).number(0) > LeaseWatch.LEASE_MILLIS / 2));
            }
        }
        return writers;
    }
}
