package dev.lockstep.topology.internal.tls;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.topology.Deployment;
import io.lettuce.core.SslOptions;
import io.netty.handler.ssl.SslContextBuilder;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Which files of certificates and keys can be used, and the messages about the others. */
class TlsFilesTest {

    private static Path dir;
    private static ClientKey rsa;
    private static ClientKey ec;

    @BeforeAll
    static void make(@TempDir Path temp) throws Exception {
        dir = temp;
        rsa = new ClientKey(temp, "RSA");
        ec = new ClientKey(temp, "EC");
    }

    private static Deployment parse(String options) {
        return Deployment.parse("rediss://h?" + options, Map.of());
    }

    private static Deployment pem(Path certificate, Path key) {
        return parse("certFile=" + certificate + "&keyFile=" + key);
    }

    private static SslContextBuilder ssl(Deployment deployment) throws Exception {
        SslOptions options = deployment.clientOptions().getSslOptions();
        return options.createSslContextBuilder();
    }

    @Test
    void keys_are_read_in_every_form_that_openssl_has_written() throws Exception {
        for (ClientKey key : List.of(rsa, ec)) {
            for (Path file : List.of(key.pkcs8(), key.old(), key.both())) {
                assertThat(ssl(pem(key.certificate(), file)).build().isClient())
                        .as("%s", file)
                        .isTrue();
            }
            parse("keyFile=" + key.both());
            parse("certFile=" + key.certificate() + "&keyPassword=" + ClientKey.PASSWORD + "&keyFile="
                    + key.encrypted());
            ssl(parse("keyPassword=" + ClientKey.PASSWORD + "&keyFile=" + key.keyStore()))
                    .build();
        }
    }

    @Test
    void the_password_of_a_key_comes_from_a_file_too() throws Exception {
        Path secret = Files.writeString(dir.resolve("key-password"), ClientKey.PASSWORD + "\n");

        ssl(parse("keyFile=" + ec.keyStore() + "&keyPasswordFile=" + secret)).build();

        assertThatThrownBy(() -> parse("keyFile=" + ec.keyStore() + "&keyPassword=x&keyPasswordFile=" + secret))
                .hasMessageContaining("keyPassword and keyPasswordFile are mutually exclusive");
    }

    @Test
    void the_encoding_of_a_pem_file_does_not_matter() throws Exception {
        byte[] wide = ("\uFEFF" + Files.readString(ec.pkcs8())).getBytes(StandardCharsets.UTF_16LE);
        Path key = Files.write(dir.resolve("wide.key"), wide);

        assertThatCode(() -> pem(ec.certificate(), key)).doesNotThrowAnyException();
    }

    @Test
    void what_cannot_be_used_is_told_once_with_its_file_and_what_to_do() throws Exception {
        Path words = Files.writeString(dir.resolve("words"), "no key at all");
        Path cut = ec.write("cut", "-----BEGIN RSA PRIVATE KEY-----\nMIIEow==\n-----END RSA PRIVATE KEY-----\n");
        Path older = ec.write(
                "older",
                "-----BEGIN RSA PRIVATE KEY-----\nProc-Type: 4,ENCRYPTED\nDEK-Info: AES-256-CBC,00\n\nMIIE\n"
                        + "-----END RSA PRIVATE KEY-----\n");

        refused("caFile=" + words, "caFile " + words + " contains no readable certificate", "BEGIN CERTIFICATE");
        refused("caFile=" + ec.pkcs8(), "caFile " + ec.pkcs8() + " contains no readable certificate");
        refused("caFile=" + dir.resolve("none"), "caFile " + dir.resolve("none") + " cannot be read");
        refused(
                "certFile=" + words + "&keyFile=" + ec.pkcs8(),
                "certFile " + words + " contains no readable certificate");
        refused("certFile=" + ec.certificate() + "&keyFile=" + words, "keyFile " + words, "not in PEM format");
        refused("keyFile=" + words, "keyFile " + words, "neither PEM nor a key store");
        refused("certFile=" + ec.certificate() + "&keyFile=" + cut, "keyFile " + cut, "corrupt");
        refused("certFile=" + ec.certificate() + "&keyFile=" + older, "keyFile " + older, "openssl pkcs8 -topk8");
        refused("certFile=" + ec.pkcs8() + "&keyFile=" + ec.certificate(), "certFile and keyFile are swapped");
        refused("certFile=" + ec.certificate() + "&keyFile=" + rsa.pkcs8(), "does not match the first certificate");
        refused("keyFile=" + ec.pkcs8(), "specify the certificate with certFile");
        refused("certFile=" + ec.certificate(), "only certFile is set");
        refused("keyFile=" + ec.keyStore(), "specify the password with keyPassword");
        refused("keyPassword=wr0ng&keyFile=" + ec.keyStore(), "keyPasswordFile is wrong");
        refused("certFile=" + ec.certificate() + "&keyFile=" + ec.encrypted(), "is encrypted; specify its password");
        refused(
                "certFile=" + ec.certificate() + "&keyPassword=wr0ng&keyFile=" + ec.encrypted(),
                "cannot decrypt the private key");
    }

    private static void refused(String options, String... texts) {
        assertThatThrownBy(() -> parse(options))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContainingAll(texts)
                .hasMessageNotContaining("wr0ng");
    }

    @Test
    void a_renewed_file_is_read_again_and_one_that_is_no_good_is_not_used() throws Exception {
        Path own = Files.copy(ec.both(), dir.resolve("own.pem"));
        Deployment deployment = parse("keyFile=" + own);

        replace(own, "half of a f");
        assertThatCode(() -> ssl(deployment).build()).doesNotThrowAnyException();

        replace(own, Files.readString(rsa.both()));
        assertThatCode(() -> ssl(deployment).build()).doesNotThrowAnyException();
    }

    private static void replace(Path file, String content) throws IOException {
        Files.writeString(file, content);
        Files.setLastModifiedTime(file, FileTime.from(Instant.EPOCH.plusSeconds(content.length())));
    }
}
