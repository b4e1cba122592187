CREATE TABLE users (id STRING, region STRING)
WITH ($SOURCE, 'topic' = '$INPUT-users', 'format' = 'json', $TEXT_KEY, 'key.fields' = 'id');

CREATE TABLE clicks (user_id STRING, page STRING)
WITH ($SOURCE, 'topic' = '$INPUT-clicks', 'format' = 'json', $TEXT_KEY, 'key.fields' = 'user_id');

CREATE TABLE results (user_id STRING, page STRING, region STRING)
WITH ($SINK, 'key.fields' = 'user_id');

INSERT INTO results
SELECT c.user_id, c.page, u.region FROM clicks c JOIN users u ON u.id = c.user_id;
