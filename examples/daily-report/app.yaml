# Sales per shop and day in Prague time, from a CSV file. Decimals keep the money exact.
apiVersion: vltava.dev/v1alpha1
kind: StreamsApp
metadata:
  name: daily-report
spec:
  clusterRef:
    name: demo
  processing:
    guarantee: exactly_once_v2
  sources:
    - name: sales
      topic: sales
      value: csv
      csv:
        columns: [time, shop, item, quantity, price]
        header: true
        trim: true
      timestamp: timestamp(value.time, 'Europe/Prague')
  pipelines:
    - name: report
      from: sales
      steps:
        - name: by-shop
          groupBy:
            key: value.shop
            value: decimal(value.price) * int(value.quantity)
        - name: days
          windowedBy:
            tumbling: 1d
            timeZone: Europe/Prague
            emit: onWindowClose
        - name: totals
          summarize:
            fields:
              - {name: sales, count: '*'}
              - {name: total, sum: value}
        - name: results
          toStream: {}
        - name: rows
          map:
            key: key
            value: |
              value.merge({
                'day': timestampMillis(window.start).formatTime('%Y-%m-%d', 'Europe/Prague'),
                'shop': key,
                'tax': math.round(value.total * decimal('0.21'), 2)
              })
      to:
        topic: report
        value: csv
        csv:
          columns: [day, shop, sales, total, tax]
  tests:
    - name: a day ends at local midnight, and excludes invalid rows
      input:
        - {from: sales, value: 'time,shop,item,quantity,price'}
        - {from: sales, value: '2025-03-01 00:10:00,Brno,"Tea, green",3,0.10'}
        - {from: sales, value: '2025-03-01 12:00:00,Brno,Roll,1,free', expectError: decimal}
        - {from: sales, value: '2025-03-01 23:50:00,Brno,Roll,1,0.20'}
        - {from: sales, value: '2025-03-02 00:10:00,Brno,Roll,1,0.20'}
      expect:
        - {to: report, key: Brno, value: '2025-03-01,Brno,2,0.50,0.11'}
