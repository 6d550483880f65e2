package dev.lockstep.sync.internal.transfer.state;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.spool.Disk;
import dev.lockstep.topology.internal.FileText;
import dev.lockstep.topology.internal.OwnerOnly;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the {@link TargetIdentity} in a local file, the pin, so that a restarted copy does not overwrite another deployment at its target's
 * address. The file has a header, and one ID per line. Does nothing with {@code --no-pin-target}. Thread-safe.
 */
public final class TargetPin {

    private static final Logger LOG = LoggerFactory.getLogger(TargetPin.class);
    private static final String HEADER = "lockstep-target-pin 1";

    /** A line with this prefix is no ID, but the time at which the target was handed to the application. */
    private static final String ENDED = "ended ";

    private final ServerAccess target;
    private final CopyOptions options;
    private final Path file;

    /** The file's content; null if there is no file. */
    private @Nullable TargetIdentity pinned;

    /** The identity at the lease's last renewal. */
    private TargetIdentity latest = TargetIdentity.UNKNOWN;

    private boolean isSavingEnabled;
    private boolean saveFailed;

    /** @throws OperatorNeededException if the file cannot be read */
    public TargetPin(ServerAccess target, CopyOptions options) {
        this.target = target;
        this.options = options;
        this.file = options.pinFile(target.deployment()).toAbsolutePath();
        this.pinned = options.pinsTarget ? read(file) : null;
    }

    private static @Nullable TargetIdentity read(Path file) {
        if (Files.isRegularFile(file.getParent())) {
            throw new OperatorNeededException("Cannot use the spool directory " + file.getParent()
                    + ": it is a file. Choose a directory with --spool");
        }
        try {
            List<String> lines = Files.readAllLines(file);
            if (lines.size() < 2 || !lines.get(0).equals(HEADER)) {
                throw new IOException("expected '" + HEADER + "' and a list of IDs");
            }
            return new TargetIdentity(Set.copyOf(lines.subList(1, lines.size())));
        } catch (NoSuchFileException e) {
            return null;
        } catch (IOException e) {
            throw new OperatorNeededException(
                    "Cannot read the target's pin " + file + ": " + FileText.describeWithPath(e)
                            + ". Make sure that the target address points to the right server, then delete the file",
                    e);
        }
    }

    /** Why the copy must not write to the deployment whose slot 0 this node owns; null if it may. Changes nothing. */
    public synchronized @Nullable String rejectionReason(ServerConnection node)
            throws RetryLaterException, InterruptedException {
        // An empty deployment is always accepted. Its keys are checked before its IDs, since another process of this
        // copy that refills it stores the IDs first.
        if (pinned == null || !TargetIdentity.holdsKeys(target, node)) {
            return null;
        }
        if (pinned.matches(withStoredIds(TargetIdentity.ofServers(node, target.isSharded()), node))) {
            // The same target, but it may have been handed over. If it has a cut-over mark, that check reports it.
            String handOverRejection = findHandOverRejection(pinned);
            return handOverRejection != null && CutOverMark.read(node).isEmpty() ? handOverRejection : null;
        }
        return node
                + " is not the target that this sync copied to before, and already holds keys. Check which server the"
                + " target address points to. " + overwriteAdvice();
    }

    private @Nullable String findHandOverRejection(TargetIdentity identity) {
        return identity.ids().stream()
                .filter(id -> id.startsWith(ENDED))
                .map(id -> Instant.parse(id.substring(ENDED.length())))
                .filter(time -> time.isAfter(options.overwritesCutOverUpTo))
                .max(Comparator.naturalOrder())
                .map(time -> "Cannot sync: this target was handed to the application at " + time
                        + ", and holds its keys. Nothing was overwritten. Disable any automatic restart of this sync. To"
                        + " overwrite the target, add --existing replace --overwrite-cut-over " + time)
                .orElse(null);
    }

    /**
     * Records that a cut-over or a promotion has ended the copy, and stops saving. The cut-over mark in the target says the same, but does
     * not survive a flush, or a restart from an older snapshot.
     *
     * @param time not after the mark's, so that the same {@code --overwrite-cut-over} overrides both
     */
    public synchronized void onHandedOver(Instant time) {
        if (pinned != null) {
            Set<String> ids = new HashSet<>(pinned.ids());
            ids.add(ENDED + time.truncatedTo(ChronoUnit.SECONDS));
            latest = new TargetIdentity(ids);
            isSavingEnabled = true;
            save();
            isSavingEnabled = false;
        }
    }

    String overwriteAdvice() {
        return "To overwrite that server's data, " + (options.pinsTarget ? "delete " + file + " and " : "")
                + "restart sync with --existing replace";
    }

    /** Whether an earlier run has recorded a target. */
    public synchronized boolean exists() {
        return pinned != null;
    }

    /** Whether this run has not begun to write, and the last one wrote to another server process. Always false for a cluster. */
    public synchronized boolean isNewProcess(String runId) {
        return !isSavingEnabled && pinned != null && pinned.hasOnlyOtherRunId(runId);
    }

    synchronized OptionalLong dataId() {
        return pinned == null ? OptionalLong.empty() : pinned.dataId();
    }

    private TargetIdentity withStoredIds(TargetIdentity servers, ServerConnection node)
            throws RetryLaterException, InterruptedException {
        return servers.withStoredIds(
                node, options.selection.metadataKeys(), options.eventualMember().count());
    }

    /** Follows the target's restarts and failovers. The lease must just have been renewed on this connection. */
    synchronized void update(TargetIdentity servers, ServerConnection node)
            throws RetryLaterException, InterruptedException {
        if (options.pinsTarget) {
            latest = withStoredIds(servers, node);
            save();
        }
    }

    /** Writes the file from now on. Called once the copy has accepted its target, so that a refused start pins nothing. */
    public synchronized void activate() {
        isSavingEnabled = options.pinsTarget;
        save();
    }

    private void save() {
        if (!isSavingEnabled || latest.equals(pinned)) {
            return;
        }
        try {
            write(latest);
            pinned = latest;
            saveFailed = false;
        } catch (IOException e) {
            String message = "Cannot write the target's pin " + file + ": " + FileText.describeWithPath(e)
                    + ". Check the directory's permissions and free space, or choose another --spool";
            if (pinned == null) {
                throw new OperatorNeededException(message, e);
            }
            if (!saveFailed) {
                LOG.warn("{}. The target that was recorded earlier stays pinned", message);
            }
            saveFailed = true;
        }
    }

    private void write(TargetIdentity identity) throws IOException {
        OwnerOnly.createDirectories(options.spoolRoot.toAbsolutePath());
        String text = HEADER + "\n" + String.join("\n", new TreeSet<>(identity.ids())) + "\n";
        Disk.replaceAtomically(file, StandardCharsets.UTF_8.encode(text));
    }
}
