package dev.lockstep.sync.internal.apply;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.sink.SlotRouting;
import dev.lockstep.sync.internal.sink.TargetNode;
import dev.lockstep.sync.internal.rdb.Conversion;
import dev.lockstep.sync.internal.rdb.CutValue;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.io.IOException;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Finds out whether the target reads a module's type, from one value of each type. Confined to one thread. */
public final class ModuleTrial {
    /* No command lists the types that a server reads, and services hide their modules. But RESTORE with a time in the past loads the
     * value and drops it. */

    private static final long MOST_BYTES = 32L << 20;

    private final TargetNode primary;
    private final LargeValues large;
    private final byte[] key;
    private final Set<String> tried = new HashSet<>();

    public ModuleTrial(SlotRouting route, Selection selection) {
        this.primary = route.of(0);
        this.large = new LargeValues(route, selection);
        this.key = ascii(selection.own().trial());
    }

    /** Null unless the value has the type of a module, and that was not tried yet. */
    @Nullable
    String untriedType(CutValue value) throws IOException, InterruptedException {
        String type = value.moduleType();
        return type == null || tried.contains(type) ? null : type;
    }

    /**
     * Does nothing with a large value, so that a smaller one of its type is tried.
     *
     * @throws OperatorNeededException if the target cannot read the value
     */
    void run(String type, Conversion value) throws IOException, RetryLaterException, InterruptedException {
        if (value.length() > MOST_BYTES || !large.isOnePayload(primary, value.length())) {
            return;
        }
        tried.add(type);
        CommandWords restore =
                CommandWords.of(ascii("RESTORE"), key, ascii("1"), value.bytes(), ascii("REPLACE"), ascii("ABSTTL"));
        CommandWords unlink = CommandWords.of(ascii("UNLINK"), key); // in import mode Valkey keeps even an expired key
        if (primary.connection().askAll(List.of(restore, unlink)).get(0) instanceof Reply.Failure failure
                && isUnreadable(failure.text())) {
            throw new OperatorNeededException(advice(type));
        }
    }

    /** A server that lacks the module of a value refuses it only with these words. */
    static boolean isUnreadable(String refusal) {
        return refusal.contains("Bad data format");
    }

    static String advice(String type) {
        return type.equals("vectorset")
                ? "The value is a vector set, and the target lacks that type or reads only an older form of it. Leave the key"
                        + " out with --exclude, or choose another target."
                : "The value has the type '" + type
                        + "' of a module, which the target does not read. Load that module at the"
                        + " target, in the source's version, or leave the key out with --exclude.";
    }
}
