package dev.lockstep.sync.internal.load;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.ReplicatedCommand;
import dev.lockstep.sync.internal.sink.Libraries;
import dev.lockstep.sync.internal.rdb.LibraryPayload;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;

/** Follows the function libraries through the files of one server. Confined to one thread. */
final class FileLibraries {

    private final Map<String, byte[]> codes = new LinkedHashMap<>();

    /** The name of a library, or its code if it seems to have none. */
    static String name(byte[] code) {
        String text = new String(code, StandardCharsets.UTF_8);
        return Objects.requireNonNullElse(Libraries.name(text), text).replaceAll("^[\"']|[\"']$", "");
    }

    /** The code of each library so far, by its name. */
    Map<String, byte[]> codes() {
        return codes;
    }

    void add(byte[] code) {
        codes.put(name(code), code);
    }

    /** Returns whether the command changes libraries. */
    boolean take(CommandWords words) {
        ReplicatedCommand command = words.is(0, "FUNCTION") ? ReplicatedCommand.of(words) : null;
        if (command == ReplicatedCommand.FUNCTION_LOAD) {
            add(words.bytes(words.is(2, "REPLACE") ? 3 : 2));
        } else if (command == ReplicatedCommand.FUNCTION_DELETE) {
            codes.remove(words.text(2));
        } else if (command == ReplicatedCommand.FUNCTION_FLUSH) {
            codes.clear();
        } else if (command == ReplicatedCommand.FUNCTION_RESTORE) {
            if (words.count() > 3 && words.is(3, "FLUSH")) {
                codes.clear();
            }
            LibraryPayload.codes(words.bytes(2)).forEach(this::add);
        }
        return command != null;
    }
}
