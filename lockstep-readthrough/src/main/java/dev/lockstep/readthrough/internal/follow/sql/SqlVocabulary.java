package dev.lockstep.readthrough.internal.follow.sql;

import java.util.Set;

/** The built-in words whose effect the scanner knows. Any other function may read a table or the clock. */
final class SqlVocabulary {

    /** Keywords and types that may precede a parenthesis, and functions that depend only on their arguments. */
    static final Set<String> PURE = words("""
            all and any array as between by case distinct div else except exists filter from group having ilike in index intersect interval
            join key lateral like limit materialized not offset on or over partition regexp rlike row select sets some straight_join then
            union using values when where xor cube rollup grouping first next

            binary bit char character datetime decimal float nchar numeric time timestamp timestamptz varchar varying

            any_value array_agg avg bit_and bit_or bool_and bool_or count every group_concat max min mode percentile_cont percentile_disc
            stddev stddev_pop stddev_samp string_agg sum var_pop var_samp variance
            cume_dist dense_rank first_value lag last_value lead nth_value ntile percent_rank rank row_number

            cast coalesce convert greatest if ifnull isnull least nullif
            abs acos asin atan atan2 ceil ceiling cos degrees exp floor ln log log10 mod pi pow power radians round sign sin sqrt tan trunc truncate

            ascii bin_to_uuid btrim char_length character_length chr concat concat_ws decode elt encode field find_in_set format hex initcap
            instr lcase left length locate lower lpad ltrim md5 octet_length overlay position regexp_like regexp_replace regexp_substr repeat
            replace reverse right rpad rtrim split_part starts_with string_to_array strpos substr substring substring_index translate trim
            ucase unhex upper uuid_to_bin

            date date_add date_format date_part date_sub date_trunc datediff day dayofweek extract from_unixtime hour last_day minute month
            quarter second str_to_date timestampadd timestampdiff to_char to_date to_days to_number to_timestamp week weekday year yearweek

            array_length array_position array_remove array_to_string cardinality generate_series unnest
            json_agg json_array json_arrayagg json_build_array json_build_object json_contains json_extract json_length json_object
            json_object_agg json_objectagg json_unquote json_value jsonb_agg jsonb_array_elements jsonb_array_elements_text jsonb_array_length
            jsonb_build_array jsonb_build_object jsonb_each jsonb_exists jsonb_extract_path jsonb_extract_path_text jsonb_object_agg
            row_to_json to_json to_jsonb""");

    /** Keywords that make a result depend on the clock or the session, or that write. */
    static final Set<String> IMPURE = words("""
            current_catalog current_date current_role current_schema current_time current_timestamp current_user localtime localtimestamp
            session_user system_user utc_date utc_time utc_timestamp
            insert into locked sql_calc_found_rows table tablesample""");

    /** PostgreSQL converts these texts to the current time. */
    static final Set<String> RELATIVE_TIMES = words("now today tomorrow yesterday");

    private SqlVocabulary() {}

    static Set<String> words(String text) {
        return Set.of(text.strip().split("\\s+"));
    }
}
