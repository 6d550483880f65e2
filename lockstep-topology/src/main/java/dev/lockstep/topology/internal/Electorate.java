package dev.lockstep.topology.internal;

import dev.lockstep.topology.Message;
import dev.lockstep.topology.SentinelView;
import java.util.List;

/**
 * Counts the sentinels of a group, to determine whether they can elect a failover leader. That needs more than half of all
 * sentinels that a sentinel has ever known.
 *
 * @param answering the number of reachable sentinels
 * @param silent the number of sentinels that have an address but are unreachable
 * @param known the largest group size that any sentinel reports, itself included
 */
public record Electorate(int answering, int silent, int known) {
    /* A sentinel that starts without the configuration file that it wrote, as in a container without a volume, gets a new id. The
     * others count the old id for ever, and without an address if the new id has taken it. After several such starts no majority is
     * left, and no failover takes place. */

    private static final Message RESET_ADVICE = Message.of("topology.sentinels.reset");

    /** Counts the sentinels by their own reports. */
    public static Electorate of(List<SentinelView> sentinels) {
        List<SentinelView> answering =
                sentinels.stream().filter(SentinelView::reachable).toList();
        int others =
                answering.stream().mapToInt(SentinelView::otherSentinels).max().orElse(0);
        return new Electorate(answering.size(), sentinels.size() - answering.size(), 1 + others);
    }

    /** The number of votes that a failover leader needs. */
    public int majority() {
        return known / 2 + 1;
    }

    /** Whether enough of them answer to agree to a failover. */
    public boolean hasMajority() {
        return answering >= majority();
    }

    /** The number of stale sentinel IDs: still counted, although a restarted sentinel with a new ID has their address. */
    public int replaced() {
        return Math.max(0, known - answering - silent);
    }

    /** A phrase for messages, such as "only 1 of 3 sentinels is reachable". */
    public Message count() {
        return hasMajority()
                ? Message.of("topology.sentinels.count", answering, known)
                : Message.of("topology.sentinels.count-minority", answering, known);
    }

    /** Advice on the missing sentinels, as sentences without a final full stop. */
    public Message cure() {
        Message advice = replaced() == 0
                ? Message.of("topology.sentinels.restart")
                : Message.of("topology.sentinels.stale-ids", replaced());
        return Message.join(Message.Separator.PERIOD, advice, RESET_ADVICE);
    }
}
