package dev.lockstep.sync.internal.backup.load;

import dev.lockstep.format.internal.command.ReplicatedCommand;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.rdb.LibraryPayload;
import dev.lockstep.sync.internal.transfer.apply.FunctionLibraries;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;

/** Tracks the Redis function libraries that exist while one server's snapshot and AOF commands are read. Confined to one thread. */
final class FunctionLibraryTracker {

    private final Map<String, byte[]> codeByName = new LinkedHashMap<>();

    /** The name of a library, or its code if it seems to have none. */
    static String libraryName(byte[] code) {
        String text = new String(code, StandardCharsets.UTF_8);
        return Objects.requireNonNullElse(FunctionLibraries.parseName(text), text)
                .replaceAll("^[\"']|[\"']$", "");
    }

    /** The code of each library so far, by its name. */
    Map<String, byte[]> codeByName() {
        return codeByName;
    }

    void add(byte[] code) {
        codeByName.put(libraryName(code), code);
    }

    /** Applies a FUNCTION command. Returns false for any command that does not change libraries. */
    boolean tryApply(RespCommand args) {
        ReplicatedCommand command = args.argEquals(0, "FUNCTION") ? ReplicatedCommand.of(args) : null;
        switch (command) {
            case FUNCTION_LOAD -> add(args.bytes(args.argEquals(2, "REPLACE") ? 3 : 2));
            case FUNCTION_DELETE -> codeByName.remove(args.text(2));
            case FUNCTION_FLUSH -> codeByName.clear();
            case FUNCTION_RESTORE -> {
                if (args.argCount() > 3 && args.argEquals(3, "FLUSH")) {
                    codeByName.clear();
                }
                LibraryPayload.parse(args.bytes(2)).forEach(this::add);
            }
            case null, default -> {}
        }
        return command != null;
    }
}
