package dev.lockstep.sync.internal.transfer.apply;

import static dev.lockstep.format.internal.command.Resp.ascii;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.rdb.ConvertedValue;
import dev.lockstep.format.internal.rdb.RawValue;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.target.SlotRouting;
import dev.lockstep.sync.internal.transfer.target.TargetNode;
import java.io.IOException;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Probes whether the target can load the data types of Redis modules, using one value of each type. Confined to one thread. */
public final class ModuleTypeProbe {
    /* No command lists the types that a server supports, and managed services hide their modules. But RESTORE with an expiry time in the
     * past parses the value and then drops it. */

    private static final long MAX_PROBE_BYTES = 32L << 20;

    private final TargetNode primary;
    private final LargeValueWriter largeValues;
    private final byte[] probeKey;
    private final Set<String> probedTypes = new HashSet<>();

    public ModuleTypeProbe(SlotRouting routing, KeySelection selection) {
        this.primary = routing.nodeOf(0);
        this.largeValues = new LargeValueWriter(routing, selection);
        this.probeKey = ascii(selection.metadataKeys().probeKey());
    }

    /** Returns the value's module type; null if it has none, or the type was already probed. */
    @Nullable
    String unprobedType(RawValue value) throws IOException, InterruptedException {
        String type = value.moduleType();
        return type == null || probedTypes.contains(type) ? null : type;
    }

    /**
     * Probes a type. Skips a large value, so that a smaller one is used later.
     *
     * @throws OperatorNeededException if the target cannot load the value
     */
    void probe(String type, ConvertedValue value) throws IOException, RetryLaterException, InterruptedException {
        if (value.length() > MAX_PROBE_BYTES || !largeValues.fitsInOnePayload(primary, value.length())) {
            return;
        }
        probedTypes.add(type);
        RespCommand restore = RespCommand.restore(probeKey, /* expireAtMillis= */ 1, value.bytes());
        RespCommand unlink =
                RespCommand.of(ascii("UNLINK"), probeKey); // in import mode Valkey keeps even an expired key
        if (primary.connection().callAll(List.of(restore, unlink)).getFirst() instanceof Reply.Failure failure
                && isUnsupportedTypeError(failure.text())) {
            throw new OperatorNeededException("the value " + describeUnsupportedType(type));
        }
    }

    /** This text is the only sign that a server lacks a value's module. */
    static boolean isUnsupportedTypeError(String error) {
        return error.contains("Bad data format");
    }

    /** Returns the rest of a sentence whose subject is the value, followed by the remedy. */
    static String describeUnsupportedType(String type) {
        return type.equals("vectorset")
                ? "is a vector set in a format that the target does not support. Skip the key with"
                        + " --exclude, or use a target that runs the same version as the source."
                : "has the module type '" + type
                        + "', which the target does not support. Load the same version of that module on the"
                        + " target, or skip the key with --exclude.";
    }
}
