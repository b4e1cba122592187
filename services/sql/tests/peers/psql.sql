\pset null (null)
\dt
\d
\d everything
\dn
\x on
SELECT * FROM everything ORDER BY id;
\x off
SELECT * FROM everything \gdesc
SELECT ROW(id, note, numbers) FROM everything ORDER BY id;
SET TIME ZONE 'Europe/Prague';
COPY (SELECT * FROM everything ORDER BY id) TO STDOUT;
\copy (SELECT * FROM everything ORDER BY id) TO STDOUT WITH CSV HEADER
