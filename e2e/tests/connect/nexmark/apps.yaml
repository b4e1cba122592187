# Pass-through, currency conversion and selection.
apiVersion: vltava.dev/v1alpha1
kind: StreamsApp
metadata: {name: q0-q1-q2}
spec:
  clusterRef: {name: demo}
  processing: {commitIntervalMs: 1000}
  sources:
  - {name: bid, topic: bid, value: json, timestamp: value.time}
  pipelines:
  - name: q0
    from: bid
    steps:
    - {name: same, mapValues: {value: "[value.auction, value.bidder, value.price, value.time]"}}
    to: {topic: q0, key: json, value: csv, csv: {separator: "|"}}
  - name: q1
    from: bid
    steps:
    - name: euros
      mapValues: {value: "[value.auction, value.bidder, decimal('0.908') * value.price, value.time]"}
    to: {topic: q1, key: json, value: csv, csv: {separator: "|"}}
  - name: q2
    from: bid
    steps:
    - {name: chosen, filter: {where: value.auction % 123 == 0}}
    - {name: prices, mapValues: {value: "[value.auction, value.price]"}}
    to: {topic: q2, key: json, value: csv, csv: {separator: "|"}}
---
# Who sells in a category in three states? An auction can precede its seller.
apiVersion: vltava.dev/v1alpha1
kind: StreamsApp
metadata: {name: q3}
spec:
  clusterRef: {name: demo}
  processing: {commitIntervalMs: 1000}
  sources:
  - {name: person, topic: person, value: json, timestamp: value.time}
  - {name: auction, topic: auction, value: json, timestamp: value.time}
  pipelines:
  - name: locals
    from: person
    steps:
    - {name: in-states, filter: {where: "value.state in ['OR', 'ID', 'CA']"}}
    - {name: by-person, selectKey: {key: value.id}}
    - {name: people, toTable: {}}
  - name: q3
    from: auction
    steps:
    - {name: in-category, filter: {where: value.category == 10}}
    - {name: by-auction, selectKey: {key: value.id}}
    - {name: auctions, toTable: {}}
    - name: sellers
      join: {with: locals, foreignKey: value.seller, value: "[right.name, right.city, right.state, left.id]"}
    to: {topic: q3, key: json, value: csv, csv: {separator: "|"}}
---
# Average winning bid per category, and of each seller's last ten auctions.
apiVersion: vltava.dev/v1alpha1
kind: StreamsApp
metadata: {name: q4-q6}
spec:
  clusterRef: {name: demo}
  processing: {commitIntervalMs: 1000}
  sources:
  - {name: auction, topic: auction, value: json, timestamp: value.time}
  - {name: bid, topic: bid, value: json, timestamp: value.time}
  pipelines:
  - name: bids
    from: bid
    steps: [{name: by-auction, selectKey: {key: value.auction}}]
  - name: sales
    from: auction
    steps:
    - {name: by-id, selectKey: {key: value.id}}
    - name: offers
      join: {with: bids, after: 10s, value: "left.merge({'price': right.price, 'time': right.time})"}
    - {name: in-time, filter: {where: value.time <= value.expires}}
    - {name: per-auction, groupByKey: {}}
    - {name: winners, reduce: {add: "value.price > agg.price ? value : agg"}}
  - name: q4
    from: sales
    steps:
    - {name: by-category, groupBy: {key: value.category, value: int(value.price)}}
    - name: sums
      aggregate:
        init: "{'sum': 0, 'count': 0}"
        add: "{'sum': agg.sum + value, 'count': agg.count + 1}"
        subtract: "{'sum': agg.sum - value, 'count': agg.count - 1}"
    - {name: category-average, mapValues: {value: "[key, int(value.sum / value.count)]"}}
    to: {topic: q4, key: json, value: csv, csv: {separator: "|"}}
  - name: q6
    from: sales
    steps:
    - {name: by-seller, groupBy: {key: value.seller}}
    - {name: latest, topN: {limit: 10, by: value.expires}}
    - {name: seller-average, mapValues: {value: "[key, int(value.map(s, s.price).sum() / size(value))]"}}
    to: {topic: q6, key: json, value: csv, csv: {separator: "|"}}
