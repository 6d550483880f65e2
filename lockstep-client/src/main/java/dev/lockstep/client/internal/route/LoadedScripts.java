package dev.lockstep.client.internal.route;

import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.command.InternalCommands;
import dev.lockstep.client.internal.link.Attempt;
import dev.lockstep.client.internal.link.NodeLink;
import dev.lockstep.client.internal.runtime.RecentValues;
import io.lettuce.core.codec.Base16;
import io.lettuce.core.protocol.CommandType;
import java.nio.charset.StandardCharsets;
import java.util.List;

/** The scripts that this client has loaded most recently. New primaries need them, as SCRIPT LOAD is not replicated. Thread-safe. */
final class LoadedScripts {

    private static final int MAX_SCRIPTS = 1024;
    private final RecentValues<String> bodyBySha = new RecentValues<>(MAX_SCRIPTS);

    /** Remembers the script of a SCRIPT LOAD, and ignores other SCRIPT commands. */
    void recordIfLoad(Call call) {
        List<String> arguments = call.request.argumentStrings();
        if (arguments.size() != 2 || !arguments.get(0).equalsIgnoreCase("LOAD")) {
            return;
        }
        String body = arguments.get(1);
        bodyBySha.put(Base16.digest(body.getBytes(StandardCharsets.ISO_8859_1)), body);
    }

    /** Loads all scripts into a new primary, before any call reaches it. */
    void loadInto(NodeLink link) {
        for (String body : bodyBySha.values()) {
            link.send(InternalCommands.text(CommandType.SCRIPT, "LOAD", body), Attempt.IGNORE_REPLY);
        }
    }
}
