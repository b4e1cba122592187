-- Runs a query with one column. The limits exceed ours, so a truncated result is a mismatch.
CREATE FUNCTION pg_temp.evaluate(
    query text, max_rows bigint, max_chars integer,
    OUT state text, OUT message text, OUT type_name text, OUT texts text[]
) LANGUAGE plpgsql AS $body$
BEGIN
    -- format() calls the type's output function. A cast to text differs for boolean and char.
    EXECUTE 'WITH result (value) AS MATERIALIZED (' || query || $query$)
        SELECT pg_typeof((SELECT value FROM result LIMIT 0))::text, ARRAY(
            SELECT CASE WHEN num_nulls(value) = 0 THEN left(format('%s', value), $2) END
            FROM result LIMIT $1
        )$query$
    INTO type_name, texts USING max_rows + 1, max_chars + 1;
EXCEPTION WHEN OTHERS THEN
    state := SQLSTATE;
    message := SQLERRM;
END
$body$;
