package dev.lockstep.readthrough.internal.follow.log;

import dev.lockstep.readthrough.internal.follow.rule.RowNamer;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Turns the changed rows of one table into invalidations of one cache, by one rule.
 *
 * @param ruleTable the table or pattern as the rule has it
 */
public record RowInvalidation(String cache, String ruleTable, RowNamer namer, String wildcard) {

    /** @param columnValues the rule's columns, before or after the change */
    public void addTo(ChangeBuffer buffer, List<@Nullable String> columnValues) {
        List<String> names = namer.namesOfRow(wildcard, columnValues);
        if (names == null) {
            buffer.addClear(
                    cache,
                    ClearCause.NO_KEYS,
                    "a row changed in " + ruleTable
                            + ", and Lockstep cannot tell which cache key it belongs to (this happens with non-ASCII text in a"
                            + " case-insensitive column, for example)");
        } else {
            buffer.addTable(cache, ruleTable);
            names.forEach(name -> buffer.addKey(cache, name));
        }
    }
}
