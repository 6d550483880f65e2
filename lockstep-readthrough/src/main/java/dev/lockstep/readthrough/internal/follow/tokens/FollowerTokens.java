package dev.lockstep.readthrough.internal.follow.tokens;

import dev.lockstep.readthrough.FollowRule;
import dev.lockstep.readthrough.internal.cache.config.CacheConfig;
import dev.lockstep.readthrough.internal.cache.config.Warnings;
import dev.lockstep.readthrough.internal.cache.format.Digest;
import dev.lockstep.readthrough.internal.cache.protocol.GenerationPolicy;
import dev.lockstep.readthrough.internal.cache.store.Keyspace;
import dev.lockstep.readthrough.internal.cache.store.ParentToken;
import dev.lockstep.readthrough.internal.cache.store.ParentToken.Kind;
import dev.lockstep.readthrough.internal.cache.store.RedisKey;
import dev.lockstep.readthrough.internal.follow.log.ChangeBuffer;
import dev.lockstep.readthrough.internal.follow.rule.KeyCatalog;
import dev.lockstep.readthrough.internal.follow.rule.KeyKind;
import dev.lockstep.readthrough.internal.follow.rule.RowNamer;
import dev.lockstep.readthrough.internal.follow.rule.Rule;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The tokens in Redis by which a log follower invalidates the entries of one cache. Thread-safe; valid for one set of rules and column kinds.
 *
 * <p>The <em>root</em> is the keyspace of the cache's default namespace, say {@code shop}. With the rule {@code product(id)}, a change of
 * row 17 deletes the root's entry {@code shop:~v2:17} directly. The keys of the tokens begin with {@code lockstep:cache:shop:~v2:}.
 *
 * <ul>
 *   <li>Row token, <code>~row:{shop:~v2:17}</code>: for the row's entries under another spelling or prefix. It lives as long as their loads
 *       and values. A follower deletes it when the row changes.
 *   <li>Table token, {@code ~table:product}: for entries whose rows are unknown. It lives 100 times as long as a value, between an hour and
 *       400 days. A follower deletes it when any row of the table changes.
 *   <li>Proof token, {@code ~proof:HASH}: for every entry. It expires within the bound, unless a follower with the same hash of rules and
 *       column kinds extends it. A follower deletes it to clear the cache.
 *   <li>{@code ~unproven}: for entries that may come from a tenant's schema. It expires within the bound; no follower touches it.
 * </ul>
 */
public final class FollowerTokens implements Tokens {
    /** A key that may mean more rows depends on the whole table. */
    private static final int MAX_ROW_TOKENS = 4;

    /** @param index among the cache's rules, which have the same order in all processes */
    public record KeyRule(int index, Rule rule, String text, RowNamer namer) {}

    private record Table(ParentToken token, List<KeyRule> rules) {}

    /**
     * An entry of the cache.
     *
     * @param keyspace without the follower's tokens
     * @param columnValues the key as the rules see it
     * @param readsDefaultSchema whether the caller knows that the namespace is no tenant's
     */
    public record Entry(
            Keyspace keyspace, Object key, String prefix, Object columnValues, boolean readsDefaultSchema) {}

    private final Keyspace root;
    private final String keyPrefix;
    private final String encodedCatalog;
    private final RedisKey statusKey;
    private final GenerationPolicy longLived;
    private final GenerationPolicy rowPolicy;
    private final ParentToken proof;

    /**
     * A token that no follower extends, for namespaces other than the default: a tenant may have tables of the same name in its own schema. Null
     * if the rules say which tables tenants read.
     */
    private final @Nullable ParentToken unproven;

    private final Map<String, Table> tablesByName = new LinkedHashMap<>();

    private final Warnings warnings = new Warnings();

