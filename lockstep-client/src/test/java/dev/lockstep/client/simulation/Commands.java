package dev.lockstep.client.simulation;

import java.util.List;
import java.util.Set;

/** What a simulated {@link Server} answers. A list is stored as its elements, each followed by a comma. */
final class Commands {

    /** The reply of a command that must wait: a paused write, or a {@code BLPOP} of an empty list. */
    static final Object NOT_YET = new Object();

    record Error(String text) {}

    private static final Set<String> READS = Set.of("GET", "MGET", "PTTL");

    private static final Set<String> WITHOUT_KEYS =
            Set.of("INFO", "PING", "CONFIG", "CLUSTER", "CLIENT", "PUBLISH", "WAIT", "ASKING", "READONLY");

    private static final Error UNKNOWN = new Error("ERR unknown command");

    private Commands() {}

    static boolean hasKeys(List<String> words) {
        return !WITHOUT_KEYS.contains(words.get(0));
    }

    /** Returns a text, null, a number, a list of texts, an {@link Error}, or {@link #NOT_YET}. */
    static Object execute(Server server, Socket socket, Socket.Request request) {
        List<String> words = request.words;
        boolean asking = socket.asking;
        Object reply = switch (words.get(0)) {
            case "INFO" -> info(server, socket, words.get(1));
            case "PING" -> server.loading ? loading() : "PONG";
            case "CONFIG" -> List.of();
            case "CLIENT" -> client(server, socket, words);
            case "CLUSTER" -> words.get(1).equals("NODES") ? server.clusterNodes() : server.clusterInfo();
            case "PUBLISH" -> 0L;
            case "WAIT" -> await(server, request);
            case "ASKING" -> "OK";
            case "READONLY" -> {
                socket.readsReplica = true;
                yield "OK";
            }
            default -> onKeys(server, socket, request);
        };
        socket.asking = reply == NOT_YET ? asking : words.get(0).equals("ASKING");
        return reply;
    }

    private static Object info(Server server, Socket socket, String section) {
        server.infos++;
        Endpoint.Shows shows = server.servers.shows();
        if (shows == Endpoint.Shows.NOTHING) {
            return UNKNOWN;
        }
        return switch (section) {
            case "server" -> shows == Endpoint.Shows.ROLE ? "redis_mode:standalone" : "run_id:" + socket.runId();
            case "clients" -> "connected_clients:" + server.sockets.size();
            default ->
                shows == Endpoint.Shows.HISTORY
                        ? server.infoText()
                        : server.isPrimary() || socket.isProxied() ? "role:master" : "role:slave";
        };
    }

    /** {@code WAIT} after a {@code PUBLISH}, which always needs new acknowledgements. */
    private static Object await(Server server, Socket.Request request) {
        if (!server.isPrimary()) {
            return new Error("ERR WAIT cannot be used with replica instances");
        }
        boolean first = !request.blocked;
        request.awaited = first ? server.offset : request.awaited;
        boolean hasTime = request.blocksFor(Long.parseLong(request.words.get(2)) / 1e3);
        long count = first ? 0 : server.askReplicasFor(request.awaited);
        return hasTime && count < Long.parseLong(request.words.get(1)) ? NOT_YET : (Object) count;
    }

    private static Error loading() {
        return new Error("LOADING Redis is loading the dataset in memory");
    }

    private static Object client(Server server, Socket socket, List<String> words) {
        if (server.servers.shows() == Endpoint.Shows.NOTHING) {
            return UNKNOWN;
        }
        switch (words.get(1)) {
            case "INFO":
                return "id=" + socket.id + " addr=client:" + socket.id;
            case "ID":
                return socket.id;
            case "TRACKING":
                socket.tracks = words.get(2).equals("ON");
                return "OK";
            default:
                long id = Long.parseLong(words.get(3));
                List<Socket> killed = (socket.isProxied() ? server.servers.all : List.of(server))
                        .stream()
                                .flatMap(each -> each.sockets.stream())
                                .filter(other -> other.id == id)
                                .toList();
                killed.forEach(Socket::closeAtServer);
                return (long) killed.size();
        }
    }

    private static Object onKeys(Server server, Socket socket, Socket.Request request) {
        List<String> words = request.words;
        String name = words.get(0);
        List<String> keys = words.subList(1, name.equals("MGET") || name.equals("UNLINK") ? words.size() : 2);
        boolean read = READS.contains(name);
        if (request.blocked && !server.isPrimary()) {
            return new Error(
                    "UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)");
        }
        Error redirect = server.owners.length == 0 ? null : redirect(server, socket, keys, read);
        if (redirect != null) {
            return redirect;
        }
        if (!read && !server.isPrimary()) {
            return new Error("READONLY You can't write against a read only replica.");
        }
        if (server.loading) {
            return loading();
        }
        if (!read && server.writesPaused) {
            return NOT_YET;
        }
        String key = keys.get(0);
        String old = server.value(key);
        if (read) {
            socket.track(key);
        }
        switch (name) {
            case "GET":
                return old;
            case "MGET":
                return keys.stream().map(server::value).toList();
            case "PTTL":
                return old == null ? -2L : -1L;
            case "PFCOUNT":
                return 0L;
            case "SET":
                request.write(key, words.get(2));
                return "OK";
            case "GETSET":
                request.write(key, words.get(2));
                return old;
            case "UNLINK":
                List<String> present =
                        keys.stream().filter(each -> server.value(each) != null).toList();
                present.forEach(each -> request.write(each, null));
                return (long) present.size();
            case "RPUSH":
                request.write(key, (old == null ? "" : old) + words.get(2) + ",");
                return server.value(key).chars().filter(letter -> letter == ',').count();
            case "BLPOP":
                if (old == null) {
                    return request.blocksFor(Double.parseDouble(words.get(2))) ? NOT_YET : List.of();
                }
                String[] parts = old.split(",", 2);
                request.write(key, parts[1].isEmpty() ? null : parts[1]);
                return List.of(key, parts[0]);
            default:
                throw new IllegalArgumentException("The simulated servers do not know " + name);
        }
    }

    /** As {@code getNodeByQuery} in Redis' cluster.c. */
    private static Error redirect(Server server, Socket socket, List<String> keys, boolean read) {
        if (server.clusterDown) {
            return new Error("CLUSTERDOWN The cluster is down");
        }
        int slot = Servers.slotOf(keys.get(0));
        boolean ours = server.owners[slot] == server.shard;
        boolean migrating = ours && server.migrating == slot;
        if (migrating || (server.importing == slot && socket.asking)) {
            long missing =
                    keys.stream().filter(key -> server.value(key) == null).count();
            if (migrating && missing == keys.size()) {
                return new Error("ASK " + slot + " " + server.migratingTo.address);
            }
            return missing > 0 && keys.size() > 1
                    ? new Error("TRYAGAIN Multiple keys request during rehashing of slot")
                    : null;
        }
        if (ours && (server.isPrimary() || (read && socket.readsReplica))) {
            return null;
        }
        return new Error(
                "MOVED " + slot + " " + (ours ? server.follows : server.primaries[server.owners[slot]]).address);
    }
}
