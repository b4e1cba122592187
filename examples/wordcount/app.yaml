# Counts the words of all lines, in lower case. `vltava app test app.yaml` runs the tests below
# without a broker.
apiVersion: vltava.dev/v1alpha1
kind: StreamsApp
metadata:
  name: word-count
spec:
  clusterRef:
    name: demo
  sources:
    - name: lines
      topic: lines
      key: string
      value: string
  pipelines:
    - name: count-words
      from: lines
      steps:
        - name: words
          flatMapValues:
            value: value.lower().split(r'\W+')
        - name: no-blanks
          filter:
            where: value != ''
        - name: by-word
          groupBy:
            key: value
        - name: counts
          count: {}
      to:
        topic: word-counts
        key: string
        value: long
  tests:
    - name: words are counted whatever their case
      input:
        - {from: lines, value: "Hello, hello river"}
        - {from: lines, value: "The river"}
      expect:
        - {to: word-counts, key: hello, value: 1}
        - {to: word-counts, key: hello, value: 2}
        - {to: word-counts, key: river, value: 1}
        - {to: word-counts, key: the, value: 1}
        - {to: word-counts, key: river, value: 2}
    - name: blanks and signs are no words
      input:
        - {from: lines, value: ""}
        - {from: lines, value: "  ... - !"}
