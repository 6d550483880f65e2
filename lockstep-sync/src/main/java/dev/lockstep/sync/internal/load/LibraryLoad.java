package dev.lockstep.sync.internal.load;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.Existing;
import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.TargetNodes;
import dev.lockstep.sync.internal.rdb.LibraryPayload;
import dev.lockstep.sync.internal.rdb.RdbFormat;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.internal.ErrorCode;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Decides which function libraries a target gets, tries that, and then changes them in one step. Confined to one thread. */
final class LibraryLoad {

    /* FUNCTION RESTORE builds all libraries aside, and changes nothing if one of them fails. So a payload whose last library cannot be
     * built is a trial of those before it, also of their functions' names. */

    private static final byte[] NO_LIBRARY = ascii("lockstep only tries these libraries");
    private static final String NO_LIBRARY_ERROR = "Missing library metadata";

    private final CopyContext context;
    private final Existing existing;
    private Map<String, byte[]> wanted = new LinkedHashMap<>();

    /** How FUNCTION RESTORE treats the target's libraries; null to leave it out. */
    private @Nullable String policy;

    LibraryLoad(CopyContext context) {
        this.context = context;
        this.existing = context.options().existing;
    }

    /**
     * @param servers the libraries of each at the end of its files
     * @throws OperatorNeededException if the target will refuse them
     */
    void check(TargetNodes primaries, List<Map<String, byte[]>> servers)
            throws RetryLaterException, InterruptedException {
        servers.forEach(wanted::putAll);
        if (!context.targetFormat().knows(RdbFormat.REDIS_7)) {
            if (!wanted.isEmpty() && context.selection().isAll()) {
                throw new OperatorNeededException(
                        "The files have the function libraries " + wanted.keySet()
                                + ", and a server before 7.0 has no functions."
                                + " Choose a newer target. To load only the keys, give a selection such as --exclude 'lockstep:*'");
            } else if (!wanted.isEmpty()) {
                warn("The function libraries of the files are left out, because a server before 7.0 has no functions");
            }
            return;
        }
        Map<String, byte[]> atTarget = librariesOf(primaries);
        if (!context.selection().isAll() && (atTarget == null || !atTarget.isEmpty())) {
            // Applications may be using such a target, and must not get the code of an earlier time.
            if (!wanted.isEmpty()) {
                warn(
                        "The function libraries of the files are left out, because the target has libraries, and the options select or map keys");
            }
            return;
        }
        Map<String, byte[]> others = new LinkedHashMap<>(atTarget == null ? Map.of() : atTarget);
        if (existing == Existing.KEEP) {
            checkMissing(primaries, others);
            return;
        }
        boolean replacesAll = existing != Existing.FAIL;
        String refusal = wanted.isEmpty() && (!replacesAll || others.isEmpty())
                ? null
                : trial(primaries, replacesAll ? Map.of() : others, wanted);
        if (refusal != null
                && !wanted.keySet().equals(servers.get(0).keySet())
                && trial(primaries, replacesAll ? Map.of() : others, servers.get(0)) == null) {
            warn("The shards had function libraries that do not go together (" + refusal
                    + "). The target gets those of the first shard");
            wanted = servers.get(0);
            refusal = null;
        }
        others.keySet().removeAll(wanted.keySet());
        if (refusal != null && wanted.isEmpty()) {
            warn("The target keeps its function libraries " + others.keySet() + ", which the files do not have: "
                    + refusal);
        } else if (refusal != null) {
            throw new OperatorNeededException(
                    "The target refuses the function libraries " + wanted.keySet() + ": " + refusal
                            + (refusal.contains("already exists") && !replacesAll
                                    ? ". Delete the target's library that has this function, or use --existing replace, which removes it"
                                    : ". Expected a target that runs their code, and a user with +function|restore"));
        } else if (replacesAll && !others.isEmpty()) {
            warn("The target loses its function libraries " + others.keySet() + ", which the files do not have");
            policy = "FLUSH";
        } else if (!wanted.isEmpty()) {
            policy = replacesAll ? "FLUSH" : "REPLACE";
        } else if (replacesAll && atTarget == null) {
            warn("The files have no function library. Any of the target stay, since its user may not list them");
        }
    }

    private void checkMissing(TargetNodes primaries, Map<String, byte[]> atTarget)
            throws RetryLaterException, InterruptedException {
        Map<String, byte[]> missing = new LinkedHashMap<>();
        for (Map.Entry<String, byte[]> library : wanted.entrySet()) {
            if (!atTarget.containsKey(library.getKey())) {
                missing.put(library.getKey(), library.getValue());
                String refusal = trial(primaries, atTarget, missing);
                if (refusal != null) {
                    missing.remove(library.getKey());
                    warn("The function library " + library.getKey() + " is left out: " + refusal);
                }
            }
        }
        wanted = missing;
        policy = missing.isEmpty() ? null : "APPEND";
    }

    /** The libraries of all primaries; null if the user may not list them. */
    private static @Nullable Map<String, byte[]> librariesOf(TargetNodes primaries)
            throws RetryLaterException, InterruptedException {
        Map<String, byte[]> codes = new LinkedHashMap<>();
        for (ServerConnection node : primaries.connections()) {
            Reply libraries = node.askOrError("FUNCTION", "LIST", "WITHCODE");
            if (libraries instanceof Reply.Failure failure && failure.is(ErrorCode.NOPERM)) {
                return null;
            }
            for (Reply library : libraries.elements()) {
                byte[] code = library.field("library_code").bytes();
                if (code != null) {
                    codes.put(FileLibraries.name(code), code);
                }
            }
        }
        return codes;
    }

    /** Why a primary cannot hold these libraries together; null if all can. */
    private @Nullable String trial(TargetNodes primaries, Map<String, byte[]> staying, Map<String, byte[]> added)
            throws RetryLaterException, InterruptedException {
        Map<String, byte[]> all = new LinkedHashMap<>(staying);
        all.putAll(added);
        List<byte[]> codes = new ArrayList<>(all.values());
        codes.add(NO_LIBRARY);
        for (ServerConnection node : primaries.connections()) {
            if (node.askOrError(restore(codes, "APPEND")) instanceof Reply.Failure failure
                    && !failure.text().contains(NO_LIBRARY_ERROR)) {
                if (!failure.isPassing()) {
                    return node + " answered: " + TargetRights.withoutArguments(failure);
                }
                warn("The function libraries could not be tried: " + node + " answered: " + failure.text());
            }
        }
        return null;
    }

    void load(TargetNodes primaries) throws RetryLaterException, InterruptedException {
        if (policy == null) {
            return;
        }
        for (ServerConnection node : primaries.connections()) {
            if (!policy.equals("APPEND")) {
                node.ask(restore(wanted.values(), policy));
                continue;
            }
            // An application may have loaded one since the check, and so may an earlier attempt.
            for (byte[] code : wanted.values()) {
                CommandWords restore = restore(List.of(code), policy);
                node.askIn(0, List.of(restore), error -> error.text().contains("already exists"));
            }
        }
    }

    private static CommandWords restore(Collection<byte[]> codes, String policy) {
        return CommandWords.of(ascii("FUNCTION"), ascii("RESTORE"), LibraryPayload.of(codes), ascii(policy));
    }

    private void warn(String text) {
        context.leftOut().accept(text);
    }
}
