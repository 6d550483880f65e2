package dev.lockstep.sync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.Deployment;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What is seen before a copy, and that seeing it changes nothing. */
@Tag("long")
class PreflightIT {

    /** Without these the preflight reports nothing, or a server of another release needs them. */
    private static final Set<String> CONNECTS =
            Set.of("+info", "+ping", "+client|id", "+client|setname", "+time", "+pttl");

    @TempDir
    Path folder;

    private SyncSettings settings(String source, String target) {
        return Sync.from(Deployment.parse(source)).to(Deployment.parse(target)).spool(folder.resolve("spool"));
    }

    private static List<String> texts(Preflight preflight, Preflight.Weight weight) {
        return preflight.findings().stream()
                .filter(finding -> finding.weight() == weight)
                .map(Preflight.Finding::toString)
                .toList();
    }

    @Test
    void whatStandsInTheWayIsNamedAndNothingIsChanged() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target =
                        LocalRedis.cluster().shards(2).replicas(0).start();
                Writer there = new Writer(target)) {
            source.primary().command("SET", "a", "1");
            source.primary().command("MOVE", "a", "1");
            there.send("SET", "extra", "1");
            there.flush();
            Map<String, String> before = Contents.of(target, 1, 0);
            SyncSettings settings = settings(source.uri() + Copies.SLOW, target.uri() + Copies.SLOW)
                    .existing(Existing.REPLACE);
            Preflight preflight = settings.preflight();
            assertThat(texts(preflight, Preflight.Weight.FAILS))
                    .containsExactly(
                            "The source has keys in database 1, but the target cluster has database 0 only. Select"
                                    + " database 0 (--databases 0), map the other databases to 0 (--map-database),"
                                    + " set cluster-databases on the target (Valkey 9), or copy to a non-cluster target");
            assertThat(preflight.isClear()).isFalse();
            assertThat(texts(preflight, Preflight.Weight.WARNING))
                    .anyMatch(text -> text.startsWith(
                            "The target has 1 key. Sync will remove any keys that do not exist in the source"));
            source.primary().command("SET", "b", "1");
            assertThat(settings.databases(Set.of(0)).preflight().isClear()).isTrue();

            target.primaries().get(1).command("CONFIG", "SET", "maxmemory", "100mb");
            target.primaries().get(1).command("CONFIG", "SET", "maxmemory-policy", "allkeys-lru");
            target.primaries().get(0).command("CONFIG", "SET", "min-replicas-to-write", "1");
            List<String> found =
                    texts(settings.databases(Set.of(0)).existing(Existing.FAIL).preflight(), Preflight.Weight.FAILS);
            assertThat(found)
                    .hasSize(3)
                    .anyMatch(text -> text.contains("(maxmemory-policy allkeys-lru)"))
                    .anyMatch(text -> text.contains("rejects writes: min-replicas-to-write is 1"))
                    .anyMatch(text -> text.contains("already has 1 key"));

            // The same stops a start, before anything is written.
            assertThatThrownBy(settings::start)
                    .isInstanceOf(SyncException.class)
                    .hasMessageContaining("The source has keys in database 1");
            assertThatThrownBy(() -> settings.databases(Set.of(0)).start())
                    .isInstanceOf(SyncException.class)
                    .hasMessageContaining("Set maxmemory-policy to noeviction");
            assertThat(Contents.of(target, 1, 0)).isEqualTo(before);
            assertThat(folder.resolve("spool")).doesNotExist();
        }
    }

    /** With the rights that the document names everything works, and without any of them the look before says so. */
    @Test
    void theRightsThatTheDocumentNamesAreNeededAndEnough() throws Exception {
        Releases.assumeRedis7("6.2 has no ACL DRYRUN");
        List<String> rules = Files.readString(Path.of("..", "docs", "reference", "permissions.md"))
                .lines()
                .filter(line -> line.startsWith("ACL SETUSER copier "))
                .toList();
        assertThat(rules).hasSize(2);
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start();
                Writer writer = new Writer(source)) {
            source.primary().command(rules.get(0).split(" "));
            target.primary().command(rules.get(1).split(" "));
            if (Releases.knows(target, "VADD")) { // they may be in no category
                target.primary().command("ACL", "SETUSER", "copier", "+vadd", "+vrem", "+vsetattr");
            }
            SyncSettings settings = settings(
                    source.uri().replace("redis://", "redis://copier:password@") + Copies.SLOW,
                    target.uri().replace("redis://", "redis://copier:password@") + Copies.SLOW);
            DataSet.write(writer, 0);
            try (Sync sync = settings.start()) {
                Copies.awaitInStep(sync, Duration.ofSeconds(60));
                DataSet.write(writer, 1);
                DataSet.change(writer);
                DataSet.cross(writer);
                SyncIT.assertEqual(source, target);
            }
            for (LocalServer server : List.of(source.primary(), target.primary())) {
                server.command("ACL", "SETUSER", "copier", "+acl|whoami", "+acl|dryrun", "+function");
            }
            assertThat(settings.preflight().findings())
                    .filteredOn(finding -> finding.weight() != Preflight.Weight.OK)
                    .map(Preflight.Finding::message)
                    .satisfiesExactly(
                            seen -> assertThat(seen).contains("Cannot read the value size limit"),
                            seen -> assertThat(seen).startsWith("A cut-over would fail"));
            source.primary().command("ACL", "SETUSER", "copier", "+@read");
            target.primary().command("ACL", "SETUSER", "copier", "+config|get", "+command|info");
            assertThat(settings.preflight().findings()).noneMatch(finding -> finding.weight() != Preflight.Weight.OK);
            List<String> unnoticed = new ArrayList<>();
            for (LocalServer server : List.of(source.primary(), target.primary())) {
                for (String word : rules.get(server == source.primary() ? 0 : 1).split(" ")) {
                    if (word.startsWith("+") && !CONNECTS.contains(word)) {
                        server.command("ACL", "SETUSER", "copier", "-" + word.substring(1));
                        if (settings.preflight().findings().stream()
                                .noneMatch(finding -> finding.message().contains("not allowed to run"))) {
                            unnoticed.add(word);
                        }
                        server.command("ACL", "SETUSER", "copier", word);
                    }
                }
            }
            assertThat(unnoticed).isEmpty();
        }
    }

    @Test
    void missingRightsAreNamedOnBothSides() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            for (LocalDeployment each : List.of(source, target)) {
                each.primary()
                        .command(
                                "ACL",
                                "SETUSER",
                                "some",
                                "on",
                                ">secret",
                                "~*",
                                "+@all",
                                "-psync",
                                "-restore",
                                "-wait");
            }
            String from = source.uri().replace("redis://", "redis://some:secret@") + Copies.SLOW;
            String to = target.uri().replace("redis://", "redis://some:secret@") + Copies.SLOW;
            assertThat(texts(settings(from, to).preflight(), Preflight.Weight.FAILS))
                    .hasSize(1)
                    .anyMatch(text ->
                            text.matches("On target server \\S+, user 'some' is not allowed to run wait, restore.*"))
                    .noneMatch(text -> text.contains("secret"));

            assertThat(texts(settings(from, to).preflight(), Preflight.Weight.WARNING))
                    .anyMatch(text -> text.startsWith("The source rejects PSYNC (") && text.contains("NOPERM"));

            source.primary().command("ACL", "SETUSER", "some", "-dump", "-memory");
            assertThat(texts(settings(from, to).preflight(), Preflight.Weight.FAILS))
                    .anyMatch(text -> text.startsWith("On source server ")
                            && text.endsWith("user 'some' is not allowed to run dump. Grant with ACL SETUSER: +dump"));

            source.primary().command("ACL", "SETUSER", "some", "+psync");
            assertThat(texts(settings(from, to).preflight(), Preflight.Weight.WARNING))
                    .anyMatch(text -> text.contains("user 'some' is not allowed to run dump, memory. If a key diverges")
                            && text.endsWith("SETUSER: +dump +memory"));

            // Without the right to ACL DRYRUN, a discarded transaction shows the missing rights.
            for (LocalDeployment each : List.of(source, target)) {
                each.primary().command("ACL", "SETUSER", "some", "-acl");
            }
            Preflight blind = settings(from, to).preflight();
            assertThat(texts(blind, Preflight.Weight.FAILS))
                    .hasSize(1)
                    .allMatch(text ->
                            text.matches("On target server \\S+, the user is not allowed to run wait, restore.*"));
            assertThat(texts(blind, Preflight.Weight.OK)).anyMatch(text -> text.contains("The source supports PSYNC"));
            assertThat(blind.findings()).noneMatch(finding -> finding.message().contains("is allowed to run replconf"));
            assertThat(target.primary().command("DBSIZE")).isEqualTo(0L);
        }
    }

    @Test
    void whoCopiesAlreadyAndWhatIsSeen() throws InterruptedException {
        try (LocalDeployment source = LocalRedis.standalone().start();
                LocalDeployment target = LocalRedis.standalone().start()) {
            SyncSettings settings = settings(source.uri() + Copies.SLOW, target.uri() + Copies.SLOW);
            try (Sync sync = settings.start()) {
                assertThat(sync.awaitInStep(Duration.ofSeconds(60))).isTrue();
                assertThat(texts(settings.preflight(), Preflight.Weight.FAILS))
                        .singleElement()
                        .asString()
                        .startsWith("Another process is copying to this target: process ")
                        .endsWith("Stop that process first");
            }
            assertThat(texts(settings.preflight(), Preflight.Weight.OK))
                    .contains("The target has saved progress from an earlier sync, so sync will resume from there");
            assertThat(texts(settings.include("a*").preflight(), Preflight.Weight.FAILS))
                    .singleElement()
                    .asString()
                    .contains("The target was copied with the selection 'everything', but 'databases=all include=a*");
        }
    }
}
