package dev.lockstep.readthrough;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;

/** A self-signed certificate and its key, made by the JDK's keytool, in the forms that servers and drivers read. */
public record TestCertificate(Path folder, String name) {

    public static final String PASSWORD = "only-a-test";

    /** @param alternativeNames such as {@code IP:127.0.0.1}; empty for none */
    public static TestCertificate create(Path folder, String name, String commonName, String alternativeNames)
            throws IOException, GeneralSecurityException, InterruptedException {
        TestCertificate made = new TestCertificate(folder, name);
        List<String> command = new ArrayList<>(List.of(
                Path.of(System.getProperty("java.home"), "bin", "keytool").toString()));
        command.addAll(List.of("-genkeypair -alias own -keyalg RSA -validity 2 -storetype PKCS12".split(" ", -1)));
        command.addAll(List.of("-dname", "CN=" + commonName, "-storepass", PASSWORD));
        command.addAll(List.of("-keystore", made.keyStore().toString()));
        if (!alternativeNames.isEmpty()) {
            command.addAll(List.of("-ext", "SAN=" + alternativeNames));
        }
        Process keytool = new ProcessBuilder(command).redirectErrorStream(true).start();
        byte[] output = keytool.getInputStream().readAllBytes();
        assertThat(keytool.waitFor()).as(new String(output, UTF_8)).isZero();

        KeyStore own = KeyStore.getInstance(made.keyStore().toFile(), PASSWORD.toCharArray());
        Files.writeString(
                made.pem(), toPem("CERTIFICATE", own.getCertificate("own").getEncoded()));
        Files.writeString(
                made.keyPem(),
                toPem("PRIVATE KEY", own.getKey("own", PASSWORD.toCharArray()).getEncoded()));
        KeyStore trusted = KeyStore.getInstance("JKS");
        trusted.load(null, null);
        trusted.setCertificateEntry("own", own.getCertificate("own"));
        try (OutputStream file = Files.newOutputStream(made.trustStore())) {
            trusted.store(file, PASSWORD.toCharArray());
        }
        return made;
    }

    private static String toPem(String kind, byte[] content) {
        return "-----BEGIN " + kind + "-----\n"
                + Base64.getMimeEncoder(64, new byte[] {'\n'}).encodeToString(content) + "\n-----END " + kind
                + "-----\n";
    }

    public Path keyStore() {
        return folder.resolve(name + ".p12");
    }

    public Path trustStore() {
        return folder.resolve(name + ".jks");
    }

    public Path pem() {
        return folder.resolve(name + ".pem");
    }

    public Path keyPem() {
        return folder.resolve(name + ".key");
    }
}
