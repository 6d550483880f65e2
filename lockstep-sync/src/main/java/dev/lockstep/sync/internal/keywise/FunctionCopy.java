package dev.lockstep.sync.internal.keywise;

import static dev.lockstep.sync.internal.command.Resp.ascii;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.SharedLibraries;
import dev.lockstep.sync.internal.sink.TargetNodes;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.topology.internal.ErrorCode;
import java.util.Arrays;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/** Makes the target's libraries of functions equal to the source's. No feed reports their changes. Thread-safe. */
final class FunctionCopy {

    private static final CommandWords LIST = CommandWords.of("FUNCTION", "LIST", "WITHCODE");

    private final List<Share> shares;
    private final CopyContext context;

    /** One worker at a time changes the target's libraries. */
    private final ReentrantLock lock = new ReentrantLock();

    /** What each worker has last seen at its primaries. Guarded by the lock. */
    private final IdentityHashMap<Share, Map<String, byte[]>> seen = new IdentityHashMap<>();

    FunctionCopy(List<Share> shares, CopyContext context) {
        this.shares = shares;
        this.context = context;
    }

    /** Reads the libraries at one worker's primaries. The target gets those of all workers, once each has read its own. */
    void run(Share share, SourcePrimaries source, TargetNodes target) throws RetryLaterException, InterruptedException {
        if (!context.selection().hasSourceSlot(0)) {
            return; // another member copies them
        }
        Map<String, byte[]> own = read(source);
        lock.lockInterruptibly();
        try {
            seen.compute(share, (same, before) -> own);
            if (seen.size() == shares.size()) {
                Map<String, byte[]> wanted = new TreeMap<>();
                shares.forEach(each -> seen.getOrDefault(each, Map.of()).forEach(wanted::putIfAbsent));
                write(target, wanted);
            }
        } finally {
            lock.unlock();
        }
    }

    /** Null if the source does not show its libraries. */
    private @Nullable Map<String, byte[]> read(SourcePrimaries source)
            throws RetryLaterException, InterruptedException {
        Map<String, byte[]> wanted = new TreeMap<>();
        for (Reply reply : source.askAll(LIST)) {
            if (reply instanceof Reply.Failure failure) {
                if (failure.isPassing()) {
                    throw new RetryLaterException("the source answered FUNCTION LIST with: " + failure.text());
                }
                if (failure.is(ErrorCode.NOPERM)) {
                    context.leftOut()
                            .accept(
                                    "Libraries of functions are not copied, because the source's user may not list them."
                                            + " If the source has any, grant +function|list");
                }
                return null;
            }
            libraries(reply).forEach(wanted::putIfAbsent);
        }
        return wanted;
    }

    private static void write(TargetNodes target, Map<String, byte[]> wanted)
            throws RetryLaterException, InterruptedException {
        for (ServerConnection node : target.connections()) {
            // A target that lacks FUNCTION is an error only if the source has libraries.
            Map<String, byte[]> present = libraries(wanted.isEmpty() ? node.askOrError(LIST) : node.ask(LIST));
            if (target.own().isNamed()) {
                present.keySet().retainAll(wanted.keySet()); // the others may belong to other copies
                for (Map.Entry<String, byte[]> library : wanted.entrySet()) {
                    if (!Arrays.equals(library.getValue(), present.get(library.getKey()))) {
                        SharedLibraries.admit(target, library.getValue());
                    }
                }
            }
            makeEqual(node, present, wanted);
        }
    }

    private static void makeEqual(ServerConnection node, Map<String, byte[]> present, Map<String, byte[]> wanted)
            throws RetryLaterException, InterruptedException {
        for (String name : present.keySet()) {
            if (!wanted.containsKey(name)) {
                node.ask("FUNCTION", "DELETE", name);
            }
        }
        Map<String, byte[]> refused = new TreeMap<>();
        for (Map.Entry<String, byte[]> library : wanted.entrySet()) {
            if (!Arrays.equals(library.getValue(), present.get(library.getKey()))
                    && node.askOrError(load(library.getValue())) instanceof Reply.Failure) {
                refused.put(library.getKey(), library.getValue());
            }
        }
        // A function may have moved between libraries, and the old version of the other library still holds its name.
        for (String name : refused.keySet()) {
            if (present.containsKey(name)) {
                node.ask("FUNCTION", "DELETE", name);
            }
        }
        for (byte[] code : refused.values()) {
            node.ask(load(code));
        }
    }

    private static CommandWords load(byte[] code) {
        return CommandWords.of(ascii("FUNCTION"), ascii("LOAD"), ascii("REPLACE"), code);
    }

    /** The code of each library by its name. */
    private static Map<String, byte[]> libraries(Reply list) {
        Map<String, byte[]> libraries = new HashMap<>();
        for (Reply library : list.elements()) {
            String name = library.field("library_name").string();
            byte[] code = library.field("library_code").bytes();
            if (name != null && code != null) {
                libraries.put(name, code);
            }
        }
        return libraries;
    }
}
