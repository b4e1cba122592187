# How many users live in each region. A user who moves leaves one count and enters another, because
# the users are a table: the latest region of each.
apiVersion: vltava.dev/v1alpha1
kind: StreamsApp
metadata:
  name: users-per-region
spec:
  clusterRef:
    name: demo
  sources:
    - name: moves
      topic: moves
      key: string
      value: string
  tables:
    - name: users
      topic: user-regions
      key: string
      value: string
  pipelines:
    - name: users-by-name
      from: moves
      steps:
        - name: complete
          filter:
            where: value.matches(r'^\S+ \S+$')
        - name: user-and-region
          map:
            key: value.split(' ')[0]
            value: value.split(' ')[1]
      to:
        topic: user-regions
        key: string
        value: string
    - name: count-users
      from: users
      steps:
        - name: by-region
          groupBy:
            key: value
        - name: users-in-region
          count: {}
      to:
        topic: users-per-region
        key: string
        value: long
  tests:
    - name: a user who moves is counted once
      input:
        - {from: users, key: alice, value: asia}
        - {from: users, key: bob, value: europe}
        - {from: users, key: alice, value: europe}
      expect:
        - {to: users-per-region, key: asia, value: 1}
        - {to: users-per-region, key: europe, value: 1}
        - {to: users-per-region, key: asia, value: 0}
        - {to: users-per-region, key: europe, value: 2}
    - name: a line that is not a user and a region is left out
      input:
        - {from: moves, value: "alice"}
        - {from: moves, value: "bob asia"}
      expect:
        - {to: user-regions, key: bob, value: asia}
        - {to: users-per-region, key: asia, value: 1}
