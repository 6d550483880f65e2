package dev.lockstep.sync.internal.transfer.state;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.sync.Member;
import dev.lockstep.sync.internal.transfer.server.DeploymentIdentity;
import dev.lockstep.sync.internal.transfer.server.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The persistent state of a copy. It is stored in a hash in the target, so that a restarted process can resume. Immutable.
 *
 * @param shards the progress of each source shard
 * @param selection which keys are copied; null if not recorded, which for an existing copy means all keys
 * @param source identifies the source deployment; null if not recorded, as in version 1 of the stored format
 * @param isStarted whether the copy has written data; if not, any keys in the target came from elsewhere
 */
public record CopyRecord(
        List<ShardRecord> shards,
        @Nullable String selection,
        @Nullable DeploymentIdentity source,
        boolean isStarted) {

    public static final CopyRecord EMPTY = new CopyRecord(List.of(), null, null, false);

    // The hash has these fields, and one for each source shard, named by its number. Add no more, since released
    // versions fail on an unknown field; use CopyMetadata instead.
    static final String SELECTION_FIELD = "selection";
    static final String SOURCE_FIELD = "source";
    static final String STARTED_FIELD = "begun";
    static final String FORMAT_FIELD = "format";

    /** The format version of a copy that one process runs. Version 1 stored only the selection and the shards. */
    static final int FORMAT_WITHOUT_MEMBERS = 2;

    /** For a copy with members. The fields are the same; the number locks out older releases, which would write beside the members. */
    static final int FORMAT_WITH_MEMBERS = 3;

    public CopyRecord {
        shards = List.copyOf(shards);
    }

    /** The keys that a recorded {@link #selection} stands for. */
    public static KeySelection parseSelection(@Nullable String recorded) {
        return recorded == null ? KeySelection.ALL : KeySelection.parse(recorded);
    }

    /** Returns this record with only the shards that the member copies. */
    CopyRecord forMember(Member member) {
        List<ShardRecord> own = shards.stream()
                .filter(shard -> member.owns(shard.shardNumber()))
                .toList();
        return new CopyRecord(own, selection, source, isStarted);
    }

    public boolean hasAnyReplicationId(Set<String> replicationIds) {
        return shards.stream().anyMatch(shard -> replicationIds.contains(shard.replicationId()));
    }

    /**
     * Reads the reply to {@code HGETALL} of {@link MetadataKeys#recordsKey}.
     *
     * @throws OperatorNeededException if it is of a later format, or cannot be read
     */
    public static CopyRecord parse(Reply reply, MetadataKeys metadataKeys) {
        List<ShardRecord> shards = new ArrayList<>();
        String selection = null;
        DeploymentIdentity source = null;
        int format = 1;
        boolean started = false;
        for (Map.Entry<String, Reply> stored : reply.fields().entrySet()) {
            String field = stored.getKey();
            String value = String.valueOf(stored.getValue().string());
            try {
                switch (field) {
                    case SELECTION_FIELD -> selection = value;
                    case SOURCE_FIELD -> source = DeploymentIdentity.parse(value);
                    case STARTED_FIELD -> started = true;
                    case FORMAT_FIELD -> format = requireSupportedFormat(Integer.parseInt(value));
                    default -> {
                        // Apart from the registry of named copies, any other field is a shard number.
                        if (!field.startsWith(CopyRegistry.FIELD_PREFIX)) {
                            shards.add(ShardRecord.parse(Integer.parseInt(field), value, metadataKeys));
                        }
                    }
                }
            } catch (IllegalArgumentException e) {
                throw new OperatorNeededException(
                        "Invalid value in the sync metadata on the target: " + field + "=\"" + value
                                + "\". To start a new full copy, " + metadataKeys.startOverAdvice(),
                        e);
            }
        }
        // Older releases wrote no field for the start. A shard record shows it too, as does a selection in format 1.
        boolean isStarted = started || !shards.isEmpty() || (format == 1 && selection != null);
        return new CopyRecord(shards, selection, source, isStarted);
    }

    private static int requireSupportedFormat(int format) {
        if (format > FORMAT_WITH_MEMBERS) {
            throw new OperatorNeededException(
                    "The sync metadata on the target has format " + format + ", but this version supports up to "
                            + FORMAT_WITH_MEMBERS + ". Use the newer Lockstep version that wrote it");
        }
        return format;
    }
}
