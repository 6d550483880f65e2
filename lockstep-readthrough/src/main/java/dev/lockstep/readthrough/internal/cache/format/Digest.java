package dev.lockstep.readthrough.internal.cache.format;

import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;

/** A short hash of a text, the same in every process. Users choose keys, so collisions must be hard to find. */
public final class Digest {

    private Digest() {}

    public static String of(String text) {
        try {
            byte[] sum = MessageDigest.getInstance("SHA-256").digest(text.getBytes(StandardCharsets.UTF_8));
            return HexFormat.of().formatHex(sum, 0, 12);
        } catch (NoSuchAlgorithmException e) {
            throw new AssertionError("SHA-256 is not available in this JVM", e);
        }
    }
}
