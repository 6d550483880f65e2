package dev.lockstep.sync.internal.backup.load;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.KeyText;
import dev.lockstep.format.internal.key.Staging;
import dev.lockstep.sync.internal.transfer.target.TargetNode;
import dev.lockstep.topology.NodeAddress;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.SequencedMap;
import java.util.function.Consumer;
import java.util.stream.IntStream;

/** Checks in a dry run that commands, and the strings that they build, fit the target's size limits. Confined to one thread. */
final class TargetSizeLimits {

    /** The lowest value to which either limit can be configured. */
    private static final long MIN_LIMIT_BYTES = 1 << 20;

    /** Shorter values of SET are not tracked, so that they do not displace the long ones. */
    private static final long MIN_TRACKED_BYTES = MIN_LIMIT_BYTES / 16;

    private static final int MAX_TRACKED_STRINGS = 10_000;

    private static final String MAX_BULK_LEN = "proto-max-bulk-len";
    private static final String QUERY_BUFFER_LIMIT = "client-query-buffer-limit";

    private record TrackedString(int database, long minBytes) {}

    private record NodeSetting(NodeAddress node, String name) {}

    private final Consumer<String> warnings;
    /** The limits in bytes; -1 if the node does not reveal the setting. */
    private final Map<NodeSetting, Long> limits = new HashMap<>();

    /** The most recently written strings by key, to follow their growth by APPEND. */
    private final SequencedMap<ByteBuffer, TrackedString> recentStrings =
            new LinkedHashMap<>(16, 0.75f, /* accessOrder= */ true);

    TargetSizeLimits(Consumer<String> warnings) {
        this.warnings = warnings;
    }

    /**
     * @param payloadBytes the size of a value, such as the payload of RESTORE, that is sent with the command but not held in it
     * @throws OperatorNeededException if the node will refuse the command
     */
    void checkArguments(TargetNode primary, RespCommand command, long payloadBytes)
            throws RetryLaterException, InterruptedException {
        long longest = payloadBytes;
        for (int i = 0; i < command.argCount() && command.totalBytes() > MIN_LIMIT_BYTES; i++) {
            longest = Math.max(longest, command.view(i).remaining());
        }
        requireWithinLimit(primary, command, longest, MAX_BULK_LEN);
        requireWithinLimit(primary, command, longest, QUERY_BUFFER_LIMIT);
    }

    /** As {@link #checkArguments}, for the string value that an AOF command produces. */
    void checkResultingString(TargetNode primary, int database, RespCommand command)
            throws RetryLaterException, InterruptedException {
        if (command.argEquals(0, "SETRANGE")) {
            requireWithinLimit(
                    primary, command, command.number(2) + command.view(3).remaining(), MAX_BULK_LEN);
        } else if (command.argEquals(0, "SETBIT")) {
            requireWithinLimit(primary, command, command.number(2) / Byte.SIZE + 1, MAX_BULK_LEN);
        } else if (command.argEquals(0, "APPEND")
                || (command.argEquals(0, "SET") && command.view(2).remaining() > MIN_TRACKED_BYTES)) {
            checkAndTrackLength(primary, database, command);
        } else if (command.argEquals(0, "SWAPDB")) {
            clearTrackedStrings();
        } else if (!recentStrings.isEmpty() && !command.argEquals(0, "PEXPIREAT")) {
            // Any other command may have replaced or deleted the strings that it names.
            IntStream.range(1, command.argCount()).forEach(index -> recentStrings.remove(command.view(index)));
        }
    }

    private void checkAndTrackLength(TargetNode primary, int database, RespCommand command)
            throws RetryLaterException, InterruptedException {
        ByteBuffer key = ByteBuffer.wrap(command.bytes(1));
        TrackedString before = recentStrings.get(key);
        long length = command.view(2).remaining();
        if (command.argEquals(0, "APPEND") && before != null && before.database() == database) {
            length += before.minBytes();
        }
        requireWithinLimit(primary, command, length, MAX_BULK_LEN);
        recentStrings.put(key, new TrackedString(database, length));
        if (recentStrings.size() > MAX_TRACKED_STRINGS) {
            recentStrings.pollFirstEntry();
        }
    }

    /** Call this when any string may have changed. */
    void clearTrackedStrings() {
        recentStrings.clear();
    }

    private void requireWithinLimit(TargetNode primary, RespCommand command, long length, String setting)
            throws RetryLaterException, InterruptedException {
        if (length <= MIN_LIMIT_BYTES) {
            return;
        }
        NodeSetting key = new NodeSetting(primary.address(), setting);
        Long limit = limits.get(key);
        if (limit == null) {
            String value = primary.connection().setting(setting);
            limit = value != null && value.matches("\\d{1,18}") ? Long.parseLong(value) : -1;
            limits.put(key, limit);
        }
        if (limit < 0 && setting.equals(MAX_BULK_LEN)) {
            warnings.accept("The files contain values larger than 1 MB. Cannot check whether " + primary.address()
                    + " accepts them, because it does not report " + MAX_BULK_LEN);
        } else if (limit >= 0 && length > limit) {
            throw new OperatorNeededException(
                    command.name() + " on the key '" + KeyText.abbreviate(Staging.finalNameOf(command.bytes(1)))
                            + "' sends " + length + " bytes, but " + primary.address() + " accepts at most "
                            + limit + " bytes. Raise its " + setting + ", or leave the key out with --exclude");
        }
    }
}
