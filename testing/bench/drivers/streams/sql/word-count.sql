CREATE SOURCE lines (line text)
WITH (topic = '$INPUT-lines', format = 'text');

CREATE VIEW words AS
SELECT string_to_table(lower(line), ' ') AS word FROM lines;

CREATE MATERIALIZED VIEW results WITH (topic = '$OUTPUT', primary_key = 'word') AS
SELECT word, count(*) AS count FROM words GROUP BY word;
