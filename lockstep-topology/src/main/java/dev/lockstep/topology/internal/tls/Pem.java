package dev.lockstep.topology.internal.tls;

import dev.lockstep.topology.internal.FileText;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.CodingErrorAction;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** One block of a PEM file: its label, its headers and its bytes. */
final class Pem {

    private static final Pattern BLOCK =
            Pattern.compile("-----BEGIN ([A-Z0-9 ]+)-----(.*?)-----END \\1-----", Pattern.DOTALL);
    private static final Pattern HEADERS = Pattern.compile("\\s*((?:[\\w-]+:[^\\n]*\\n(?:[ \\t][^\\n]*\\n)*)+)");

    private final String label;
    private final String headers;
    private final byte[] bytes;

    private Pem(String label, String headers, byte[] bytes) {
        this.label = label;
        this.headers = headers;
        this.bytes = bytes;
    }

    /** All blocks of a file; text between them is ignored. None if it is no PEM file. */
    static List<Pem> parseAll(byte[] file) {
        List<Pem> blocks = new ArrayList<>();
        Matcher matcher = BLOCK.matcher(text(file));
        while (matcher.find()) {
            Matcher headers = HEADERS.matcher(matcher.group(2));
            boolean hasHeaders = headers.lookingAt();
            String body = matcher.group(2).substring(hasHeaders ? headers.end() : 0);
            blocks.add(new Pem(
                    matcher.group(1),
                    hasHeaders ? headers.group(1) : "",
                    Base64.getMimeDecoder().decode(body)));
        }
        return blocks;
    }

    private static String text(byte[] file) {
        try {
            return FileText.decode(file, CodingErrorAction.REPLACE);
        } catch (CharacterCodingException e) {
            throw new IllegalStateException("Unexpected decoding error in REPLACE mode", e);
        }
    }

    /** Such as {@code CERTIFICATE}. */
    String label() {
        return label;
    }

    /** Whether its bytes are encrypted in the way that OpenSSL had before PKCS#8. */
    boolean hasLegacyEncryption() {
        return headers.contains("ENCRYPTED");
    }

    byte[] bytes() {
        return bytes;
    }
}
