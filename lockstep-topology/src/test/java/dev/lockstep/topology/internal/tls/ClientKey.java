package dev.lockstep.topology.internal.tls;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.util.Base64;
import java.util.HexFormat;
import javax.crypto.Cipher;
import javax.crypto.SecretKeyFactory;
import javax.crypto.spec.PBEKeySpec;

/** A private key with a certificate that vouches for itself, made by the JDK's keytool, in all the forms that people have. */
public final class ClientKey {

    public static final String PASSWORD = "only-a-test";
    private static final byte[] PBES2 = HexFormat.of().parseHex("06092a864886f70d01050d");

    private final Path dir;
    private final String algorithm;
    private final byte[] pkcs8;

    /** @param algorithm RSA or EC */
    public ClientKey(Path dir, String algorithm) throws Exception {
        this(dir, algorithm, "IP:127.0.0.1");
    }

    /** @param names whom the certificate is for, such as {@code DNS:localhost} */
    public ClientKey(Path dir, String algorithm, String names) throws Exception {
        this.dir = dir;
        this.algorithm = algorithm;
        Process keytool = new ProcessBuilder(
                        Path.of(System.getProperty("java.home"), "bin", "keytool")
                                .toString(),
                        "-genkeypair",
                        "-alias",
                        "own",
                        "-keyalg",
                        algorithm,
                        "-dname",
                        "CN=lockstep-test",
                        "-ext",
                        "SAN=" + names,
                        "-validity",
                        "2",
                        "-storetype",
                        "PKCS12",
                        "-storepass",
                        PASSWORD,
                        "-keystore",
                        keyStore().toString())
                .inheritIO()
                .start();
        assertThat(keytool.waitFor()).isZero();
        KeyStore made = KeyStore.getInstance(keyStore().toFile(), PASSWORD.toCharArray());
        pkcs8 = made.getKey("own", PASSWORD.toCharArray()).getEncoded();
        Files.writeString(
                certificate(), pem("CERTIFICATE", made.getCertificate("own").getEncoded()));
    }

    public Path keyStore() {
        return dir.resolve(algorithm + ".p12");
    }

    public Path certificate() {
        return dir.resolve(algorithm + ".crt");
    }

    public Path pkcs8() throws IOException {
        return write("pkcs8", pem("PRIVATE KEY", pkcs8));
    }

    /** As OpenSSL 1 wrote it: PKCS#1 or SEC1. */
    public Path old() throws IOException {
        Der info = new Der(new Der(pkcs8).next());
        info.next(); // the version
        byte[] about = info.next();
        byte[] key = info.next();
        if (algorithm.equals("RSA")) {
            return write("old", pem("RSA PRIVATE KEY", key));
        }
        Der names = new Der(about);
        names.next(); // that it is a key of a curve
        byte[] curve = Der.element(names.tag(), names.next());
        Der parts = new Der(new Der(key).next());
        byte[] whole = Der.element(
                Der.SEQUENCE,
                Der.element(Der.INTEGER, parts.next()),
                Der.element(Der.OCTET_STRING, parts.next()),
                Der.element(Der.CONTEXT_TAG_0, curve));
        return write("old", pem("EC PARAMETERS", curve) + pem("EC PRIVATE KEY", whole));
    }

    public Path encrypted() throws IOException, GeneralSecurityException {
        String way = "PBEWithHmacSHA256AndAES_256";
        Cipher cipher = Cipher.getInstance(way);
        cipher.init(
                Cipher.ENCRYPT_MODE,
                SecretKeyFactory.getInstance(way).generateSecret(new PBEKeySpec(PASSWORD.toCharArray())));
        byte[] encrypted = cipher.doFinal(pkcs8);
        // The JDK can read such an envelope, but not make it: releases differ in what the parameters say of themselves
        byte[] parameters = cipher.getParameters().getEncoded();
        byte[] about = new Der(new Der(parameters).next()).tag() == PBES2[0]
                ? parameters
                : Der.element(Der.SEQUENCE, PBES2, parameters);
        return write(
                "encrypted",
                pem(
                        "ENCRYPTED PRIVATE KEY",
                        Der.element(Der.SEQUENCE, about, Der.element(Der.OCTET_STRING, encrypted))));
    }

    /** The certificate and the key in one file. */
    public Path both() throws IOException {
        return write("both", Files.readString(certificate()) + Files.readString(pkcs8()));
    }

    Path write(String name, String content) throws IOException {
        return Files.writeString(dir.resolve(algorithm + "-" + name + ".key"), content);
    }

    private static String pem(String kind, byte[] bytes) {
        return "-----BEGIN " + kind + "-----\n" + Base64.getMimeEncoder().encodeToString(bytes) + "\n-----END " + kind
                + "-----\n";
    }
}
