package dev.lockstep.topology.internal.tls;

import dev.lockstep.topology.Tls;
import dev.lockstep.topology.internal.FileText;
import io.netty.handler.ssl.SslContextBuilder;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.Signature;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.function.Supplier;
import javax.net.ssl.KeyManagerFactory;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Loads the certificates and key that a {@link Tls} names, and reloads them for a new connection if a file has changed. While the new files
 * are unusable, the old content stays in use. Thread-safe.
 */
final class TlsFiles {

    private static final Logger LOG = LoggerFactory.getLogger(TlsFiles.class);
    private static final char[] EMPTY_PASSWORD = new char[0];

    private final Tls tls;
    private final Supplier<@Nullable String> keyPassword;
    private List<Object> fingerprint;
    private Content content;

    private record Content(
            @Nullable List<X509Certificate> trusted,
            @Nullable KeyManagerFactory keyManagerFactory) {}

    /** @throws IllegalArgumentException if a file cannot be used, with its name, that of its option, and what to do */
    TlsFiles(Tls tls, Supplier<@Nullable String> keyPassword) {
        this.tls = tls;
        this.keyPassword = keyPassword;
        this.fingerprint = readFingerprint();
        this.content = read();
    }

    /** Sets the trusted certificates and the client's own. */
    void applyTo(SslContextBuilder ssl) {
        Content current = reloadIfChanged();
        if (current.trusted != null) {
            ssl.trustManager(current.trusted.toArray(X509Certificate[]::new));
        }
        if (current.keyManagerFactory != null) {
            ssl.keyManager(current.keyManagerFactory);
        }
    }

    private synchronized Content reloadIfChanged() {
        List<Object> latest = readFingerprint();
        if (!latest.equals(fingerprint)) {
            fingerprint = latest; // even if reading fails, so that a bad file is logged once
            try {
                content = read();
            } catch (IllegalArgumentException e) {
                LOG.warn(
                        "Continuing with the previous certificates and key, because the changed files cannot be"
                                + " loaded: {}",
                        e.getMessage());
            }
        }
        return content;
    }

    /** The files' times and sizes, which change when a file is rewritten or replaced. */
    private List<Object> readFingerprint() {
        List<Object> fingerprint = new ArrayList<>();
        for (Path file : new Path[] {tls.caFile(), tls.certFile(), tls.keyFile()}) {
            if (file != null) {
                try {
                    BasicFileAttributes attributes = Files.readAttributes(file, BasicFileAttributes.class);
                    fingerprint.add(attributes.lastModifiedTime());
                    fingerprint.add(attributes.size());
                } catch (IOException _) {
                    fingerprint.add("gone");
                }
            }
        }
        return fingerprint;
    }

    private Content read() {
        Path caFile = tls.caFile();
        Path keyFile = tls.keyFile();
        Path certFile = tls.certFile() == null ? keyFile : tls.certFile();
        return new Content(
                caFile == null ? null : parseCertificates("caFile", caFile, readBytes("caFile", caFile)),
                keyFile == null || certFile == null ? null : loadKeyManagers(certFile, keyFile));
    }

    private KeyManagerFactory loadKeyManagers(Path certFile, Path keyFile) {
        byte[] bytes = readBytes("keyFile", keyFile);
        List<Pem> blocks = Pem.parseAll(bytes);
        String password = keyPassword.get();
        try {
            return blocks.isEmpty()
                    ? ofKeyStore(certFile, keyFile, password)
                    : ofPem(certFile, keyFile, blocks, password);
        } catch (GeneralSecurityException | IOException e) {
            throw new IllegalArgumentException("keyFile " + keyFile + " cannot be used: " + e.getMessage(), e);
        }
    }

    private static KeyManagerFactory ofPem(Path certFile, Path keyFile, List<Pem> blocks, @Nullable String password)
            throws GeneralSecurityException, IOException {
        PrivateKey key = PrivateKeys.readFirst(blocks, password);
        if (key == null) {
            throw new GeneralSecurityException("the file contains no private key, only "
                    + String.join(
                            ", ", blocks.stream().map(Pem::label).distinct().toList())
                    + "; check whether certFile and keyFile are swapped");
        }
        if (certFile.equals(keyFile) && blocks.stream().noneMatch(TlsFiles::isCertificate)) {
            throw new GeneralSecurityException(
                    "the file contains a key but no certificate; specify the certificate with certFile");
        }
        List<X509Certificate> chain = parseCertificates("certFile", certFile, readBytes("certFile", certFile));
        if (!isKeyPair(key, chain.getFirst().getPublicKey())) {
            throw new GeneralSecurityException("the key does not match the first certificate in certFile " + certFile);
        }
        KeyStore store = KeyStore.getInstance("PKCS12");
        store.load(null, EMPTY_PASSWORD);
        store.setKeyEntry("own", key, EMPTY_PASSWORD, chain.toArray(X509Certificate[]::new));
        return keyManagers(store, EMPTY_PASSWORD);
    }

