package dev.lockstep.topology.internal;

import dev.lockstep.topology.Message;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.Charset;
import java.nio.charset.CodingErrorAction;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.NoSuchFileException;

/** Decodes a file in the encoding that its byte order mark names, or else as UTF-8. */
public final class FileText {

    private FileText() {}

    /**
     * Decodes the bytes without the byte order mark, which editors and shells on Windows write.
     *
     * @throws CharacterCodingException if the input is malformed and {@code onError} is {@code REPORT}
     */
    public static String decode(byte[] bytes, CodingErrorAction onError) throws CharacterCodingException {
        Charset charset = StandardCharsets.UTF_8;
        int bomLength = 0;
        if (startsWith(bytes, 0xEF, 0xBB, 0xBF)) {
            bomLength = 3;
        } else if (startsWith(bytes, 0xFF, 0xFE)) {
            charset = StandardCharsets.UTF_16LE;
            bomLength = 2;
        } else if (startsWith(bytes, 0xFE, 0xFF)) {
            charset = StandardCharsets.UTF_16BE;
            bomLength = 2;
        }
        return charset.newDecoder()
                .onMalformedInput(onError)
                .onUnmappableCharacter(onError)
                .decode(ByteBuffer.wrap(bytes, bomLength, bytes.length - bomLength))
                .toString();
    }

    /** A user-facing reason why a file cannot be read. */
    public static Message describeFailure(IOException failure) {
        if (failure instanceof NoSuchFileException) {
            return Message.of("topology.file.not-found");
        }
        if (failure instanceof AccessDeniedException) {
            return Message.of("topology.file.access-denied");
        }
        return Message.verbatim(String.valueOf(failure.getMessage()));
    }

    /** As {@link #describeFailure}, but names the file, for an operation on several. Some file exceptions have only a path as their message. */
    public static String describeWithPath(Exception failure) {
        if (failure instanceof NoSuchFileException missing) {
            return missing.getFile() + " does not exist";
        }
        if (failure instanceof AccessDeniedException denied) {
            return "permission denied for " + denied.getFile();
        }
        if (failure instanceof FileAlreadyExistsException existing) {
            return existing.getFile() + " already exists";
        }
        if (failure instanceof CharacterCodingException) {
            return "the file is not valid text";
        }
        boolean isOnlyAPath = failure instanceof FileSystemException other && other.getReason() == null;
        return isOnlyAPath ? failure.toString() : Causes.message(failure);
    }

    private static boolean startsWith(byte[] bytes, int... prefix) {
        if (bytes.length < prefix.length) {
            return false;
        }
        for (int i = 0; i < prefix.length; i++) {
            if ((bytes[i] & 0xFF) != prefix[i]) {
                return false;
            }
        }
        return true;
    }
}
