# Orders and revenue per region. When a customer moves, the earlier orders move too.
apiVersion: vltava.dev/v1alpha1
kind: StreamsApp
metadata:
  name: revenue
spec:
  clusterRef:
    name: demo
  sql: |
    CREATE SOURCE orders (id bigint, customer_id bigint, amount numeric(10, 2));
    CREATE TABLE customers (id bigint PRIMARY KEY, name text, region text);

    CREATE MATERIALIZED VIEW revenue WITH (format = 'csv') AS
    SELECT c.region, count(*) AS orders, sum(o.amount) AS total
    FROM orders o JOIN customers c ON c.id = o.customer_id
    GROUP BY c.region;
  tests:
    - name: an order counts once its customer is known
      input:
        - {from: customers, value: {id: 1, name: Anna, region: Bohemia}}
        - {from: orders, value: {id: 1, customer_id: 1, amount: 10}}
        - {from: orders, value: {id: 2, customer_id: 2, amount: 7}}
        - {from: orders, value: {id: 3, customer_id: 1, amount: 2.5}}
        - {from: customers, value: {id: 2, name: Boris, region: Moravia}}
      expect:
        - {to: revenue, key: Bohemia, value: 'Bohemia,1,10.00'}
        - {to: revenue, key: Bohemia, value: 'Bohemia,2,12.50'}
        - {to: revenue, key: Moravia, value: 'Moravia,1,7.00'}