---
# The auctions with the most bids in each hopping window.
apiVersion: vltava.dev/v1alpha1
kind: StreamsApp
metadata: {name: q5}
spec:
  clusterRef: {name: demo}
  processing: {commitIntervalMs: 1000}
  sources:
  - {name: bid, topic: bid, value: json, timestamp: value.time}
  pipelines:
  - name: q5
    from: bid
    steps:
    - {name: by-auction, groupBy: {key: value.auction}}
    - {name: hops, windowedBy: {hopping: {size: 10s, advance: 2s}, emit: onWindowClose}}
    - {name: counts, count: {}}
    - {name: closed, toStream: {}}
    - {name: by-window, groupBy: {key: window.start, value: "[[window.start, key, value]]"}}
    - name: hottest
      reduce: {add: "value[0][2] > agg[0][2] ? value : value[0][2] == agg[0][2] ? agg + value : agg"}
    - {name: rows, mapValues: {value: "value.map(row, toCsv(row, '|')).join(';')"}}
    to: {topic: q5, key: json}
---
# The highest bids of each tumbling window.
apiVersion: vltava.dev/v1alpha1
kind: StreamsApp
metadata: {name: q7}
spec:
  clusterRef: {name: demo}
  processing: {commitIntervalMs: 1000}
  sources:
  - {name: bid, topic: bid, value: json, timestamp: value.time}
  pipelines:
  - name: q7
    from: bid
    steps:
    - {name: together, groupBy: {key: "0", value: "[value]"}}
    - {name: periods, windowedBy: {tumbling: 10s, emit: onWindowClose}}
    - name: highest
      reduce: {add: "(agg + value).filter(b, b.price == max(agg[0].price, value[0].price))"}
    - {name: closed, toStream: {}}
    - name: rows
      flatMap: {each: value, key: item.time, value: "[item.auction, item.bidder, item.price, item.time]"}
    to: {topic: q7, key: json, value: csv, csv: {separator: "|"}}
---
# People who opened an auction in the window in which they registered.
apiVersion: vltava.dev/v1alpha1
kind: StreamsApp
metadata: {name: q8}
spec:
  clusterRef: {name: demo}
  processing: {commitIntervalMs: 1000}
  sources:
  - {name: person, topic: person, value: json, timestamp: value.time}
  - {name: auction, topic: auction, value: json, timestamp: value.time}
  pipelines:
  - name: sellers
    from: auction
    steps: [{name: by-seller, selectKey: {key: "[value.seller, timestamp / 10000 * 10000]"}}]
  - name: q8
    from: person
    steps:
    - {name: by-id, selectKey: {key: "[value.id, timestamp / 10000 * 10000]"}}
    - {name: both, join: {with: sellers, within: 10s, value: "[left.id, left.name, key[1]]"}}
    - {name: once, deduplicate: {within: 10s}}
    to: {topic: q8, key: json, value: csv, csv: {separator: "|"}}
---
# Bids per session of each bidder.
apiVersion: vltava.dev/v1alpha1
kind: StreamsApp
metadata: {name: q11}
spec:
  clusterRef: {name: demo}
  processing: {commitIntervalMs: 1000}
  sources:
  - {name: bid, topic: bid, value: json, timestamp: value.time}
  pipelines:
  - name: q11
    from: bid
    steps:
    - {name: by-bidder, groupBy: {key: value.bidder}}
    - {name: sessions, windowedBy: {session: 10s, emit: onWindowClose}}
    - {name: counts, count: {}}
    - {name: rows, mapValues: {value: "[key, value, window.start, window.end]"}}
    to: {topic: q11, key: json, value: csv, csv: {separator: "|"}}
