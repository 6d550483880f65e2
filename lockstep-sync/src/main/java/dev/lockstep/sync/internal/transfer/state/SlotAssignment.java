package dev.lockstep.sync.internal.transfer.state;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.format.internal.rdb.Loss;
import dev.lockstep.sync.Member;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.internal.KeySlot;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Assigns the source's slots to the members of a copy. Stored in the target. Immutable.
 *
 * @param id distinguishes it from earlier and later assignments; {@link #ENDED_ID} once no member may work under it
 * @param sharedOptions the options that all members must have in common, as text for the user
 * @param slotsByMember the slots of each member, by its index. Every slot has exactly one member
 */
public record SlotAssignment(String id, String sharedOptions, List<List<SlotRange>> slotsByMember) {

    private static final String ENDED_ID = "ended";

    public SlotAssignment {
        slotsByMember = List.copyOf(slotsByMember);
    }

    public static String sharedOptionsOf(CopyOptions options) {
        String losses =
                options.allowedLosses.stream().map(Loss::optionValue).sorted().collect(Collectors.joining(","));
        return "keys: " + options.selection + "; way: "
                + options.way.name().toLowerCase(Locale.ROOT).replace('_', '-')
                + (losses.isEmpty() ? "" : "; lose: " + losses);
    }

    public int memberCount() {
        return slotsByMember.size();
    }

    public List<Member> members() {
        return IntStream.range(0, memberCount())
                .mapToObj(index -> new Member(index, memberCount()))
                .toList();
    }

    public BitSet slotsOf(Member member) {
        return SlotRange.toSet(slotsByMember.get(member.index()));
    }

    public boolean isEnded() {
        return id.equals(ENDED_ID);
    }

    /** Keeps the slots, which are needed to interpret the stored progress of the shards. */
    SlotAssignment asEnded() {
        return new SlotAssignment(ENDED_ID, sharedOptions, slotsByMember);
    }

    /** Describes for the user how this member and its options differ from the assignment; null if they do not. */
    public @Nullable String describeMismatch(Member member, CopyOptions options) {
        if (member.count() != memberCount()) {
            return "as one of " + memberCount() + " sync processes, but this process "
                    + (member.isOnly() ? "has no --member" : "has --member " + member);
        }
        String memberOptions = sharedOptionsOf(options);
        return sharedOptions.equals(memberOptions)
                ? null
                : "with different options. That process uses \"" + sharedOptions + "\", but this process (--member "
                        + member + ") uses \"" + memberOptions + "\"";
    }

    /**
     * @param node the owner of slot 0
     * @return null if the copy has no members
     */
    public static @Nullable SlotAssignment read(ServerConnection node, MetadataKeys metadataKeys)
            throws RetryLaterException, InterruptedException {
        String text = node.get(metadataKeys.slotAssignmentKey());
        try {
            return text == null ? null : parse(text);
        } catch (IllegalArgumentException | IndexOutOfBoundsException e) {
            throw new OperatorNeededException(
                    "Cannot parse the key " + metadataKeys.slotAssignmentKey()
                            + " on the target. Use the Lockstep version that wrote it. Or, to start a new full copy,"
                            + " stop all sync processes, " + metadataKeys.startOverAdvice(),
                    e);
        }
    }

    /** The opposite of {@link #toString()}. */
    static SlotAssignment parse(String text) {
        String[] lines = text.split("\n", 3);
        List<List<SlotRange>> slotsByMember = new ArrayList<>();
        BitSet all = new BitSet();
        int assignedCount = 0;
        for (String memberSlots : lines[1].split(";", -1)) {
            List<SlotRange> ranges = ShardRecord.parseRanges(memberSlots);
            slotsByMember.add(ranges);
            all.or(SlotRange.toSet(ranges));
            assignedCount += ranges.stream().mapToInt(SlotRange::size).sum();
        }
        if (assignedCount != KeySlot.COUNT || all.cardinality() != KeySlot.COUNT) {
            throw new IllegalArgumentException("every slot must be assigned to exactly one member");
        }
        return new SlotAssignment(lines[0], lines[2], slotsByMember);
    }

    /** Three lines: the id, the members' slots separated by semicolons, and the shared options. */
    @Override
    public String toString() {
        return id + "\n" + slotsByMember.stream().map(ShardRecord::formatRanges).collect(Collectors.joining(";")) + "\n"
                + sharedOptions;
    }
}