    FollowerTokens(Keyspace root, CacheConfig<?> config, String configDigest, List<Rule> rules, KeyCatalog catalog) {
        List<List<KeyKind>> kinds = catalog.kindsByRule();
        this.root = root;
        keyPrefix = "lockstep:cache:" + root.prefix();
        encodedCatalog = catalog.encode();
        statusKey = RedisKey.of("lockstep:cache:" + root + ":proof:" + configDigest);
        longLived = GenerationPolicy.forExpiry(config.expiryMillis());
        rowPolicy = new GenerationPolicy("", config.maxLoadMillis());
        proof = new ParentToken(
                RedisKey.of(keyPrefix + ":~proof:" + Digest.of(configDigest + kinds)),
                root.generationPolicy(),
                Kind.CACHE);
        // Either all rules name their schema, or one says by a prefix that tenants share the default schema's tables.
        boolean coversTenants = rules.stream().allMatch(rule -> rule.schema() != null)
                || rules.stream().anyMatch(rule -> rule.prefix() != null && rule.schema() == null);
        unproven = coversTenants
                ? null
                : new ParentToken(RedisKey.of(keyPrefix + ":~unproven"), root.generationPolicy(), Kind.CACHE);
        for (int i = 0; i < rules.size(); i++) {
            Rule rule = rules.get(i);
            if (rule.key() != null) {
                // The kind only says how a reader fetches a token. CACHE is a plain GET, and a second command if the
                // token is missing, as after a change of the table. TABLE would read or create it in one command.
                tablesByName
                        .computeIfAbsent(
                                rule.qualifiedTable(),
                                name -> new Table(
                                        new ParentToken(tableKey(name), longLived, Kind.CACHE), new ArrayList<>()))
                        .rules
                        .add(new KeyRule(
                                i, rule, rule.toString(), new RowNamer(rule, kinds.get(i), catalog.tenants())));
            }
        }
    }

    @Override
    public RedisKey statusKey() {
        return statusKey;
    }

    @Override
    public String encodedCatalog() {
        return encodedCatalog;
    }

    @Override
    public List<RedisKey> proofKeys() {
        return List.of(proof.key());
    }

    @Override
    public List<RedisKey> expiringKeys() {
        return unproven == null ? proofKeys() : List.of(proof.key(), unproven.key());
    }

    @Override
    public List<RedisKey> invalidatedBy(ChangeBuffer.Batch changes, FollowedCache cache) {
        List<RedisKey> keys = new ArrayList<>();
        ChangeBuffer.Clear clear = changes.clearsByCache().get(cache.name());
        if (clear != null) {
            keys.addAll(proofKeys());
            cache.onCleared(clear.cause(), clear.detail());
        }
        changes.tablesByCache().getOrDefault(cache.name(), Set.of()).forEach(table -> keys.add(tableKey(table)));
        changedKeys(changes).forEach(key -> Collections.addAll(keys, root.valueKeyNamed(key), rowKey(key)));
        return keys;
    }

    @Override
    public int countKeys(ChangeBuffer.Batch changes) {
        return changedKeys(changes).size();
    }

    private Set<String> changedKeys(ChangeBuffer.Batch changes) {
        return changes.keysByCache().getOrDefault(root.toString(), Set.of());
    }

    private RedisKey tableKey(String ruleTable) {
        return RedisKey.of(keyPrefix + ":~table:" + ruleTable.toLowerCase(Locale.ROOT));
    }

    /** The hash tag puts the token into the slot of the row's own entry, so that one command deletes both. */
    private RedisKey rowKey(String rowName) {
        return RedisKey.of(keyPrefix + ":~row:{" + root.prefix() + ":" + rowName + "}");
    }

    /** The rules that name rows, by table. */
    public List<List<KeyRule>> keyRulesByTable() {
        return tablesByName.values().stream().map(Table::rules).toList();
    }

