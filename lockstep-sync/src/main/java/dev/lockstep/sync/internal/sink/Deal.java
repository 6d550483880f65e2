package dev.lockstep.sync.internal.sink;

import dev.lockstep.sync.Member;
import dev.lockstep.sync.internal.key.OwnKeys;
import dev.lockstep.sync.internal.rdb.Loss;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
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
 * Says which slots of the source each member of a copy takes. The target stores it. Immutable.
 *
 * @param id tells it from the deals before and after it; {@link #ENDED} once no member may work under it
 * @param terms the options that all members must have in common, as words for the user
 * @param shares the slots of each member. Every slot is in exactly one share
 */
public record Deal(String id, String terms, List<List<SlotRange>> shares) {

    private static final String ENDED = "ended";

    public Deal {
        shares = List.copyOf(shares);
    }

    public static String termsOf(CopyOptions options) {
        String losses = options.losses.stream().map(Loss::word).sorted().collect(Collectors.joining(","));
        return "keys: " + options.selection + "; way: "
                + options.way.name().toLowerCase(Locale.ROOT).replace('_', '-')
                + (losses.isEmpty() ? "" : "; lose: " + losses);
    }

    public int count() {
        return shares.size();
    }

    public List<Member> members() {
        return IntStream.range(0, count())
                .mapToObj(index -> new Member(index, count()))
                .toList();
    }

    public BitSet share(Member member) {
        return SlotRange.toSet(shares.get(member.index()));
    }

    public boolean isEnded() {
        return id.equals(ENDED);
    }

    /** Keeps the shares, since they say what the records of the shards mean. */
    Deal ended() {
        return new Deal(ENDED, terms, shares);
    }

    /** How this member and its options differ from the deal, as words for the user; null if they do not. */
    public @Nullable String difference(Member member, CopyOptions options) {
        if (member.count() != count()) {
            return "as one of " + count() + " members, and this process "
                    + (member.isOnly() ? "has no --member" : "is member " + member);
        }
        String own = termsOf(options);
        return terms.equals(own) ? null : "with (" + terms + "), and member " + member + " has (" + own + ")";
    }

    /**
     * @param node the owner of slot 0
     * @return null if the copy has no members
     */
    public static @Nullable Deal read(ServerConnection node, OwnKeys own)
            throws RetryLaterException, InterruptedException {
        String text = node.ask("GET", own.deal()).string();
        try {
            return text == null ? null : parse(text);
        } catch (IllegalArgumentException | IndexOutOfBoundsException e) {
            throw new OperatorNeededException(
                    "The target's key " + own.deal() + " cannot be read. Use the release that wrote it. Or stop all"
                            + " members, and delete the keys that begin with " + own.prefix() + " for a new full copy",
                    e);
        }
    }

    /** The opposite of {@link #toString()}. */
    static Deal parse(String text) {
        String[] lines = text.split("\n", 3);
        List<List<SlotRange>> shares = new ArrayList<>();
        BitSet all = new BitSet();
        int dealt = 0;
        for (String share : lines[1].split(";", -1)) {
            List<SlotRange> ranges = ShardRecord.ranges(share);
            shares.add(ranges);
            all.or(SlotRange.toSet(ranges));
            dealt += ranges.stream().mapToInt(SlotRange::size).sum();
        }
        if (dealt != KeySlot.COUNT || all.cardinality() != KeySlot.COUNT) {
            throw new IllegalArgumentException("not every slot has exactly one member");
        }
        return new Deal(lines[0], lines[2], shares);
    }

    /** Three lines: the id, the shares with semicolons between them, and the terms. */
    @Override
    public String toString() {
        return id + "\n" + shares.stream().map(ShardRecord::text).collect(Collectors.joining(";")) + "\n" + terms;
    }
}
