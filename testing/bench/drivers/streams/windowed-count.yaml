apiVersion: vltava.dev/v1alpha1
kind: StreamsApp
metadata:
  name: $ID
spec:
  clusterRef: {name: bench}
  processing:
    guarantee: $GUARANTEE
    commitIntervalMs: $COMMIT_MS
  sources:
    - {name: clicks, topic: $INPUT-clicks, value: json}
  pipelines:
    - name: count-clicks
      from: clicks
      steps:
        - {name: served, filter: {where: value.status == 200}}
        - {name: by-user, groupByKey: {}}
        - {name: windows, windowedBy: {tumbling: 10s}}
        - {name: counts, count: {}}
      to: {topic: $OUTPUT, windowedKeys: kafka, value: long}