    private static KeyManagerFactory ofKeyStore(Path certFile, Path keyFile, @Nullable String password)
            throws GeneralSecurityException {
        if (!certFile.equals(keyFile)) {
            throw new GeneralSecurityException(
                    "the file is not in PEM format; expected -----BEGIN PRIVATE KEY-----. If it is a key store"
                            + " (.p12, .pfx), omit certFile: the certificate is read from the key store");
        }
        char[] secret = password == null ? new char[0] : password.toCharArray();
        KeyStore store;
        try {
            store = KeyStore.getInstance(keyFile.toFile(), secret);
        } catch (IOException e) {
            throw new GeneralSecurityException(
                    password == null
                            ? "the key store is password-protected or corrupt; specify the password with keyPassword or"
                                    + " keyPasswordFile"
                            : "the key store is corrupt, or the password in keyPassword or keyPasswordFile is wrong",
                    e);
        } catch (GeneralSecurityException e) {
            throw new GeneralSecurityException(
                    "the file is neither PEM nor a key store; expected -----BEGIN PRIVATE KEY-----, or a file such as"
                            + " client.p12",
                    e);
        }
        for (String alias : Collections.list(store.aliases())) {
            if (store.isKeyEntry(alias)) {
                return keyManagers(store, secret);
            }
        }
        throw new GeneralSecurityException(
                "the key store contains no private key; add the client's key and certificate to it");
    }

    private static KeyManagerFactory keyManagers(KeyStore store, char[] password) throws GeneralSecurityException {
        KeyManagerFactory factory = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
        factory.init(store, password);
        return factory;
    }

    /**
     * Tests whether the key matches the certificate, since a mismatch would otherwise show only as a failed handshake. Keys other than RSA
     * and EC are assumed to match.
     */
    private static boolean isKeyPair(PrivateKey key, PublicKey certified) throws GeneralSecurityException {
        String algorithm = switch (key.getAlgorithm()) {
            case "RSA" -> "SHA256withRSA";
            case "EC" -> "SHA256withECDSA";
            default -> null;
        };
        if (algorithm == null) {
            return true;
        }
        if (!key.getAlgorithm().equals(certified.getAlgorithm())) {
            return false;
        }
        Signature signature = Signature.getInstance(algorithm);
        signature.initSign(key);
        byte[] signed = signature.sign();
        signature.initVerify(certified);
        return signature.verify(signed);
    }

    private static boolean isCertificate(Pem block) {
        return block.label().endsWith("CERTIFICATE");
    }

    private static List<X509Certificate> parseCertificates(String option, Path file, byte[] bytes) {
        List<X509Certificate> certificates = new ArrayList<>();
        try {
            CertificateFactory factory = CertificateFactory.getInstance("X.509");
            List<Pem> blocks = Pem.parseAll(bytes);
            for (Pem block : blocks) {
                if (isCertificate(block)) {
                    certificates.add(
                            (X509Certificate) factory.generateCertificate(new ByteArrayInputStream(block.bytes())));
                }
            }
            if (blocks.isEmpty() && bytes.length > 0) { // a single DER certificate
                certificates.add((X509Certificate) factory.generateCertificate(new ByteArrayInputStream(bytes)));
            }
        } catch (CertificateException e) {
            throw noCertificate(option, file, e);
        }
        if (certificates.isEmpty()) {
            throw noCertificate(option, file, null);
        }
        return certificates;
    }

    private static IllegalArgumentException noCertificate(String option, Path file, @Nullable Exception cause) {
        return new IllegalArgumentException(
                option + " " + file + " contains no readable certificate; expected a PEM file with"
                        + " -----BEGIN CERTIFICATE-----",
                cause);
    }

    private static byte[] readBytes(String option, Path file) {
        try {
            return Files.readAllBytes(file);
        } catch (IOException e) {
            throw new IllegalArgumentException(
                    option + " " + file + " cannot be read: " + FileText.describeFailure(e), e);
        }
    }
}
