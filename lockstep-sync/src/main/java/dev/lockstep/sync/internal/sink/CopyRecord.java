package dev.lockstep.sync.internal.sink;

import dev.lockstep.sync.Member;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.key.OwnKeys;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The record that a deployment keeps of the copy that is made into it. Immutable.
 *
 * @param shards the records of the source shards
 * @param selection what is copied; null if not recorded, which for an existing copy means everything
 * @param source null if not recorded, as in format 1
 * @param isBegun whether the copy has written data; if not, the target's keys are not the copy's
 */
public record CopyRecord(
        List<ShardRecord> shards,
        @Nullable String selection,
        @Nullable DeploymentIdentity source,
        boolean isBegun) {

    public static final CopyRecord NOTHING = new CopyRecord(List.of(), null, null, false);

    /**
     * Fields of {@link OwnKeys#records}, beside one for each source shard, which is named by its number. Add no more: released
     * versions stop at a field that they do not know. {@link CopyNotes} has room.
     */
    static final String SELECTION = "selection";

    static final String SOURCE = "source";
    static final String BEGUN = "begun";
    static final String FORMAT = "format";
    /** Format 1 had only the selection beside the source shards. */
    static final int WITHOUT_MEMBERS = 2;

    /** Has the same fields. It keeps out the releases that know no {@link Deal}, which would write beside the members. */
    static final int WITH_MEMBERS = 3;

    public CopyRecord {
        shards = List.copyOf(shards);
    }

    /** The keys that a recorded {@link #selection} stands for. */
    public static Selection parseSelection(@Nullable String recorded) {
        return recorded == null ? Selection.ALL : Selection.parse(recorded);
    }

    /** The same, with only this member's records of shards. */
    CopyRecord of(Member member) {
        return new CopyRecord(
                shards.stream()
                        .filter(shard -> member.owns(shard.shardNumber()))
                        .toList(),
                selection,
                source,
                isBegun);
    }

    /** Whether the record of some shard has one of these replication ids. */
    public boolean continues(Set<String> histories) {
        return shards.stream().anyMatch(shard -> histories.contains(shard.history()));
    }

    /**
     * Reads the reply to {@code HGETALL} of {@link OwnKeys#records}.
     *
     * @throws OperatorNeededException if it is of a later format, or cannot be read
     */
    public static CopyRecord of(Reply reply, OwnKeys own) {
        List<ShardRecord> shards = new ArrayList<>();
        String selection = null;
        DeploymentIdentity source = null;
        int format = 1;
        boolean begun = false;
        for (Map.Entry<String, Reply> stored : reply.fields().entrySet()) {
            String field = stored.getKey();
            String value = String.valueOf(stored.getValue().string());
            try {
                switch (field) {
                    case SELECTION -> selection = value;
                    case SOURCE -> source = DeploymentIdentity.parse(value);
                    case BEGUN -> begun = true;
                    case FORMAT -> format = known(Integer.parseInt(value));
                    default -> {
                        if (!field.startsWith(CopyRegister.FIELD)) {
                            shards.add(ShardRecord.parse(Integer.parseInt(field), value, own));
                        }
                    }
                }
            } catch (IllegalArgumentException e) {
                throw new OperatorNeededException(
                        "The target's records of a copy say " + field + "=\"" + value
                                + "\", which cannot be read. Delete the keys that begin with " + own.prefix()
                                + " for a new full copy",
                        e);
            }
        }
        return new CopyRecord(
                shards, selection, source, begun || !shards.isEmpty() || (format == 1 && selection != null));
    }

    private static int known(int format) {
        if (format > WITH_MEMBERS) {
            throw new OperatorNeededException(
                    "The target's records of a copy have format " + format + "; this version knows up to "
                            + WITH_MEMBERS + ". Continue with the newer version that wrote them");
        }
        return format;
    }
}
