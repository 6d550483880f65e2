package dev.lockstep.topology.internal.tls;

import java.io.IOException;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.NoSuchAlgorithmException;
import java.security.PrivateKey;
import java.security.spec.InvalidKeySpecException;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.HexFormat;
import java.util.List;
import javax.crypto.Cipher;
import javax.crypto.EncryptedPrivateKeyInfo;
import javax.crypto.SecretKeyFactory;
import javax.crypto.spec.PBEKeySpec;
import org.jspecify.annotations.Nullable;

/** Reads the private key of a PEM file: PKCS#8, encrypted or not, or OpenSSL's older RSA and EC formats. */
final class PrivateKeys {
    /* The JDK reads only PKCS#8, which wraps a key in one of the older formats together with its algorithm ID. */

    private static final List<String> ALGORITHMS = List.of("RSA", "EC", "EdDSA", "RSASSA-PSS", "DSA");
    private static final byte[] VERSION = Der.element(Der.INTEGER, new byte[1]);
    private static final byte[] RSA_ALGORITHM_ID = HexFormat.of().parseHex("06092a864886f70d0101010500");
    private static final byte[] EC_ALGORITHM_ID = HexFormat.of().parseHex("06072a8648ce3d0201");
    private static final String CONVERT_HINT = "convert it: openssl pkcs8 -topk8 -in OLD -out NEW";

    private PrivateKeys() {}

    /**
     * The first private key among the blocks; null if there is none.
     *
     * @throws GeneralSecurityException if it cannot be read, with what to do about it
     */
    static @Nullable PrivateKey readFirst(List<Pem> blocks, @Nullable String password) throws GeneralSecurityException {
        for (Pem block : blocks) {
            if (block.label().endsWith("PRIVATE KEY")) {
                try {
                    return read(block, password);
                } catch (IndexOutOfBoundsException e) {
                    throw new GeneralSecurityException("the private key is truncated or corrupt", e);
                }
            }
        }
        return null;
    }

    private static PrivateKey read(Pem block, @Nullable String password) throws GeneralSecurityException {
        if (block.hasLegacyEncryption()) {
            throw new GeneralSecurityException("the private key uses legacy OpenSSL encryption; " + CONVERT_HINT);
        }
        return switch (block.label()) {
            case "PRIVATE KEY" -> ofPkcs8(block.bytes());
            case "ENCRYPTED PRIVATE KEY" -> ofPkcs8(decrypt(block.bytes(), password));
            case "RSA PRIVATE KEY" -> ofPkcs8(wrapInPkcs8(block.bytes(), RSA_ALGORITHM_ID));
            case "EC PRIVATE KEY" -> ofPkcs8(wrapInPkcs8(block.bytes(), EC_ALGORITHM_ID, curve(block.bytes())));
            case "OPENSSH PRIVATE KEY" ->
                throw new GeneralSecurityException("the private key is in OpenSSH format; convert a copy of it:"
                        + " ssh-keygen -p -m PKCS8 -f COPY");
            default ->
                throw new GeneralSecurityException(
                        "the private key has the unsupported format " + block.label() + "; " + CONVERT_HINT);
        };
    }

    private static byte[] wrapInPkcs8(byte[] key, byte[]... algorithm) {
        return Der.element(
                Der.SEQUENCE, VERSION, Der.element(Der.SEQUENCE, algorithm), Der.element(Der.OCTET_STRING, key));
    }

    /** Extracts the curve parameters, which follow the key in the older EC format. */
    private static byte[] curve(byte[] key) throws GeneralSecurityException {
        // Unwrap the outer SEQUENCE, and scan its fields.
        Der parts = new Der(new Der(key).next());
        while (parts.hasMore()) {
            int tag = parts.tag();
            byte[] part = parts.next();
            if (tag == Der.CONTEXT_TAG_0) {
                return part;
            }
        }
        throw new GeneralSecurityException("the EC private key does not specify a named curve; " + CONVERT_HINT);
    }

    private static byte[] decrypt(byte[] key, @Nullable String password) throws GeneralSecurityException {
        if (password == null) {
            throw new GeneralSecurityException(
                    "the private key is encrypted; specify its password with keyPassword or keyPasswordFile");
        }
        String algorithm = "";
        try {
            EncryptedPrivateKeyInfo info = new EncryptedPrivateKeyInfo(key);
            // PBES2 is a family of algorithms. The JDK reveals the specific algorithm only in the parameters'
            // toString().
            algorithm = info.getAlgName().equals("PBES2") || info.getAlgName().equals("1.2.840.113549.1.5.13")
                    ? String.valueOf(info.getAlgParameters())
                    : info.getAlgName();
            Cipher cipher = Cipher.getInstance(algorithm);
            cipher.init(
                    Cipher.DECRYPT_MODE,
                    SecretKeyFactory.getInstance(algorithm).generateSecret(new PBEKeySpec(password.toCharArray())),
                    info.getAlgParameters());
            return info.getKeySpec(cipher).getEncoded();
        } catch (NoSuchAlgorithmException | IOException e) {
            throw new GeneralSecurityException(
                    "the private key uses an encryption algorithm that Java does not support"
                            + (algorithm.isEmpty() ? "" : " (" + algorithm + ")") + "; " + CONVERT_HINT,
                    e);
        } catch (GeneralSecurityException e) {
            throw new GeneralSecurityException(
                    "cannot decrypt the private key; check keyPassword or keyPasswordFile", e);
        }
    }

    private static PrivateKey ofPkcs8(byte[] key) throws GeneralSecurityException {
        PKCS8EncodedKeySpec spec = new PKCS8EncodedKeySpec(key);
        for (String algorithm : ALGORITHMS) {
            try {
                return KeyFactory.getInstance(algorithm).generatePrivate(spec);
            } catch (InvalidKeySpecException | NoSuchAlgorithmException e) {
                // Try the next algorithm.
            }
        }
        throw new GeneralSecurityException(
                "the private key is corrupt or uses an unsupported algorithm; expected one of "
                        + String.join(", ", ALGORITHMS));
    }
}
