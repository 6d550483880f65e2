package dev.lockstep.format.internal.command;

import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Recognizes the replicated forms of the {@code FT.*} commands that change search indexes but no keys. A copy skips them with a warning.
 */
public final class SearchCommands {
    /* These must be listed, since a server does not identify them: it flags them as writes, as FT.DROPINDEX may be, and hides those
     * that begin with an underscore. Search 1 kept its indexes in keys, and replicated FT.CREATE and FT.DROP unchanged: those are
     * not listed. */

    private static final String DROP = "FT.DROP";
    private static final String DROP_INDEX = "FT.DROPINDEX";

    /** Maps the replicated name to the name that the client called. */
    private static final Map<String, String> CLIENT_NAMES = Map.ofEntries(
            Map.entry("FT._CREATEIFNX", "FT.CREATE"),
            Map.entry("FT._RESTOREIFNX", "FT.CREATE"),
            Map.entry("FT._ALTERIFNX", "FT.ALTER"),
            Map.entry("FT._DROPIFX", DROP),
            Map.entry("FT._DROPINDEXIFX", DROP_INDEX),
            Map.entry("FT._ALIASADDIFNX", "FT.ALIASADD"),
            Map.entry("FT._ALIASDELIFX", "FT.ALIASDEL"),
            Map.entry("FT.ALIASUPDATE", "FT.ALIASUPDATE"),
            Map.entry("FT.SYNUPDATE", "FT.SYNUPDATE"),
            Map.entry("FT.DICTADD", "FT.DICTADD"),
            Map.entry("FT.DICTDEL", "FT.DICTDEL"));

    private SearchCommands() {}

    /** The command that the client called, if it is known to change no key itself; else null. */
    public static @Nullable String clientCommandName(RespCommand replicated) {
        String name = replicated.name();
        String clientName = CLIENT_NAMES.get(name.startsWith("_") ? name.substring(1) : name);
        return clientName == null || keepsKeys(clientName, replicated) ? clientName : null;
    }

    /** When an index is dropped with its keys, the server replicates a DEL for each key, and a drop that keeps the keys. */
    private static boolean keepsKeys(String clientName, RespCommand replicated) {
        return switch (clientName) {
            case DROP -> replicated.argCount() == 3 && replicated.text(2).endsWith("KEEPDOCS");
            case DROP_INDEX -> replicated.argCount() == 2 || replicated.argEquals(2, "_FORCEKEEPDOCS");
            default -> true;
        };
    }

    public static String skippedWarning(String clientName) {
        return clientName + " was run on the source but is not copied, because it changes search indexes rather"
                + " than keys. Run it on the target too";
    }

    /** Whether a module's command belongs to the search module, whose first argument names an index and not a key. */
    public static boolean isSearchCommand(RespCommand args) {
        return args.name().contains("FT.");
    }
}
