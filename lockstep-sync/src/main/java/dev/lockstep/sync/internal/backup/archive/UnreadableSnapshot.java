package dev.lockstep.sync.internal.backup.archive;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.file.Damage;
import dev.lockstep.format.internal.file.ServerFiles;
import dev.lockstep.format.internal.file.VerifiedServerData;
import dev.lockstep.topology.Message;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * A shard's latest snapshot, if a restore cannot read it. It begins no run, so that it displaces none. It is kept, since a server or a
 * later Lockstep may read it. While it exists, the backup counts as damaged.
 */
final class UnreadableSnapshot {

    private final Path file;
    private final Path reasonFile;

    UnreadableSnapshot(Path shardFolder) {
        this.file = shardFolder.resolve("unreadable.rdb");
        this.reasonFile = shardFolder.resolve("unreadable.txt");
    }

    /**
     * Reads a new snapshot as a restore does. If that succeeds, it deletes the unreadable one.
     *
     * @throws UnreadableDataException if it fails; the new snapshot has then replaced the unreadable one
     */
    void check(Path snapshot) throws IOException, InterruptedException {
        Optional<String> reason = findProblem(snapshot);
        if (reason.isEmpty()) {
            Files.deleteIfExists(file);
            Files.deleteIfExists(reasonFile);
            return;
        }
        String line = ChecksummedText.toSingleLine(reason.get().replace(snapshot.toString(), "the file"));
        ChecksummedText.write(reasonFile, List.of(line));
        PrivateFiles.rename(snapshot, file);
        throw new UnreadableDataException(message(line).toString());
    }

    private static Optional<String> findProblem(Path snapshot) throws InterruptedException {
        try (VerifiedServerData data = new VerifiedServerData(ServerFiles.ofFile(snapshot))) {
            data.verify(_ -> {});
            return Optional.ofNullable(data.damage()).map(Damage::toString);
        } catch (OperatorNeededException e) {
            return Optional.of(e.reason());
        }
    }

    /** Empty if the shard has none. */
    Optional<Message> describe() {
        if (!Files.exists(file)) {
            return Optional.empty();
        }
        try {
            return Optional.of(message(String.join(" ", ChecksummedText.read(reasonFile))));
        } catch (IOException | IllegalArgumentException e) {
            return Optional.of(message("see the log of the backup"));
        }
    }

    private Message message(String reason) {
        return Message.of("sync.backup.snapshot-unreadable", file, reason);
    }
}
