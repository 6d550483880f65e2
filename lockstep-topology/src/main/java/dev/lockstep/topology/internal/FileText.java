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
        return switch (failure) {
            case NoSuchFileException _ -> Message.of("topology.file.not-found");
            case AccessDeniedException _ -> Message.of("topology.file.access-denied");
            default -> Message.verbatim(String.valueOf(failure.getMessage()));
        };
    }

    /** As {@link #describeFailure}, but names the file, for an operation on several. Some file exceptions have only a path as their message. */
    public static String describeWithPath(Exception failure) {
        return switch (failure) {
            case NoSuchFileException missing -> missing.getFile() + " does not exist";
            case AccessDeniedException denied -> "permission denied for " + denied.getFile();
            case FileAlreadyExistsException existing -> existing.getFile() + " already exists";
            case CharacterCodingException _ -> "the file is not valid text";
            case FileSystemException other when other.getReason() == null -> other.toString();
            default -> Causes.message(failure);
        };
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
