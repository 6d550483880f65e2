package dev.lockstep.sync.internal.copy.keywise;

import static dev.lockstep.format.internal.command.Resp.ascii;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.transfer.apply.FunctionLibraries;
import dev.lockstep.sync.internal.transfer.apply.SharedLibraries;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.internal.ErrorCode;
import java.util.Arrays;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Makes the target's function libraries equal to the source's in a key-by-key copy. Key notifications do not cover functions, so they are
 * listed and compared. Each worker thread reads the primaries of its own partition of the source. Thread-safe.
 */
final class FunctionLibraryCopier {

    private static final RespCommand LIST = RespCommand.of("FUNCTION", "LIST", "WITHCODE");

    private final List<WorkerPartition> partitions;
    private final KeySelection selection;
    private final Consumer<String> warnings;

    /** One worker at a time changes the target's libraries. */
    private final ReentrantLock lock = new ReentrantLock();

    /** The code of each library, by name, as each worker has last seen it at its primaries. Guarded by the lock. */
    private final IdentityHashMap<WorkerPartition, Map<String, byte[]>> librariesByWorker = new IdentityHashMap<>();

    FunctionLibraryCopier(List<WorkerPartition> partitions, KeySelection selection, Consumer<String> warnings) {
        this.partitions = partitions;
        this.selection = selection;
        this.warnings = warnings;
    }

    /** Reads the libraries at one worker's primaries. Once every worker has done so, writes the union of their libraries to the target. */
    void copy(WorkerPartition partition, SourcePrimaries source, TargetNodes target)
            throws RetryLaterException, InterruptedException {
        if (!selection.hasSourceSlot(0)) {
            return; // if several processes share the copy, the one with slot 0 copies libraries
        }
        Map<String, byte[]> libraries = read(source);
        lock.lockInterruptibly();
        try {
            if (libraries == null) {
                librariesByWorker.remove(partition); // without this worker's list, the union could lack a library
                return;
            }
            librariesByWorker.put(partition, libraries);
            if (librariesByWorker.size() == partitions.size()) {
                Map<String, byte[]> wanted = new TreeMap<>();
                partitions.forEach(
                        other -> librariesByWorker.getOrDefault(other, Map.of()).forEach(wanted::putIfAbsent));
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
        for (Reply reply : source.executeOnAll(LIST)) {
            if (reply instanceof Reply.Failure failure) {
                if (failure.isTransient()) {
                    throw new RetryLaterException(Message.of("sync.source.functions-rejected", failure.text()));
                }
                if (failure.is(ErrorCode.NOPERM)) {
                    warnings.accept(
                            "Function libraries are not copied, because the source user has no permission to list"
                                    + " them. If the source has any, grant +function|list");
                }
                return null;
            }
            FunctionLibraries.parse(reply).forEach(wanted::putIfAbsent);
        }
        return wanted;
    }

    private static void write(TargetNodes target, Map<String, byte[]> wanted)
            throws RetryLaterException, InterruptedException {
        for (ServerConnection node : target.connections()) {
            // A target that lacks FUNCTION is an error only if the source has libraries.
            Map<String, byte[]> present =
                    FunctionLibraries.parse(wanted.isEmpty() ? node.callOrError(LIST) : node.call(LIST));
            if (target.selection().sharesTarget()) {
                present.keySet().retainAll(wanted.keySet()); // the other libraries are not this copy's to delete
                for (Map.Entry<String, byte[]> library : wanted.entrySet()) {
                    if (!Arrays.equals(library.getValue(), present.get(library.getKey()))) {
                        // Throws if the target has other code under this name, and this copy did not load it.
                        SharedLibraries.claimLibrary(target, library.getValue());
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
                node.call("FUNCTION", "DELETE", name);
            }
        }
        Map<String, byte[]> refused = new TreeMap<>();
        for (Map.Entry<String, byte[]> library : wanted.entrySet()) {
            if (!Arrays.equals(library.getValue(), present.get(library.getKey()))
                    && node.callOrError(loadCommand(library.getValue())) instanceof Reply.Failure) {
                refused.put(library.getKey(), library.getValue());
            }
        }
        // A load is refused if a function has moved here from another library, whose old version still has it. So
        // delete the old versions of all refused libraries, and then load them again.
        for (String name : refused.keySet()) {
            if (present.containsKey(name)) {
                node.call("FUNCTION", "DELETE", name);
            }
        }
        for (byte[] code : refused.values()) {
            node.call(loadCommand(code));
        }
    }

    private static RespCommand loadCommand(byte[] code) {
        return RespCommand.of(ascii("FUNCTION"), ascii("LOAD"), ascii("REPLACE"), code);
    }
}
