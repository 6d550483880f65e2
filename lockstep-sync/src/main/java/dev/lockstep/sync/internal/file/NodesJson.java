package dev.lockstep.sync.internal.file;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;

/** The list of nodes that {@code redis-cli --cluster backup} writes beside the snapshots of a cluster's primaries. */
final class NodesJson {

    static final String FILE = "nodes.json";

    private static final int MOST_BYTES = 4 << 20;

    /** A primary in that list, whose fields always have this order. The file name of its snapshot has its ID. */
    private static final Pattern NODE = Pattern.compile("\"name\":\\s*+\"(\\p{XDigit}{40})\",\\s*+"
            + "\"host\":\\s*+\"([^\"]*+)\",\\s*+\"port\":\\s*+(\\d++),\\s*+\"replicate\":\\s*+null,\\s*+"
            + "\"slots\":[^\"]*+\"slots_count\":\\s*+(\\d++)");

    private NodesJson() {}

    /** A sentence for each primary with slots that has none of these files. */
    static List<String> lacking(Path list, List<ServerFiles> found) {
        try (DataFile file = DataFile.open(list)) {
            String text = new String(file.bytes(0, MOST_BYTES), StandardCharsets.UTF_8);
            return lacking(list, NODE.matcher(text).results().toList(), found);
        } catch (IOException e) {
            return List.of(DataFile.unreadable(list, e).getMessage() + ". So a shard may be missing unnoticed");
        }
    }

    private static List<String> lacking(Path list, List<MatchResult> primaries, List<ServerFiles> found) {
        List<MatchResult> lacking = primaries.stream()
                .filter(node -> !node.group(4).equals("0") && found.stream().noneMatch(files -> isOf(node, files)))
                .toList();
        long renamed = found.stream()
                .filter(files -> primaries.stream().noneMatch(node -> isOf(node, files)))
                .count();
        if (lacking.size() <= renamed) {
            return List.of();
        }
        String cure = ". Take another copy of the folder";
        if (renamed > 0) {
            return List.of(list + " lists " + (found.size() - renamed + lacking.size())
                    + " shards, but its folder has the files of only " + found.size() + cure);
        }
        return lacking.stream()
                .map(node -> list + " lists the shard " + node.group(2) + ":" + node.group(3) + " with " + node.group(4)
                        + " slots, but its snapshot is missing; expected a name that ends with " + node.group(1)
                        + ".rdb" + cure)
                .toList();
    }

    private static boolean isOf(MatchResult node, ServerFiles files) {
        return files.name().toString().contains(node.group(1));
    }
}
