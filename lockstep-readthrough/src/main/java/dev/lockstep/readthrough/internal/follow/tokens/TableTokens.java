package dev.lockstep.readthrough.internal.follow.tokens;

import dev.lockstep.readthrough.internal.cache.format.Digest;
import dev.lockstep.readthrough.internal.cache.protocol.GenerationPolicy;
import dev.lockstep.readthrough.internal.cache.store.Keyspace;
import dev.lockstep.readthrough.internal.cache.store.ParentToken;
import dev.lockstep.readthrough.internal.cache.store.ParentToken.Kind;
import dev.lockstep.readthrough.internal.cache.store.RedisKey;
import dev.lockstep.readthrough.internal.follow.catalog.FollowedSchema;
import dev.lockstep.readthrough.internal.follow.catalog.FollowedSchema.KeyColumn;
import dev.lockstep.readthrough.internal.follow.catalog.FollowedSchema.Relation;
import dev.lockstep.readthrough.internal.follow.log.ChangeBuffer;
import dev.lockstep.readthrough.internal.follow.log.ClearCause;
import dev.lockstep.readthrough.internal.follow.rule.KeyKind;
import java.util.ArrayList;
import java.util.Collection;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The tokens that all caches of a database with {@code follow=auto} share, for one {@link FollowedSchema}. Immutable.
 *
 * <p>For a changed row, a follower deletes the token of its table, and a row token for the old and the new value of each key column. If the
 * log does not show the values, it deletes the column's token, which a value carries beside each row token. The follower knows nothing of
 * the caches.
 */
public final class TableTokens implements Tokens {

    private static final int SCOPE_LENGTH = 10;

    private final FollowedSchema schema;
    private final String keyPrefix;
    private final ParentToken proof;
    private final RedisKey statusKey;
    /** Nobody extends it, so a value that carries it expires within the bound. */
    private final ParentToken unproven;
    /** As {@link #unproven}, and any change of a followed table deletes it. */
    private final ParentToken anyTable;
    /** By the {@link Dependency} name of a table or a column. Row tokens are too many to keep. */
    private final Map<String, ParentToken> tokensByName = new HashMap<>();

    private final Map<String, String> namesByRule = new HashMap<>();
    private final Map<String, KeyKind> kindsByColumn = new HashMap<>();
    private final Map<String, String> displayNames = new HashMap<>();

    /** @param root its namespace names the schemas, and its generation policy limits tokens to the bound */
    TableTokens(Keyspace root, String configDigest, FollowedSchema schema) {
        this.schema = schema;
        // Databases that share a Redis may have the same names, but not the same server.
        keyPrefix = "lockstep:cache:~auto:"
                + Digest.of(root.namespace() + schema.server()).substring(0, SCOPE_LENGTH) + ":";
        statusKey = RedisKey.of(keyPrefix + "~status:" + configDigest);
        GenerationPolicy bounded = root.generationPolicy();
        proof = token("~proof:" + Digest.of(configDigest + schema.digest()), bounded, Kind.CACHE);
        unproven = token("~unproven:" + configDigest, bounded, Kind.TABLE);
        anyTable = token("~any:" + configDigest, bounded, Kind.TABLE);
        tokensByName.put(Dependency.BOUND, unproven);
        tokensByName.put(Dependency.ANY_TABLE, anyTable);
        for (Relation relation : schema.relations()) {
            FollowedSchema.Table table = relation.table();
            if (table != null) {
                add(table.ruleName(), Dependency.ofTable(relation.name()), Dependency.groupOf(relation.name()));
                for (KeyColumn column : table.keyColumns()) {
                    String name = Dependency.ofColumn(relation.name(), column.name());
                    add(column.ruleName(), name, column.name());
                    kindsByColumn.putIfAbsent(name, column.kind());
                }
            }
        }
    }

    private void add(String ruleName, String name, String displayName) {
        namesByRule.put(ruleName, name);
        displayNames.put(name, displayName);
        tokensByName.computeIfAbsent(name, any -> token(name, GenerationPolicy.LONG_LIVED, Kind.TABLE));
    }

    private ParentToken token(String name, GenerationPolicy policy, Kind kind) {
        return new ParentToken(RedisKey.of(keyPrefix + name), policy, kind);
    }

    public FollowedSchema schema() {
        return schema;
    }

    /** How the rows of this column are named; null if it is no key. A table whose column is of another kind has no row tokens for it. */
    public @Nullable KeyKind kindOf(String column) {
        return kindsByColumn.get(column);
    }

    public String displayNameOf(String tableOrColumn) {
        return displayNames.getOrDefault(tableOrColumn, tableOrColumn);
    }

    /**
     * The tokens of these dependencies, after the proof; null if this schema lacks one of them.
     *
     * @param rowPolicy lets a new row token outlive a load
     */
    public @Nullable List<ParentToken> tokensOf(Collection<String> dependencies, GenerationPolicy rowPolicy) {
        List<ParentToken> tokens = new ArrayList<>(1 + 2 * dependencies.size());
        tokens.add(proof);
        ParentToken previous = proof;
        for (String dependency : dependencies) {
            String column = Dependency.columnOf(dependency);
            ParentToken token = tokensByName.get(column == null ? dependency : column);
            if (token == null) {
                return null;
            }
            if (!token.key().key().equals(previous.key().key())) { // adjacent rows share their column's token
                tokens.add(token);
            }
            if (column != null) {
                tokens.add(token(dependency, rowPolicy, Kind.ROW));
            }
            previous = token;
        }
        return tokens;
    }

    /** The tokens that cover any load. */
    public List<ParentToken> fallbackTokens() {
        return List.of(unproven, anyTable);
    }

    @Override
    public List<RedisKey> proofKeys() {
        return List.of(proof.key());
    }

    @Override
    public List<RedisKey> expiringKeys() {
        return List.of(proof.key(), unproven.key(), anyTable.key());
    }

    @Override
    public RedisKey statusKey() {
        return statusKey;
    }

    @Override
    public String encodedCatalog() {
        return schema.digest();
    }

    @Override
    public List<RedisKey> invalidatedBy(ChangeBuffer.Batch changes, FollowedCache cache) {
        List<RedisKey> keys = new ArrayList<>();
        Map<ClearCause, String> detailsByCause = new EnumMap<>(ClearCause.class);
        changes.clearsByCache().forEach((ruleName, clear) -> {
            String name = namesByRule.get(ruleName);
            if (name != null) {
                keys.add(RedisKey.of(keyPrefix + name));
                detailsByCause.put(clear.cause(), clear.detail());
            }
        });
        changes.keysByCache().forEach((ruleName, values) -> {
            String column = namesByRule.get(ruleName);
            if (column != null) {
                values.forEach(value -> keys.add(RedisKey.of(keyPrefix + Dependency.ofRows(column, value))));
            }
        });
        if (!keys.isEmpty()) {
            keys.add(anyTable.key());
        }
        // Each change of a row also triggers the rule for its whole table.
        detailsByCause.remove(ClearCause.TABLE);
        detailsByCause.forEach(cache::onCleared);
        return keys;
    }

    @Override
    public int countKeys(ChangeBuffer.Batch changes) {
        return changes.keysByCache().entrySet().stream()
                .filter(entry -> namesByRule.containsKey(entry.getKey()))
                .mapToInt(entry -> entry.getValue().size())
                .sum();
    }
}
