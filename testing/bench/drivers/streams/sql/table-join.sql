-- Users never change, so a regular join gives the same result, although it also stores the clicks.
-- A lookup join would depend on arrival order, and a temporal join would wait for more users.
CREATE SOURCE users (region text)
INCLUDE key AS id
WITH (topic = '$INPUT-users', key.format = 'text');

CREATE SOURCE clicks (page text)
INCLUDE key AS user_id
WITH (topic = '$INPUT-clicks', key.format = 'text');

CREATE MATERIALIZED VIEW results WITH (topic = '$OUTPUT', primary_key = 'user_id') AS
SELECT c.user_id, c.page, u.region FROM clicks c JOIN users u ON u.id = c.user_id;
