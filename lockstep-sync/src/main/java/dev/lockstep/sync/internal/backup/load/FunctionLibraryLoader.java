package dev.lockstep.sync.internal.backup.load;

import static dev.lockstep.format.internal.command.Resp.ascii;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.rdb.LibraryPayload;
import dev.lockstep.format.internal.rdb.RdbFormat;
import dev.lockstep.sync.Existing;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.state.CopyOptions;
import dev.lockstep.sync.internal.transfer.target.TargetAccess;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import dev.lockstep.topology.internal.ErrorCode;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Loads the function libraries found in RDB and AOF files. {@link #check} decides by the {@code --existing} policy which libraries the
 * target gets, and probes that; {@link #load} then applies the decision. Confined to one thread.
 */
final class FunctionLibraryLoader {

    /* FUNCTION RESTORE compiles all libraries first, and changes nothing if one fails. So a payload that ends with a deliberately invalid
     * library is a dry run of those before it, including name conflicts between their functions. */

    private static final byte[] INVALID_LIBRARY = ascii("lockstep only tries these libraries");
    private static final String INVALID_LIBRARY_ERROR = "Missing library metadata";

    /** What FUNCTION RESTORE does with the target's libraries. */
    private enum RestorePolicy {
        APPEND,
        FLUSH
    }

    private final TargetAccess targetAccess;
    private final Consumer<String> warnings;
    private final Existing existing;
    private Map<String, byte[]> librariesToLoad = new LinkedHashMap<>();

    /** Null to skip FUNCTION RESTORE. */
    private @Nullable RestorePolicy restorePolicy;

    FunctionLibraryLoader(TargetAccess targetAccess, CopyOptions options, Consumer<String> warnings) {
        this.targetAccess = targetAccess;
        this.warnings = warnings;
        this.existing = options.existing;
    }

    /**
     * Decides which libraries to load, and with which FUNCTION RESTORE policy. KEEP adds only the missing libraries. FAIL does so too, but
     * refuses other code under the same name. The other policies replace all libraries. A filtered load adds them only to a target with
     * none.
     *
     * @param librariesByServer for each server, the libraries that exist at the end of its files
     * @throws OperatorNeededException if the target will refuse the libraries
     */
    void check(TargetNodes primaries, List<Map<String, byte[]>> librariesByServer)
            throws RetryLaterException, InterruptedException {
        librariesByServer.forEach(librariesToLoad::putAll);
        boolean isPartialLoad = !targetAccess.selection().isAll();
        if (!targetAccess.format().supports(RdbFormat.REDIS_7)) {
            if (!librariesToLoad.isEmpty() && !isPartialLoad) {
                throw new OperatorNeededException("The files contain the function libraries " + names(librariesToLoad)
                        + ", but the target does not support functions. Use Redis 7.0 or later as the target."
                        + " Alternatively, add any key filter, such as --exclude 'lockstep:*': a filtered load skips the"
                        + " libraries");
            }
            warnOfSkipping("the target does not support functions. They require Redis 7.0 or later");
            return;
        }
        Map<String, byte[]> atTarget = librariesOf(primaries);
        if (isPartialLoad && (atTarget == null || !atTarget.isEmpty())) {
            // Applications may be using the target, so its libraries must not be replaced with older code.
            warnOfSkipping("the target already has libraries and this is a partial load (keys are filtered or mapped)");
        } else if (existing == Existing.KEEP) {
            selectMissingLibraries(primaries, atTarget == null ? Map.of() : atTarget);
        } else {
            selectAllLibraries(primaries, atTarget, librariesByServer);
        }
    }

    private void warnOfSkipping(String reason) {
        if (!librariesToLoad.isEmpty()) {
            warnings.accept("Skipping the function libraries in the files, because " + reason);
        }
    }

    /** @param atTarget null if the user may not list them */
    private void selectAllLibraries(
            TargetNodes primaries, @Nullable Map<String, byte[]> atTarget, List<Map<String, byte[]>> librariesByServer)
            throws RetryLaterException, InterruptedException {
        Map<String, byte[]> targetLibraries = atTarget == null ? Map.of() : atTarget;
        boolean replacesAll = existing != Existing.FAIL;
        if (!replacesAll) {
            requireSameCode(targetLibraries);
        }
        Map<String, byte[]> kept = replacesAll ? Map.of() : targetLibraries;
        boolean mayChange = !librariesToLoad.isEmpty() || (replacesAll && !targetLibraries.isEmpty());
        String error = mayChange ? findRestoreError(primaries, kept, librariesToLoad) : null;
        // If the shards' libraries conflict with each other, fall back to the first shard's.
        if (error != null
                && !librariesToLoad.keySet().equals(librariesByServer.getFirst().keySet())
                && findRestoreError(primaries, kept, librariesByServer.getFirst()) == null) {
            warnings.accept("The shards had conflicting function libraries (" + error
                    + "). Only the first shard's libraries are loaded");
            librariesToLoad = librariesByServer.getFirst();
            error = null;
        }
        // An error is fatal unless there is nothing to load. FUNCTION RESTORE runs only to add or remove a library.
        Map<String, byte[]> onlyAtTarget = new LinkedHashMap<>(targetLibraries);
        onlyAtTarget.keySet().removeAll(librariesToLoad.keySet());
        if (error != null && librariesToLoad.isEmpty()) {
            warnings.accept("Cannot remove the target's function libraries " + names(onlyAtTarget) + ": " + error
                    + ". They are not in the files, but will remain on the target");
        } else if (error != null) {
            throw new OperatorNeededException(
                    "The target rejects the function libraries " + names(librariesToLoad) + ": " + error
                            + (error.contains("already exists") && !replacesAll
                                    ? ". A library on the target already defines this function. Delete that library,"
                                            + " or use --existing replace to replace all of the target's libraries"
                                    : ". Check that the target's version supports their code, and that the user has"
                                            + " +function|restore"));
        } else if (replacesAll && !onlyAtTarget.isEmpty()) {
            warnings.accept("The target's function libraries " + names(onlyAtTarget)
                    + " will be removed, because they are not in the files");
            restorePolicy = RestorePolicy.FLUSH;
        } else if (!librariesToLoad.isEmpty()) {
            restorePolicy = replacesAll ? RestorePolicy.FLUSH : RestorePolicy.APPEND;
        } else if (replacesAll && atTarget == null) {
            warnings.accept("The files contain no function libraries. Any libraries on the target are kept,"
                    + " because the target user is not allowed to list them");
        }
    }

    private void requireSameCode(Map<String, byte[]> atTarget) {
        Map<String, byte[]> differing = new LinkedHashMap<>(atTarget);
        differing
                .entrySet()
                .removeIf(library -> Arrays.equals(
                        library.getValue(), librariesToLoad.getOrDefault(library.getKey(), library.getValue())));
        if (!differing.isEmpty()) {
            throw new OperatorNeededException(
                    "The target has other code than the files for the function libraries " + names(differing)
                            + ". To keep the target's, use --existing keep. To overwrite them, use --existing replace");
        }
    }

    private void selectMissingLibraries(TargetNodes primaries, Map<String, byte[]> atTarget)
            throws RetryLaterException, InterruptedException {
        Map<String, byte[]> missing = new LinkedHashMap<>();
        for (Map.Entry<String, byte[]> library : librariesToLoad.entrySet()) {
            if (!atTarget.containsKey(library.getKey())) {
                missing.put(library.getKey(), library.getValue());
                String error = findRestoreError(primaries, atTarget, missing);
                if (error != null) {
                    missing.remove(library.getKey());
                    warnings.accept("Skipping the function library " + library.getKey() + ": " + error);
                }
            }
        }
        librariesToLoad = missing;
        restorePolicy = missing.isEmpty() ? null : RestorePolicy.APPEND;
    }

    /** The libraries of all primaries; null if the user may not list them. */
    private static @Nullable Map<String, byte[]> librariesOf(TargetNodes primaries)
            throws RetryLaterException, InterruptedException {
        Map<String, byte[]> codes = new LinkedHashMap<>();
        for (ServerConnection node : primaries.connections()) {
            Reply libraries = node.callOrError("FUNCTION", "LIST", "WITHCODE");
            if (libraries instanceof Reply.Failure failure && failure.is(ErrorCode.NOPERM)) {
                return null;
            }
            for (Reply library : libraries.elements()) {
                byte[] code = library.field("library_code").bytes();
                if (code != null) {
                    codes.put(FunctionLibraryTracker.libraryName(code), code);
                }
            }
        }
        return codes;
    }

    /** Dry-runs FUNCTION RESTORE of the kept and the added libraries on each primary. Returns the first permanent error, or null. */
    private @Nullable String findRestoreError(
            TargetNodes primaries, Map<String, byte[]> kept, Map<String, byte[]> added)
            throws RetryLaterException, InterruptedException {
        Map<String, byte[]> all = new LinkedHashMap<>(kept);
        all.putAll(added);
        List<byte[]> codes = new ArrayList<>(all.values());
        codes.add(INVALID_LIBRARY);
        for (ServerConnection node : primaries.connections()) {
            if (node.callOrError(restoreCommand(codes, RestorePolicy.APPEND)) instanceof Reply.Failure failure
                    && !failure.text().contains(INVALID_LIBRARY_ERROR)) {
                if (!failure.isTransient()) {
                    return node + " returned " + failure.text();
                }
                warnings.accept("Cannot check in advance whether " + node + " accepts the function libraries: "
                        + failure.text());
            }
        }
        return null;
    }

    void load(TargetNodes primaries) throws RetryLaterException, InterruptedException {
        if (restorePolicy == null) {
            return;
        }
        for (ServerConnection node : primaries.connections()) {
            if (restorePolicy == RestorePolicy.FLUSH) {
                node.call(restoreCommand(librariesToLoad.values(), restorePolicy));
                continue;
            }
            // Append them singly: an application or an earlier attempt may have loaded one since the check.
            for (byte[] code : librariesToLoad.values()) {
                RespCommand restore = restoreCommand(List.of(code), restorePolicy);
                node.callInDatabase(0, List.of(restore), error -> error.text().contains("already exists"));
            }
        }
    }

    private static RespCommand restoreCommand(Collection<byte[]> codes, RestorePolicy policy) {
        return RespCommand.of(ascii("FUNCTION"), ascii("RESTORE"), LibraryPayload.of(codes), ascii(policy.name()));
    }

    private static String names(Map<String, byte[]> libraries) {
        return "'" + String.join("', '", libraries.keySet()) + "'";
    }
}
