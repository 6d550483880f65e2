package dev.lockstep.local;

import java.util.BitSet;
import java.util.List;
import java.util.Set;

/**
 * One line of {@code CLUSTER NODES}: a node's view of another node, or of itself.
 *
 * @param port the announced data port
 * @param primaryId the id of its primary; "-" if it is a primary
 * @param epoch the epoch in which its slots became its own; a replica has that of its primary
 * @param slots the slots that it owns
 * @param moving slots that it is importing or migrating; a node says this only of itself
 */
record ClusterNode(
        String id,
        int port,
        Set<String> flags,
        String primaryId,
        long epoch,
        boolean linked,
        BitSet slots,
        BitSet moving) {

    private static final int FIRST_SLOT_FIELD = 8;

    static List<ClusterNode> parseAll(String text) {
        return text.lines()
                .filter(line -> !line.isBlank())
                .map(ClusterNode::parse)
                .toList();
    }

    private static ClusterNode parse(String line) {
        // id address flags primary ping-sent pong-received epoch link-state slot...
        String[] fields = line.split(" ", -1);
        if (fields.length < FIRST_SLOT_FIELD) {
            throw new LocalRedisException("Unexpected line in CLUSTER NODES (fewer than 8 fields): " + line);
        }
        // host:port@busport[,hostname[,name=value…]]
        String address = fields[1].split(",", 2)[0].split("@", 2)[0];
        BitSet slots = new BitSet(Cluster.SLOTS);
        BitSet moving = new BitSet(Cluster.SLOTS);
        for (int i = FIRST_SLOT_FIELD; i < fields.length; i++) {
            // A moving slot is "[slot->-id]" or "[slot-<-id]". An owned entry is "slot" or "first-last".
            if (fields[i].startsWith("[")) {
                moving.set(Integer.parseInt(fields[i].substring(1, fields[i].indexOf('-'))));
            } else {
                String[] range = fields[i].split("-", 2);
                slots.set(Integer.parseInt(range[0]), Integer.parseInt(range[range.length - 1]) + 1);
            }
        }
        return new ClusterNode(
                fields[0],
                Integer.parseInt(address.substring(address.lastIndexOf(':') + 1)),
                Set.of(fields[2].split(",")),
                fields[3],
                Long.parseLong(fields[6]),
                fields[7].equals("connected"),
                slots,
                moving);
    }

    boolean isMyself() {
        return flags.contains("myself");
    }

    boolean isPrimary() {
        return flags.contains("master");
    }

    boolean follows(String id) {
        return flags.contains("slave") && primaryId.equals(id);
    }

    /** Whether the reporting node has met this node, and does not consider it failed. */
    boolean isHealthy() {
        return linked && flags.stream().noneMatch(Set.of("handshake", "noaddr", "fail", "fail?")::contains);
    }
}
