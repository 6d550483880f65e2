package dev.lockstep.format.internal.rdb;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.key.SlotImport;
import dev.lockstep.topology.internal.KeySlot;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** A snapshot's metadata, as far as it has been read: its format, the data of modules, and the server's auxiliary fields. */
public final class SnapshotMetadata {

    /** Servers write about ten auxiliary fields; a damaged snapshot must not fill the memory. */
    private static final int MAX_ENTRIES = 64;

    private final Map<String, String> auxFields = new LinkedHashMap<>();
    private final Set<String> skippedModuleTypes = new LinkedHashSet<>();
    private final List<SlotImport> slotImports = new ArrayList<>();
    private @Nullable RdbFormat format;
    private long importRecordsStart;
    private long importRecordsEnd;

    void setFormat(RdbFormat newFormat) {
        format = newFormat;
    }

    void addAuxField(String name, String value) {
        if (auxFields.size() < MAX_ENTRIES) {
            auxFields.put(name, value);
        }
    }

    /** @param moduleType the type of the skipped module data; null if that data was empty */
    void addSkippedModuleType(@Nullable String moduleType) {
        if (moduleType != null && skippedModuleTypes.size() < MAX_ENTRIES) {
            skippedModuleTypes.add(moduleType);
        }
    }

    /** The types of modules that had {@link ModuleData data} beside the keys, as far as it has been read. */
    public Set<String> skippedModuleTypes() {
        return skippedModuleTypes;
    }

    void addSlotImport(SlotImport slotImport) {
        if (slotImports.size() < KeySlot.COUNT) {
            slotImports.add(slotImport);
        }
    }

    /** The atomic slot imports that were running. The snapshot has only a part of their data. */
    public List<SlotImport> slotImports() {
        return List.copyOf(slotImports);
    }

    void addImportRecord(long start, long end) {
        importRecordsStart = importRecordsEnd == 0 ? start : importRecordsStart;
        importRecordsEnd = end;
    }

    /** Valkey describes those imports in adjacent records of the snapshot. This is where they begin; 0 if there are none. */
    public long importRecordsStart() {
        return importRecordsStart;
    }

    public long importRecordsEnd() {
        return importRecordsEnd;
    }

    /** Its RDB format; known once the first item was read. */
    public RdbFormat format() {
        if (format == null) {
            throw new IllegalStateException(
                    "Internal error: the RDB version was requested before the snapshot header was read");
        }
        return format;
    }

    /**
     * The database that is selected at the start of the replication stream after this snapshot. A stream from a replica does not begin with
     * a SELECT.
     */
    public int streamDatabase() {
        return (int) Math.max(0, number("repl-stream-db", 0));
    }

    /** An auxiliary field, such as {@code repl-id}; empty if there is none. */
    public String text(String name) {
        return auxFields.getOrDefault(name, "");
    }

    /** An auxiliary field that is a number, such as {@code repl-offset} or {@code repl-stream-db}; {@code otherwise} if there is none. */
    public long number(String name, long otherwise) {
        String value = auxFields.get(name);
        try {
            return value == null ? otherwise : Long.parseLong(value);
        } catch (NumberFormatException e) {
            throw new OperatorNeededException(
                    "Invalid value '" + value + "' for the snapshot's auxiliary field '" + name
                            + "': expected a number",
                    e);
        }
    }
}
