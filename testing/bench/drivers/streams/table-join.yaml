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
  tables:
    - {name: users, topic: $INPUT-users, value: json}
  pipelines:
    - name: visits
      from: clicks
      steps:
        - {name: with-user, join: {with: users, value: "{'page': left.page, 'region': right.region}"}}
      to: {topic: $OUTPUT, value: json}
