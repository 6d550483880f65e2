package dev.lockstep.format.internal.file;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;

/** The list of nodes that {@code redis-cli --cluster backup} writes beside the snapshots of a cluster's primaries. */
final class NodesJson {

    static final String FILE_NAME = "nodes.json";

    private static final int MAX_FILE_BYTES = 4 << 20;

    /** Matches a {@link Primary}, whose fields always have this order. */
    private static final Pattern PRIMARY_ENTRY = Pattern.compile("\"name\":\\s*+\"(\\p{XDigit}{40})\",\\s*+"
            + "\"host\":\\s*+\"([^\"]*+)\",\\s*+\"port\":\\s*+(\\d++),\\s*+\"replicate\":\\s*+null,\\s*+"
            + "\"slots\":[^\"]*+\"slots_count\":\\s*+(\\d++)");

    private record Primary(String id, String address, String slotCount) {
        static Primary of(MatchResult entry) {
            return new Primary(entry.group(1), entry.group(2) + ":" + entry.group(3), entry.group(4));
        }

        /** The node ID is part of its snapshot's file name. */
        boolean owns(ServerFiles files) {
            return files.name().toString().contains(id);
        }
    }

    private NodesJson() {}

    /** A sentence for each primary with slots that has none of these files. */
    static List<String> describeMissingShards(Path nodesFile, List<ServerFiles> servers) {
        try (DataFile file = DataFile.open(nodesFile)) {
            String text = new String(file.readBytes(0, MAX_FILE_BYTES), StandardCharsets.UTF_8);
            List<Primary> primaries =
                    PRIMARY_ENTRY.matcher(text).results().map(Primary::of).toList();
            return describeMissingShards(nodesFile, primaries, servers);
        } catch (IOException e) {
            return List.of("Cannot check whether all shards are present, because "
                    + DataFile.unreadable(nodesFile, e).getMessage());
        }
    }

    private static List<String> describeMissingShards(
            Path nodesFile, List<Primary> primaries, List<ServerFiles> servers) {
        List<Primary> missing = primaries.stream()
                .filter(node ->
                        !node.slotCount().equals("0") && servers.stream().noneMatch(node::owns))
                .toList();
        // A file whose name has no node ID may be the renamed snapshot of a missing shard.
        long renamedFiles = servers.stream()
                .filter(files -> primaries.stream().noneMatch(node -> node.owns(files)))
                .count();
        if (missing.size() <= renamedFiles) {
            return List.of();
        }
        String advice = ". Use another copy of the directory";
        if (renamedFiles > 0) {
            return List.of(nodesFile + " lists " + (servers.size() - renamedFiles + missing.size())
                    + " shards, but the directory has files for only " + servers.size() + advice);
        }
        return missing.stream()
                .map(node -> nodesFile + " lists the shard " + node.address() + " with " + node.slotCount()
                        + " slots, but its snapshot is missing; expected a name that ends with " + node.id() + ".rdb"
                        + advice)
                .toList();
    }
}
