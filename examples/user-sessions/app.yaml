# Clicks per session. A session closes after five minutes of inactivity, in event time.
apiVersion: vltava.dev/v1alpha1
kind: StreamsApp
metadata:
  name: user-sessions
spec:
  clusterRef:
    name: demo
  processing:
    guarantee: exactly_once_v2
  sources:
    - name: clicks
      topic: clicks
      value: json
      timestamp: value.time
  pipelines:
    - name: sessions
      from: clicks
      steps:
        - name: by-user
          groupBy:
            key: string(value.user)
        - name: visits
          windowedBy:
            session: 5m
            emit: onWindowClose
        - name: clicks-per-session
          count: {}
        - name: results
          toStream: {}
        - name: user-and-start
          selectKey:
            key: key + ' ' + string(timestamp(window.start / 1000))
      to:
        topic: sessions
  tests:
    - name: a later click of anybody ends a session
      input:
        - {from: clicks, value: {time: "2025-03-01T10:00:00Z", user: alice, page: /}}
        - {from: clicks, value: {time: "2025-03-01T10:04:00Z", user: alice, page: /cart}}
        - {from: clicks, value: {time: "2025-03-01T10:09:01Z", user: bob, page: /}}
      expect:
        - {to: sessions, key: "alice 2025-03-01T10:00:00Z", value: 2}
