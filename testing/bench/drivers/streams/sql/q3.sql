CREATE SOURCE persons (id bigint, name text, city text, state text)
WITH (topic = '$INPUT-persons');

CREATE SOURCE auctions (id bigint, seller bigint, category bigint)
WITH (topic = '$INPUT-auctions');

CREATE MATERIALIZED VIEW results WITH (topic = '$OUTPUT', primary_key = 'seller') AS
SELECT a.seller, p.name, p.city, p.state, a.id
FROM auctions a JOIN persons p ON p.id = a.seller
WHERE a.category = 10 AND p.state IN ('OR', 'ID', 'CA');
