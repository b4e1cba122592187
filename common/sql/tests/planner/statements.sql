SELECT k, a + 1 AS b, upper(name) || '!' AS n FROM t WHERE a BETWEEN 1 AND 2 OR name LIKE 'a%'
SELECT CASE WHEN a > 1 THEN price ELSE 0.5 END AS p, CAST(a AS text) AS n, coalesce(a, k) AS c FROM t
SELECT doc -> 'a' ->> 0 AS d, tags[1] AS f, ARRAY[k, a] AS l, extract(year FROM ts) AS y FROM s
SELECT ts + INTERVAL '1 day' AS d, ts AT TIME ZONE 'UTC' AS z FROM s WHERE (k, a) IN ((1, 1), (2, 3))
SELECT DISTINCT ON (a) a, name FROM t ORDER BY a, name DESC NULLS LAST
SELECT a, count(*) AS n, sum(DISTINCT k) FILTER (WHERE k > 1) AS total FROM t GROUP BY a HAVING max(k) > 0
SELECT string_agg(name, ',' ORDER BY k) AS names, percentile_cont(0.5) WITHIN GROUP (ORDER BY a) AS median FROM t
SELECT t.k, s.a FROM t LEFT JOIN s ON t.k = s.k AND s.a < t.a WHERE s.k IS NULL
SELECT k, t.name, s.doc FROM t FULL JOIN s USING (k)
SELECT t.k, x.a FROM t, LATERAL (SELECT a FROM s WHERE s.k = t.k ORDER BY a LIMIT 1) AS x
SELECT k, tag, n FROM s CROSS JOIN unnest(tags) WITH ORDINALITY AS x (tag, n)
SELECT k FROM t WHERE EXISTS (SELECT 1 FROM s WHERE s.a = t.a) AND a NOT IN (SELECT k FROM s)
SELECT k, (SELECT max(a) FROM s WHERE s.k < t.k) AS m FROM t WHERE a >= ALL (SELECT a FROM s)
SELECT a FROM t UNION SELECT k FROM s EXCEPT ALL (SELECT 1 INTERSECT SELECT a FROM s)
WITH w (x, y) AS (SELECT a, count(*) FROM s GROUP BY 1) SELECT l.x, r.y FROM w AS l JOIN w AS r ON l.x = r.y
SELECT * FROM (VALUES (1, 'a'), (2, NULL)) AS x (n, name) ORDER BY 1 LIMIT 1 OFFSET 1
SELECT * FROM (SELECT k, row_number() OVER (PARTITION BY a ORDER BY k) AS n FROM t) AS x WHERE n <= 2
SELECT lag(a, 1, 0) OVER w AS l, sum(a) OVER (w ROWS BETWEEN 1 PRECEDING AND CURRENT ROW) AS total FROM t WINDOW w AS (ORDER BY k)
SELECT window_start, count(*) AS n FROM HOP(s, ts, INTERVAL '1 minute', INTERVAL '2 minutes') GROUP BY window_start
SELECT k FROM s WHERE ts > now() - INTERVAL '1 hour'
CREATE MATERIALIZED VIEW v AS SELECT window_end, sum(a) AS total FROM TUMBLE(s, ts, INTERVAL '1 minute') GROUP BY window_end EMIT ON WINDOW CLOSE
CREATE SOURCE o (id bigint NOT NULL, code varchar(3)) WITH (topic = 'orders'); CREATE VIEW w AS SELECT id FROM o; CREATE SINK copied AS SELECT * FROM w
