package dev.lockstep.topology.internal.switchover;

import dev.lockstep.topology.internal.AdminConnection;
import dev.lockstep.topology.internal.config.LettuceSettings;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/** Disconnects clients from the old primary of a switchover, as a sentinel does when it demotes a server. */
final class ClientDisconnector {

    private static final Set<String> BLOCKING_COMMANDS = Set.of(
            "blpop",
            "brpop",
            "brpoplpush",
            "blmove",
            "blmovem",
            "blmpop",
            "bzpopmin",
            "bzpopmax",
            "bzmpop",
            "xread",
            "xreadgroup");

    private ClientDisconnector() {}

    /**
     * Disconnects the clients that wait in a blocking command, before the demotion. They would otherwise get an {@code UNBLOCKED} error,
     * which is fatal to workers such as Celery's, whereas they reconnect after a lost connection. Writes must be paused, so that no reply is
     * lost.
     *
     * <p>Lockstep's client is spared: it retries after that error, but cannot know whether a command on a lost connection has popped an element.
     */
    static void disconnectBlocked(AdminConnection primary) {
        disconnect(primary, blockedIds(primary.execute("CLIENT", "LIST")));
    }

    /**
     * Disconnects all ordinary clients, once the sentinels name the new primary. Lettuce and others ask the sentinels only when they
     * reconnect, and would get READONLY forever.
     *
     * <p>Sentinels are spared, or they would not promote this server until they have reconnected.
     */
    static void disconnectRemaining(AdminConnection oldPrimary) {
        disconnect(oldPrimary, idsExceptSentinels(listClients(oldPrimary)));
    }

    /** As {@link #disconnectRemaining}, while writes are paused. Spares Lockstep's client, which retries only a write that was refused. */
    static void disconnectAllButLockstep(AdminConnection oldPrimary) {
        disconnect(oldPrimary, idsExceptLockstep(listClients(oldPrimary)));
    }

    /** As {@link #disconnectAllButLockstep}, but also spares the clients whose library is unknown. */
    static void disconnectOtherLibraries(AdminConnection oldPrimary) {
        disconnect(oldPrimary, idsOfOtherLibraries(listClients(oldPrimary)));
    }

    static boolean hasOtherLibraries(AdminConnection oldPrimary) {
        return !idsOfOtherLibraries(listClients(oldPrimary)).isEmpty();
    }

    private static String listClients(AdminConnection node) {
        return node.execute("CLIENT", "LIST", "TYPE", "normal");
    }

    private static void disconnect(AdminConnection primary, List<String> ids) {
        // Pipelined. The last reply stands for all: a refusal would be the same for each.
        for (int i = 0; i < ids.size() - 1; i++) {
            var _ = primary.send("CLIENT", "KILL", "ID", ids.get(i));
        }
        if (!ids.isEmpty()) {
            primary.execute("CLIENT", "KILL", "ID", ids.getLast());
        }
    }

    static List<String> blockedIds(String clientList) {
        return ids(
                clientList,
                client -> client.getOrDefault("flags", "").contains("b")
                        && BLOCKING_COMMANDS.contains(client.getOrDefault("cmd", ""))
                        && !mayBeLockstep(client));
    }

    static List<String> idsExceptSentinels(String clientList) {
        return ids(clientList, client -> !isSentinel(client));
    }

    static List<String> idsOfOtherLibraries(String clientList) {
        return ids(clientList, client -> !isSentinel(client) && !mayBeLockstep(client));
    }

    static List<String> idsExceptLockstep(String clientList) {
        return ids(
                clientList,
                client -> !isSentinel(client) && !LettuceSettings.LIBRARY_NAME.equals(client.get("lib-name")));
    }

    private static List<String> ids(String clientList, Predicate<Map<String, String>> filter) {
        return clientList
                .lines()
                .map(ClientDisconnector::parse)
                .filter(filter)
                .map(client -> client.getOrDefault("id", ""))
                .toList();
    }

    private static boolean isSentinel(Map<String, String> client) {
        return client.getOrDefault("name", "").matches("sentinel-\\p{XDigit}{8}-(cmd|pubsub)");
    }

    /**
     * Lockstep's client uses RESP3, and gives its own library name or none. Its copies and backups name their connections. Servers report
     * the protocol since Redis 7.0, and the library since 7.2.
     */
    private static boolean mayBeLockstep(Map<String, String> client) {
        String library = client.getOrDefault("lib-name", "");
        return client.getOrDefault("name", "").startsWith("lockstep-")
                || library.equals(LettuceSettings.LIBRARY_NAME)
                || (library.isEmpty() && !"2".equals(client.get("resp")));
    }

    private static Map<String, String> parse(String line) {
        return Arrays.stream(line.split(" ", -1))
                .map(field -> field.split("=", 2))
                .filter(pair -> pair.length == 2)
                .collect(Collectors.toMap(pair -> pair[0], pair -> pair[1], (first, _) -> first));
    }
}
