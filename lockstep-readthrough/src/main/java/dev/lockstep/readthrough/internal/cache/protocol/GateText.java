package dev.lockstep.readthrough.internal.cache.protocol;

import dev.lockstep.readthrough.internal.cache.protocol.GateState.SlotEpoch;
import dev.lockstep.topology.SlotRange;
import java.util.ArrayList;
import java.util.List;
import java.util.StringJoiner;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The text of the column {@code lockstep_gate.state}. Its grammar is the same in every format, so that each process can read what any other
 * has written. It is empty at first, and otherwise a list of words. All but the ranges are <em>attributes</em>, which their ID tells apart:
 *
 * <ul>
 *   <li>{@code 5461:EPOCH:REPLID} is a slot range, which extends to the start of the next. A closed one has no REPLID.
 *   <li>{@code near17:REVISION:MILLIS}, with an ID below 9000, is the lease with that ID.
 *   <li>{@code near9001:REVISION:0} says that processes of format 1 are running. It ends with 1 while that format is being removed.
 *   <li>{@code near9999:TAG:0} identifies the database server that wrote the text. The other IDs from 9900 on are reserved, and skipped.
 * </ul>
 */
public final class GateText {

    private static final int FIRST_FORMAT_ID = 9000;
    private static final int FIRST_RESERVED_ID = 9900;
    private static final int SERVER_TAG_ID = 9999;

    private static final Pattern RANGE = Pattern.compile("([0-9]{1,5}):(\\p{Alnum}+):(\\p{Alnum}*)");
    private static final Pattern ATTRIBUTE = Pattern.compile("near([0-9]{1,4}):(\\p{Alnum}+):([0-9]{1,5})");
    private static final Pattern SERVER_TAG = Pattern.compile(" near" + SERVER_TAG_ID + ":(\\p{Alnum}+):");

    private GateText() {}

    /** @throws IllegalArgumentException if the text does not have the grammar */
    public static GateState parse(String text) {
        if (text.isBlank()) {
            return GateState.INITIAL;
        }
        List<SlotEpoch> epochs = new ArrayList<>();
        List<NearLease> leases = new ArrayList<>();
        List<RunningFormat> formats = new ArrayList<>();
        for (String word : text.strip().split(" ", -1)) {
            Matcher attribute = ATTRIBUTE.matcher(word);
            if (!attribute.matches()) {
                epochs.add(parseRange(word, epochs));
                continue;
            }
            int id = Integer.parseInt(attribute.group(1));
            String revision = attribute.group(2);
            if (id < FIRST_FORMAT_ID) {
                leases.add(new NearLease(id, revision, Integer.parseInt(attribute.group(3))));
            } else if (id < FIRST_RESERVED_ID) {
                boolean isLeaving = attribute.group(3).equals("1");
                formats.add(new RunningFormat(id - FIRST_FORMAT_ID, revision, isLeaving));
            }
        }
        return new GateState(epochs, leases, formats);
    }

    private static SlotEpoch parseRange(String word, List<SlotEpoch> before) {
        Matcher range = RANGE.matcher(word);
        if (range.matches()) {
            int firstSlot = Integer.parseInt(range.group(1));
            boolean isInOrder = before.isEmpty()
                    ? firstSlot == 0
                    : firstSlot > before.getLast().firstSlot();
            if (isInOrder && firstSlot <= SlotRange.ALL.last()) {
                return new SlotEpoch(firstSlot, range.group(2), range.group(3));
            }
        }
        throw new IllegalArgumentException("Cannot parse lockstep_gate.state at \"" + word
                + "\". To reset the cache safely, run: update lockstep_gate set state = '', version = version + 1");
    }

    /** Identifies the database server that has written the text; null if the text has no tag. */
    public static @Nullable String serverTagOf(String text) {
        Matcher tag = SERVER_TAG.matcher(text);
        return tag.find() ? tag.group(1) : null;
    }

    public static String format(GateState state) {
        StringJoiner text = new StringJoiner(" ");
        state.epochs()
                .forEach(epoch -> text.add(epoch.firstSlot() + ":" + epoch.epochId() + ":" + epoch.replicationId()));
        state.leases().forEach(lease -> text.add(attribute(lease.leaseId(), lease.revision(), lease.millis())));
        state.formats()
                .forEach(format -> text.add(
                        attribute(FIRST_FORMAT_ID + format.number(), format.revision(), format.isLeaving() ? 1 : 0)));
        return text.toString();
    }

    public static String format(GateState state, String serverTag) {
        return format(state) + " " + attribute(SERVER_TAG_ID, serverTag, 0);
    }

    private static String attribute(int id, String revision, int millis) {
        return "near" + id + ":" + revision + ":" + millis;
    }
}
