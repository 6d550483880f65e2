package dev.lockstep.local;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.math.BigInteger;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.SecureRandom;
import java.security.Signature;
import java.security.cert.CertificateFactory;
import java.security.spec.ECGenParameterSpec;
import java.time.Duration;
import java.time.Instant;
import java.util.Base64;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocketFactory;
import javax.net.ssl.TrustManagerFactory;

/**
 * The TLS certificates of one local test deployment. A temporary CA signs one server certificate for 127.0.0.1 and localhost, and the CA's
 * key is then discarded. The servers get PEM files, and this JVM gets a socket factory that trusts the CA. {@code Der} encodes the ASN.1
 * structures, and takes OIDs in their hex encoding.
 */
record Certificates(Path caFile, Path certFile, Path keyFile, SSLSocketFactory socketFactory) {
    private static final Duration VALIDITY = Duration.ofDays(365);
    private static final byte[] ECDSA_WITH_SHA256 = Der.sequence(Der.oid("2a8648ce3d040302"));

    /** Creates new certificates in this folder, which must not exist. */
    static Certificates createIn(Path folder) {
        try {
            KeyPair authority = generateKeyPair();
            KeyPair server = generateKeyPair();
            byte[] ca =
                    certificate("lockstep-local authority", authority, authority.getPrivate(), authorityExtensions());
            byte[] cert = certificate("lockstep-local server", server, authority.getPrivate(), serverExtensions());
            Files.createDirectory(folder);
            return new Certificates(
                    writePem(folder.resolve("ca.crt"), "CERTIFICATE", ca),
                    writePem(folder.resolve("server.crt"), "CERTIFICATE", cert),
                    writePem(
                            folder.resolve("server.key"),
                            "PRIVATE KEY",
                            server.getPrivate().getEncoded()),
                    socketFactoryTrusting(ca));
        } catch (GeneralSecurityException | IOException e) {
            throw new LocalRedisException("Cannot create certificates in " + folder + ": " + e, e);
        }
    }

    private static KeyPair generateKeyPair() throws GeneralSecurityException {
        KeyPairGenerator generator = KeyPairGenerator.getInstance("EC");
        generator.initialize(new ECGenParameterSpec("secp256r1"));
        return generator.generateKeyPair();
    }

    /** Two critical extensions: basicConstraints (OID 2.5.29.19) with CA=true, and keyUsage (2.5.29.15) with keyCertSign. */
    private static byte[] authorityExtensions() {
        byte[] basicConstraints =
                Der.sequence(Der.oid("551d13"), Der.trueValue(), Der.octets(Der.sequence(Der.trueValue())));
        byte[] keyUsage = Der.sequence(Der.oid("551d0f"), Der.trueValue(), Der.octets(Der.bits(new byte[] {0x04}, 2)));
        return Der.sequence(basicConstraints, keyUsage);
    }

    /** The subjectAltName extension (OID 2.5.29.17), with an IP address (tag 0x87) and a DNS name (tag 0x82). */
    private static byte[] serverExtensions() {
        byte[] address = Der.value(0x87, new byte[] {127, 0, 0, 1});
        byte[] name = Der.value(0x82, "localhost".getBytes(US_ASCII));
        return Der.sequence(Der.sequence(Der.oid("551d11"), Der.octets(Der.sequence(address, name))));
    }

    /** An X.509 certificate, version 3, signed by the authority's key. */
    private static byte[] certificate(String subject, KeyPair keys, PrivateKey signer, byte[] extensions)
            throws GeneralSecurityException {
        Instant now = Instant.now();
        // The TBSCertificate of RFC 5280: version (2 means v3), serial number, signature algorithm, issuer, validity,
        // subject, public key, extensions.
        byte[] content = Der.sequence(
                Der.value(0xa0, Der.integer(BigInteger.TWO)),
                Der.integer(new BigInteger(120, new SecureRandom()).setBit(120)),
                ECDSA_WITH_SHA256,
                Der.commonName("lockstep-local authority"),
                Der.sequence(Der.utcTime(now.minus(Duration.ofDays(1))), Der.utcTime(now.plus(VALIDITY))),
                Der.commonName(subject),
                keys.getPublic().getEncoded(),
                Der.value(0xa3, extensions));
        Signature signature = Signature.getInstance("SHA256withECDSA");
        signature.initSign(signer);
        signature.update(content);
        return Der.sequence(content, ECDSA_WITH_SHA256, Der.bits(signature.sign(), 0));
    }

    private static Path writePem(Path file, String kind, byte[] content) throws IOException {
        Files.createFile(file, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
        String body = Base64.getMimeEncoder(64, new byte[] {'\n'}).encodeToString(content);
        return Files.writeString(file, "-----BEGIN " + kind + "-----\n" + body + "\n-----END " + kind + "-----\n");
    }

    private static SSLSocketFactory socketFactoryTrusting(byte[] ca) throws GeneralSecurityException, IOException {
        KeyStore trusted = KeyStore.getInstance(KeyStore.getDefaultType());
        trusted.load(null, null);
        trusted.setCertificateEntry(
                "ca", CertificateFactory.getInstance("X.509").generateCertificate(new ByteArrayInputStream(ca)));
        TrustManagerFactory trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        trust.init(trusted);
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(null, trust.getTrustManagers(), null);
        return context.getSocketFactory();
    }
}