    /**
     * Returns the keyspace in which a follower invalidates an entry whose rules were chosen by the caller.
     *
     * @param applicableRules null for all
     */
    public Keyspace keyspaceFor(Entry entry, @Nullable List<FollowRule> applicableRules) {
        Predicate<KeyRule> applies = rule -> applies(rule, applicableRules);
        List<ParentToken> tokens = rowTokensOf(entry, applies, table -> warnOfUnnamedKey(table, entry.prefix, applies));
        return entry.keyspace.withFollowerTokens(addProof(entry, tokens), longLived);
    }

    /** All tokens of an entry to which these rules apply. */
    public List<ParentToken> tokensOf(Entry entry, Predicate<KeyRule> applies) {
        return addProof(entry, rowTokensOf(entry, applies, table -> {}));
    }

    private boolean isInDefaultNamespace(Entry entry) {
        return entry.keyspace.prefix().equals(root.prefix());
    }

    /** For each table, the tokens of the entry's rows, or else that of the table. */
    private List<ParentToken> rowTokensOf(Entry entry, Predicate<KeyRule> applies, Consumer<Table> onWholeTable) {
        List<ParentToken> tokens = new ArrayList<>(0);
        for (Table table : tablesByName.values()) {
            List<String> rowNames = rowNames(table, entry, applies);
            if (rowNames.isEmpty()) {
                tokens.add(table.token);
                onWholeTable.accept(table);
            }
            for (String rowName : rowNames) {
                // An entry under the row's own name needs no token, since a follower deletes it directly.
                if (!isInDefaultNamespace(entry) || !rowName.equals(entry.key.toString())) {
                    ParentToken token = new ParentToken(rowKey(rowName), rowPolicy, Kind.ROW);
                    if (!tokens.contains(token)) {
                        tokens.add(token);
                    }
                }
            }
        }
        return tokens;
    }

    private List<ParentToken> addProof(Entry entry, List<ParentToken> tokens) {
        tokens.add(proof);
        if (!isInDefaultNamespace(entry) && !entry.readsDefaultSchema && unproven != null) {
            tokens.add(unproven);
            warnings.warnOnce(
                    "The cache '{}' has entries with a custom key prefix, such as a tenant ID. They may come from"
                            + " another database schema, so they are not invalidated, and expire after a short TTL instead. To"
                            + " invalidate them, include the schema in the cache's follow setting, as in public.product(id) or"
                            + " tenant_*.product(id)",
                    root);
        }
        return tokens;
    }

    /** Warns of each rule that should apply but names no row of this key. A misspelt rule would otherwise cost hits unnoticed. */
    private void warnOfUnnamedKey(Table table, String prefix, Predicate<KeyRule> applies) {
        for (KeyRule rule : table.rules) {
            if (applies.test(rule)) {
                warnings.warnOnce(
                        "The cache '{}' has keys with the prefix '{}' that cannot be matched to individual rows by the"
                                + " invalidation rule {}. Any change to that table therefore evicts all of these keys, which"
                                + " lowers the hit rate",
                        root,
                        prefix,
                        rule.text);
            }
        }
    }

    /** The rows of a table that a key depends on; empty if they are unknown. */
    private static List<String> rowNames(Table table, Entry entry, Predicate<KeyRule> applies) {
        List<String> all = List.of();
        for (KeyRule rule : table.rules) {
            if (applies.test(rule)) {
                List<String> names = rule.namer.namesOfKey(entry.prefix, entry.columnValues);
                if (names == null) {
                    return List.of();
                }
                all = all.isEmpty() && names.size() <= 1
                        ? names
                        : Stream.concat(all.stream(), names.stream()).distinct().toList();
            }
        }
        return all.size() > MAX_ROW_TOKENS ? List.of() : all;
    }

    /** @param rules null for all */
    public static boolean applies(KeyRule wanted, @Nullable List<FollowRule> rules) {
        if (rules == null) {
            return true;
        }
        for (FollowRule rule : rules) {
            if (rule.text().equals(wanted.text)) {
                return true;
            }
        }
        return false;
    }
}
