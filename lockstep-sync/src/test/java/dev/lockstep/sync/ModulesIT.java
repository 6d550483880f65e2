package dev.lockstep.sync;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.format.internal.rdb.RdbBytes;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.sync.internal.transfer.source.Received;
import dev.lockstep.topology.Deployment;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A source with a search index. The server has no module: its snapshot is added to on the way, and a command has another name. */
@Tag("long")
class ModulesIT {

    private static final Duration BOUND = Duration.ofSeconds(60);
    private static final Pattern BEGINNING = Pattern.compile("\\$(\\d+|EOF:.{40})\r\n(REDIS\\d{4}|VALKEY\\d{3})");

    @Test
    void aSearchIndexIsLeftOutWithAWarningAndTheKeysAreCopied(@TempDir Path folder) throws Exception {
        List<String> reported = new CopyOnWriteArrayList<>();
        byte[] index = RdbBytes.module(
                "ft_index0", new RdbBytes().length(2).length(1).length(5).string("index"));
        try (LocalDeployment source = LocalRedis.standalone()
                        .config("rdbchecksum", "no")
                        .config("rename-command", "PUBLISH _FT._CREATEIFNX")
                        .start();
                LocalDeployment target = LocalRedis.standalone().start();
                Between between =
                        new Between(source.primary().port(), () -> Between.AS_IT_IS, () -> adding(null, index))) {
            source.primary().command("SET", "before", "1");
            SyncSettings settings = Sync.from(Deployment.parse("redis://127.0.0.1:" + between.port() + Copies.SLOW))
                    .to(Deployment.parse(target.uri() + Copies.SLOW))
                    .spool(folder)
                    .listener(Releases.collecting(reported));
            try (Sync sync = settings.start()) {
                Copies.awaitInStep(sync, BOUND);
                assertThat(reported).singleElement().asString().contains("search indexes", "ft_index0", "FT.CREATE");
                source.primary().command("_FT._CREATEIFNX", "one", "SCHEMA");
                source.primary().command("_FT._CREATEIFNX", "other", "SCHEMA");
                source.primary().command("SET", "after", "1");
                Received.until(
                        "the key behind them", () -> "1".equals(target.primary().command("GET", "after")));
                assertThat(reported).hasSize(2).last().asString().startsWith("FT.CREATE was run on the source");
                assertThat(target.primary().command("GET", "before")).isEqualTo("1");
            }
        }
    }

    /**
     * Adds something to the beginning of a snapshot.
     *
     * @param magic replaces the snapshot's own, unless it is null
     */
    static Between.Change adding(@Nullable String magic, byte[] bytes) {
        String added = new String(bytes, ISO_8859_1);
        return arrived -> {
            String held = arrived.toString();
            Matcher beginning = BEGINNING.matcher(held);
            if (beginning.find()) {
                String length = beginning.group(1);
                held = held.substring(0, beginning.start()) + "$"
                        + (length.startsWith("EOF") ? length : Integer.parseInt(length) + added.length()) + "\r\n"
                        + (magic == null ? beginning.group(2) : magic) + added + held.substring(beginning.end());
            } else if (held.startsWith("+FULLRESYNC")) {
                return ""; // the snapshot is still to come
            }
            arrived.setLength(0);
            return held;
        };
    }
}
