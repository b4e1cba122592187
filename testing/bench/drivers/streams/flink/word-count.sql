CREATE TABLE lines (line STRING)
WITH ($SOURCE, 'topic' = '$INPUT-lines', 'format' = 'raw');

CREATE TABLE results (word STRING, `count` BIGINT, PRIMARY KEY (word) NOT ENFORCED)
WITH ($UPSERT_SINK);

INSERT INTO results
SELECT word, COUNT(*) FROM lines CROSS JOIN UNNEST(SPLIT(LOWER(line), ' ')) AS words (word) GROUP BY word;
