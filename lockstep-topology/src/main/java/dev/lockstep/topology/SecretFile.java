package dev.lockstep.topology;

import dev.lockstep.topology.internal.FileText;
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

/** A file whose first line is a secret, as people write it and as containers mount it. No message has the secret in it. */
public final class SecretFile {
    /* A user who may write the file decides which password is sent next, so a file that others may write is refused. A file that
     * others may read is accepted, since the application often has no choice: Kubernetes mounts secrets as 0644, and as 0440 for the
     * group of a pod that is not root. */

    private static final Logger LOG = LoggerFactory.getLogger(SecretFile.class);
    private static final int LONGEST = 64 << 10;
    private static final Set<Path> WARNED = ConcurrentHashMap.newKeySet();

    private final String option;
    private final Path file;
    private final String otherWay;

    /**
     * A file that is not read yet.
     *
     * @param option what named the file, for messages
     * @param otherWay for messages, how else to give a secret that a file cannot hold: what follows "give it". Empty if
     *     there is no other way
     */
    public SecretFile(String option, Path file, String otherWay) {
        this.option = option;
        this.file = file;
        this.otherWay = otherWay;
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
                bytes = content.readNBytes(LONGEST + 1);
            }
            if (bytes.length > LONGEST) {
                throw bad("is longer than 64 KiB; expected a file with a password on its first line");
            }
            return secretIn(FileText.decode(bytes, CodingErrorAction.REPORT));
        } catch (CharacterCodingException e) {
            throw bad("is not text in UTF-8, and has no byte order mark that names another encoding; save it as UTF-8");
        } catch (IOException e) {
            throw new IllegalArgumentException(
                    this + " cannot be read: " + FileText.trouble(e)
                            + "; expected a file with a password on its first line",
                    e);
        }
    }

    private void checkPermissions() throws IOException {
        if (!file.getFileSystem().supportedFileAttributeViews().contains("posix")) {
            return;
        }
        Set<PosixFilePermission> permissions = Files.getPosixFilePermissions(file);
        String text = PosixFilePermissions.toString(permissions);
        if (permissions.contains(PosixFilePermission.GROUP_WRITE)
                || permissions.contains(PosixFilePermission.OTHERS_WRITE)) {
            throw bad("has permissions " + text + ", so others than its owner can change it; run: chmod go-w "
                    + RedisCli.quoted(file.toString()));
        }
        if (permissions.contains(PosixFilePermission.OTHERS_READ)
                && WARNED.add(file.toAbsolutePath().normalize())) {
            LOG.warn(
                    "{} has permissions {}, so every user of this machine can read the password; run: chmod o-r {}"
                            + " (in Kubernetes, set defaultMode: 0440 for the volume)",
                    this,
                    text,
                    RedisCli.quoted(file.toString()));
        }
    }

    private String secretIn(String text) {
        String secret = text.lines().findFirst().orElse("");
        if (secret.isBlank()) {
            throw bad((text.isBlank() ? "is empty" : "has nothing on its first line")
                    + "; expected a password on its first line");
        }
        if (secret.indexOf('\0') >= 0) {
            throw bad("has a zero byte in its first line, as UTF-16 without a byte order mark has; save it as UTF-8");
        }
        char last = secret.charAt(secret.length() - 1);
        if (Character.isWhitespace(last) || Character.isSpaceChar(last)) {
            throw bad(
                    otherWay.isEmpty()
                            ? "has a blank at the end of its first line; remove it"
                            : "has a blank at the end of its first line; remove it, or if the password really ends so, give it "
                                    + otherWay);
        }
        return secret;
    }

    private IllegalArgumentException bad(String why) {
        return new IllegalArgumentException(this + " " + why);
    }

    /** The option and the name of the file. */
    @Override
    public String toString() {
        return option + " " + file;
    }
}
