package dev.lockstep.sync.internal.transfer.state;

import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.sync.Member;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * Records in a target which processes should be copying into it, so that a backup of that target can distinguish a crashed copy from a
 * finished one: a process that is marked as running but does not renew its lease has crashed. The marks are fields of the copy's checkpoint
 * hash of slot 0, whose other readers ignore the fields that they do not know.
 */
public final class CopyLiveness {

    /** The current number of members. It invalidates the fields that were written with a different number. */
    private static final String MEMBER_COUNT_FIELD = "MEMBERS";

    private static final String RUNNING_FIELD_PREFIX = "RUNNING:";

    /**
     * A process that has begun to copy, and has neither finished nor cut over (handed the target to the application).
     *
     * @param metadataKeys identifies the copy
     * @param hasLease whether more than half of the lease's time is left. Mere existence would hide a crash, since a restarted process
     *     takes over an expiring lease without a gap
     */
    public record Writer(MetadataKeys metadataKeys, Member member, boolean hasLease) {}

    private CopyLiveness() {}

    static void markRunning(ServerConnection node, MetadataKeys metadataKeys, Member member)
            throws RetryLaterException, InterruptedException {
        String count = Integer.toString(member.count());
        node.call("HSET", metadataKeys.checkpointKey(0), MEMBER_COUNT_FIELD, count, RUNNING_FIELD_PREFIX + member, "1");
    }

    public static void markFinished(ServerConnection node, MetadataKeys metadataKeys, Member member)
            throws RetryLaterException, InterruptedException {
        node.call("HDEL", metadataKeys.checkpointKey(0), RUNNING_FIELD_PREFIX + member);
    }

    /**
     * The writers of all copies into a deployment. It uses only HGETALL and PTTL, which the user of a backup has.
     *
     * @param node the owner of slot 0
     */
    public static List<Writer> read(ServerConnection node) throws RetryLaterException, InterruptedException {
        CopyRegistry.Listing copies =
                CopyRegistry.Listing.of(node.call("HGETALL", MetadataKeys.UNNAMED.recordsKey()), /* lease= */ null);
        List<Writer> writers = new ArrayList<>();
        if (copies.hasUnnamed()) {
            writers.addAll(read(node, MetadataKeys.UNNAMED));
        }
        for (String name : copies.entries().keySet()) {
            MetadataKeys metadataKeys = new MetadataKeys(name);
            Reply records = node.call("HGETALL", metadataKeys.recordsKey());
            if (!records.elements().isEmpty()) { // a cut-over deletes the copy's records first
                writers.addAll(read(node, metadataKeys));
            }
        }
        return writers;
    }

    private static List<Writer> read(ServerConnection node, MetadataKeys metadataKeys)
            throws RetryLaterException, InterruptedException {
        Map<String, Reply> fields =
                node.call("HGETALL", metadataKeys.checkpointKey(0)).fields();
        String members = String.valueOf(
                fields.getOrDefault(MEMBER_COUNT_FIELD, Reply.Nil.NIL).string());
        int count = members.matches("\\d{1,4}") ? Math.min(Member.MOST, Integer.parseInt(members)) : 0;
        List<Writer> writers = new ArrayList<>();
        for (int index = 0; index < count; index++) {
            Member member = new Member(index, count);
            if (fields.containsKey(RUNNING_FIELD_PREFIX + member)) {
                String leaseKey = new MemberKeys(metadataKeys, member).leaseOwnerKey();
                long millisLeft = node.call("PTTL", leaseKey).number(0);
                writers.add(new Writer(metadataKeys, member, millisLeft > LeaseRenewalDetector.LEASE_MILLIS / 2));
            }
        }
        return writers;
    }
}
