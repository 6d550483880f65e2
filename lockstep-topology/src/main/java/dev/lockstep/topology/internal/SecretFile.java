package dev.lockstep.topology.internal;

import dev.lockstep.topology.Message;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.CodingErrorAction;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads a secret from the first line of a file, such as a mounted container secret. Error messages never contain the
 * secret.
 */
public final class SecretFile {
    /* A user who may write the file decides which password is sent next, so a file that others may write is refused. A file that
     * others may read is accepted, since the application often has no choice: Kubernetes mounts secrets as 0644, and as 0440 for the
     * group of a pod that is not root. */

    private static final Logger LOG = LoggerFactory.getLogger(SecretFile.class);
    private static final int MAX_BYTES = 64 << 10;
    private static final Set<Path> WARNED_FILES = ConcurrentHashMap.newKeySet();

    private final String option;
    private final Path file;
    private final String alternativeHint;

    /**
     * Creates a reader without opening the file.
     *
     * @param option the option that named the file, for messages
     * @param alternativeHint another way to supply a secret that a file cannot hold, completing the advice "give it ..."; empty if there is
     *     none
     */
    public SecretFile(String option, Path file, String alternativeHint) {
        this.option = option;
        this.file = file;
        this.alternativeHint = alternativeHint;
    }

    /**
     * Reads the secret, as it is now.
     *
     * @throws IllegalArgumentException if there is none, or others could have put it there
     */
    public String read() {
        try {
            checkPermissions();
            byte[] bytes;
            try (InputStream content = Files.newInputStream(file)) {
                bytes = content.readNBytes(MAX_BYTES + 1);
            }
            if (bytes.length > MAX_BYTES) {
                throw invalid(Message.of("topology.secret.too-large", this));
            }
            return parseSecret(FileText.decode(bytes, CodingErrorAction.REPORT));
        } catch (CharacterCodingException _) {
            throw invalid(Message.of("topology.secret.not-utf8", this));
        } catch (IOException e) {
            throw new Failures.InvalidInput(
                    Message.of("topology.secret.unreadable", this, FileText.describeFailure(e)), e);
        }
    }

    private void checkPermissions() throws IOException {
        if (!OwnerOnly.isPosix(file)) {
            return;
        }
        Set<PosixFilePermission> permissions = Files.getPosixFilePermissions(file);
        String text = PosixFilePermissions.toString(permissions);
        if (permissions.contains(PosixFilePermission.GROUP_WRITE)
                || permissions.contains(PosixFilePermission.OTHERS_WRITE)) {
            throw invalid(Message.of("topology.secret.writable", this, text, RedisCli.quoted(file.toString())));
        }
        if (permissions.contains(PosixFilePermission.OTHERS_READ)
                && WARNED_FILES.add(file.toAbsolutePath().normalize())) {
            LOG.warn(
                    "{} has permissions {}, so every user of this machine can read the password; run: chmod o-r {}"
                            + " (in Kubernetes, set defaultMode: 0440 for the volume)",
                    this,
                    text,
                    RedisCli.quoted(file.toString()));
        }
    }

    private String parseSecret(String text) {
        String secret = text.lines().findFirst().orElse("");
        if (secret.isBlank()) {
            throw invalid(
                    text.isBlank()
                            ? Message.of("topology.secret.empty", this)
                            : Message.of("topology.secret.empty-line", this));
        }
        if (secret.indexOf('\0') >= 0) {
            throw invalid(Message.of("topology.secret.nul", this));
        }
        char last = secret.charAt(secret.length() - 1);
        if (Character.isWhitespace(last) || Character.isSpaceChar(last)) {
            throw invalid(
                    alternativeHint.isEmpty()
                            ? Message.of("topology.secret.trailing-space", this)
                            : Message.of("topology.secret.trailing-space-or-hint", this, alternativeHint));
        }
        return secret;
    }

    private static IllegalArgumentException invalid(Message message) {
        return new Failures.InvalidInput(message, null);
    }

    /** The option and the name of the file. */
    @Override
    public String toString() {
        return option + " " + file;
    }
}
