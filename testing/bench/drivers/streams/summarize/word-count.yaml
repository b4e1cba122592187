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
    - {name: lines, topic: $INPUT-lines}
  pipelines:
    - name: count-words
      from: lines
      steps:
        - {name: words, flatMapValues: {value: "value.lower().split(' ')"}}
        - {name: by-word, groupBy: {key: value}}
        - {name: counts, summarize: {fields: [{name: count, count: "*"}]}}
        - {name: count, mapValues: {value: value.count}}
      to: {topic: $OUTPUT, key: string, value: long}
