# One request each, and the rights that it takes. Every case has names of its own:
#   $topic, $id  a topic of one partition, and its id     $new    a topic that does not exist
#   $group       a group that has committed an offset     $fresh  a group that does not exist
#   $tx          a transactional id that has a producer   $unknown  an id of no topic
# A request has the fields of all versions; each version takes those that it has.
# First, so that every broker knows the token by the time that it is described.
- api: CreateDelegationToken
  rights: ["CreateTokens User User:owner"]
  request: {ownerPrincipalType: User, ownerPrincipalName: owner, maxLifetimeMs: -1}
- api: Produce
  rights: [Write Topic $topic]
  request: {acks: 1, timeoutMs: 9000, topicData: [{name: $topic, topicId: $id, partitionData: [{index: 0, records: plain}]}]}
- api: Produce
  rights: [Write Topic $new]
  request: {acks: 1, timeoutMs: 9000, topicData: [{name: $new, topicId: $unknown, partitionData: [{index: 0, records: plain}]}]}
- api: Produce
  rights: [Write Topic $topic, Write TransactionalId $tx]
  request:
    {transactionalId: $tx, acks: -1, timeoutMs: 9000, topicData: [{name: $topic, topicId: $id, partitionData: [{index: 0, records: transactional}]}]}
- api: Fetch
  rights: [Read Topic $topic]
  request: {topics: [{topic: $topic, topicId: $id, partitions: [{partitionMaxBytes: 1000}]}]}
- api: Fetch
  rights: [Read Topic $new]
  request: {topics: [{topic: $new, topicId: $unknown, partitions: [{partitionMaxBytes: 1000}]}]}
- api: Fetch
  rights: [ClusterAction Cluster]
  request: {replicaId: 7, replicaState: {replicaId: 7}, topics: [{topic: $new, topicId: $unknown, partitions: [{partitionMaxBytes: 1000}]}]}
- api: ListOffsets
  rights: [Describe Topic $topic]
  request: {replicaId: -1, topics: [{name: $topic, partitions: [{timestamp: -1}]}, {name: $new, partitions: [{timestamp: -1}]}]}
- api: Metadata
  rights: [Read Topic $topic]
  request: {topics: [{name: $topic}], includeTopicAuthorizedOperations: true}
- api: Metadata
  rights: [Describe Topic $topic]
  versions: [12, 13]
  request: {topics: [{name: null, topicId: $id}, {name: null, topicId: $unknown}]}
- api: Metadata
  rights: [Write Topic $topic, Alter Cluster]
  versions: [1, 13]
  request: {topics: null, includeTopicAuthorizedOperations: true, includeClusterAuthorizedOperations: true}
- api: Metadata
  rights: [Describe Topic $new]
  request: {topics: [{name: $new}], allowAutoTopicCreation: true}
- api: OffsetCommit
  rights: [Read Group $group, Read Topic $topic]
  request: {groupId: $group, topics: [{name: $topic, topicId: $id, partitions: [{committedOffset: 0}]}]}
- api: OffsetFetch
  rights: [Describe Group $group, Describe Topic $topic]
  request:
    groupId: $group
    topics: [{name: $topic, partitionIndexes: [0]}]
    groups: [{groupId: $group, topics: [{name: $topic, topicId: $id, partitionIndexes: [0]}]}]
- api: OffsetFetch
  rights: [Describe Group $group, Describe Topic $topic]
  versions: [2, 10]
  request: {groupId: $group, topics: null, groups: [{groupId: $group, topics: null}]}
- api: FindCoordinator
  rights: [Describe Group $group]
  request: {key: $group, coordinatorKeys: [$group, $fresh]}
- api: FindCoordinator
  rights: [Describe TransactionalId $tx]
  versions: [1, 6]
  request: {key: $tx, keyType: 1, coordinatorKeys: [$tx]}
- api: JoinGroup
  rights: [Read Group $fresh]
  request: {groupId: $fresh, sessionTimeoutMs: 30000, protocolType: consumer, protocols: [{name: range, metadata: ""}]}
- api: Heartbeat
  rights: [Read Group $group]
  request: {groupId: $group, memberId: m}
- api: LeaveGroup
  rights: [Read Group $group]
  request: {groupId: $group, memberId: m, members: [{memberId: m}]}
- api: SyncGroup
  rights: [Read Group $group]
  request: {groupId: $group, memberId: m, protocolType: consumer, protocolName: range}
- api: ConsumerGroupHeartbeat
  rights: [Read Group $fresh, Describe Topic $topic]
  request: {groupId: $fresh, memberId: m, rebalanceTimeoutMs: 30000, subscribedTopicNames: [$topic], topicPartitions: []}
- api: ConsumerGroupDescribe
  rights: [Describe Group $fresh]
  request: {groupIds: [$fresh], includeAuthorizedOperations: true}
- api: StreamsGroupHeartbeat
  rights: [Read Group $fresh, Describe Topic $topic]
  request:
    groupId: $fresh
    memberId: m
    rebalanceTimeoutMs: 30000
    processId: p
    topology: {subtopologies: [{subtopologyId: "0", sourceTopics: [$topic]}]}
    activeTasks: []
    standbyTasks: []
    warmupTasks: []
- api: StreamsGroupTopologyDescriptionUpdate
  rights: [Read Group $fresh]
  request: {groupId: $fresh, memberId: m}
- api: StreamsGroupDescribe
  rights: [Describe Group $fresh]
  request: {groupIds: [$fresh], includeAuthorizedOperations: true}
- api: DescribeGroups
  rights: [Read Group $group]
  request: {groups: [$group, $fresh], includeAuthorizedOperations: true}
- api: ListGroups
  rights: [Describe Group $group]
  request: {}
- api: ListGroups
  rights: [Describe Cluster]
  request: {typesFilter: [classic], statesFilter: [Empty]}
- api: DeleteGroups
  rights: [Delete Group $group]
  request: {groupsNames: [$group]}
- api: OffsetDelete
  rights: [Delete Group $group, Read Topic $topic]
  request: {groupId: $group, topics: [{name: $topic, partitions: [{}]}]}
- api: ShareGroupHeartbeat
  rights: [Read Group $fresh, Describe Topic $topic]
  request: {groupId: $fresh, memberId: m, subscribedTopicNames: [$topic]}
- api: ShareGroupHeartbeat
  rights: [Read Group $group, Describe Topic $topic]
  request: {groupId: $group, memberId: m, subscribedTopicNames: [$topic]}
- api: ShareGroupHeartbeat
  rights: [Read Group $fresh]
  request: {groupId: $fresh, memberId: m, memberEpoch: 1}
- api: ShareGroupDescribe
  rights: [Describe Group $fresh]
  request: {groupIds: [$fresh], includeAuthorizedOperations: true}
- api: AlterShareGroupOffsets
  rights: [Read Group $fresh, Read Topic $topic]
  request: {groupId: $fresh, topics: [{topicName: $topic, partitions: [{}]}]}
- api: DescribeShareGroupOffsets
  rights: [Describe Group $fresh, Describe Topic $topic]
  request: {groups: [{groupId: $fresh, topics: [{topicName: $topic, partitions: [0, 7]}]}]}
- api: DeleteShareGroupOffsets
  rights: [Delete Group $fresh, Read Topic $topic]
  request: {groupId: $fresh, topics: [{topicName: $topic}]}
- api: ShareFetch
  rights: [Read Group $fresh, Read Topic $topic]
  request: {groupId: $fresh, memberId: m, topics: [{topicId: $id, partitions: [{partitionIndex: 7}]}]}
- api: ShareAcknowledge
  rights: [Read Group $fresh, Read Topic $topic]
  request: {groupId: $fresh, memberId: m, shareSessionEpoch: 1, topics: [{topicId: $id, partitions: [{}]}]}
- api: InitializeShareGroupState
  rights: [ClusterAction Cluster]
  request: {groupId: $fresh, topics: [{topicId: $id, partitions: [{}]}]}
- api: ReadShareGroupState
  rights: [ClusterAction Cluster]
  request: {groupId: $fresh, topics: [{topicId: $id, partitions: [{}]}]}
- api: WriteShareGroupState
  rights: [ClusterAction Cluster]
  request: {groupId: $fresh, topics: [{topicId: $id, partitions: [{}]}]}
- api: DeleteShareGroupState
  rights: [ClusterAction Cluster]
  request: {groupId: $fresh, topics: [{topicId: $id, partitions: [{}]}]}
- api: ReadShareGroupStateSummary
  rights: [ClusterAction Cluster]
  request: {groupId: $fresh, topics: [{topicId: $id, partitions: [{}]}]}
- api: CreateTopics
  rights: [Create Topic $new]
  request: {topics: [{name: $new, numPartitions: 1, replicationFactor: 1}]}
- api: CreateTopics
  rights: [Create Cluster]
  request: {topics: [{name: $new, numPartitions: 1, replicationFactor: 1}, {name: $topic, numPartitions: 1, replicationFactor: 1}]}
- api: DeleteTopics
  rights: [Delete Topic $topic]
  request: {topics: [{name: $topic}, {name: $new}], topicNames: [$topic, $new], timeoutMs: 9000}
- api: DeleteTopics
  rights: [Delete Topic $topic]
  versions: [6, 6]
  request: {topics: [{topicId: $id}, {topicId: $unknown}], timeoutMs: 9000}
- api: CreatePartitions
  rights: [Alter Topic $topic]
  request: {topics: [{name: $topic, count: 2, assignments: null}, {name: $new, count: 2, assignments: null}], timeoutMs: 9000}
- api: DeleteRecords
  rights: [Delete Topic $topic]
  request: {topics: [{name: $topic, partitions: [{}]}, {name: $new, partitions: [{}]}], timeoutMs: 9000}
- api: OffsetForLeaderEpoch
  rights: [Describe Topic $topic]
  request: {topics: [{topic: $topic, partitions: [{}]}]}
- api: OffsetForLeaderEpoch
  rights: [ClusterAction Cluster]
  request: {topics: [{topic: $topic, partitions: [{}]}]}
- api: DescribeTopicPartitions
  rights: [Read Topic $topic]
  request: {topics: [{name: $topic}, {name: $new}]}
- api: DescribeTopicPartitions
  rights: [Describe Topic $topic]
  request: {topics: []}
- api: DescribeProducers
  rights: [Read Topic $topic]
  request: {topics: [{name: $topic, partitionIndexes: [0]}, {name: $new, partitionIndexes: [0]}]}
- api: InitProducerId
  rights: [Write TransactionalId $tx]
  request: {transactionalId: $tx, transactionTimeoutMs: 60000}
- api: InitProducerId
  rights: [IdempotentWrite Cluster]
  request: {transactionalId: null}
- api: InitProducerId
  rights: [Write Topic $topic]
  request: {transactionalId: null}
- api: AddPartitionsToTxn
  rights: [Write TransactionalId $tx, Write Topic $topic]
  versions: [0, 3]
  request: {v3AndBelowTransactionalId: $tx, v3AndBelowProducerId: 999999, v3AndBelowTopics: [{name: $topic, partitions: [0]}]}
- api: AddPartitionsToTxn
  rights: [ClusterAction Cluster]
  versions: [4, 5]
  request: {transactions: [{transactionalId: $tx, producerId: 999999, verifyOnly: true, topics: [{name: $topic, partitions: [0]}]}]}
- api: AddOffsetsToTxn
  rights: [Write TransactionalId $tx, Read Group $group]
  request: {transactionalId: $tx, producerId: 999999, groupId: $group}
- api: EndTxn
  rights: [Write TransactionalId $tx]
  request: {transactionalId: $tx, producerId: 999999}
- api: TxnOffsetCommit
  rights: [Write TransactionalId $tx, Read Group $group, Read Topic $topic]
  request: {transactionalId: $tx, groupId: $group, producerId: 999999, topics: [{name: $topic, topicId: $id, partitions: [{}]}]}
- api: TxnOffsetCommit
  rights: [Write TransactionalId $tx, Read Group $group, Read Topic $new]
  request: {transactionalId: $tx, groupId: $group, producerId: 999999, topics: [{name: $new, topicId: $unknown, partitions: [{}]}]}
- api: WriteTxnMarkers
  rights: [ClusterAction Cluster]
  request: {markers: [{producerId: 999999, topics: [{name: $new, partitionIndexes: [0]}]}]}
- api: WriteTxnMarkers
  rights: [Alter Cluster]
  request: {markers: [{producerId: 999999, topics: [{name: $new, partitionIndexes: [0]}]}]}
- api: DescribeTransactions
  rights: [Describe TransactionalId $tx]
  request: {transactionalIds: [$tx]}
- api: ListTransactions
  rights: [Describe TransactionalId $tx]
  request: {}
- api: DescribeConfigs
  rights: [DescribeConfigs Topic $topic, DescribeConfigs Cluster, DescribeConfigs Group $group]
  request:
    resources:
      - {resourceType: 2, resourceName: $topic, configurationKeys: [retention.ms]}
      - {resourceType: 2, resourceName: $new, configurationKeys: [retention.ms]}
      - {resourceType: 4, resourceName: "1", configurationKeys: [num.partitions]}
      - {resourceType: 32, resourceName: $group, configurationKeys: [consumer.session.timeout.ms]}
- api: AlterConfigs
  rights: [AlterConfigs Topic $topic, AlterConfigs Cluster, AlterConfigs Group $group]
  request:
    validateOnly: true
    resources:
      - {resourceType: 2, resourceName: $topic, configs: [{name: retention.ms, value: "1000000"}]}
      - {resourceType: 4, resourceName: "1", configs: [{name: log.retention.ms, value: "1000000"}]}
      - {resourceType: 32, resourceName: $group, configs: [{name: consumer.session.timeout.ms, value: "50000"}]}
- api: IncrementalAlterConfigs
  rights: [AlterConfigs Topic $topic, AlterConfigs Cluster, AlterConfigs Group $group]
  request:
    validateOnly: true
    resources:
      - {resourceType: 2, resourceName: $topic, configs: [{name: retention.ms, value: "1000000"}]}
      - {resourceType: 4, resourceName: "1", configs: [{name: log.retention.ms, value: "1000000"}]}
      - {resourceType: 32, resourceName: $group, configs: [{name: consumer.session.timeout.ms, value: "50000"}]}
- api: ListConfigResources
  rights: [DescribeConfigs Cluster]
  request: {resourceTypes: [4]}
- api: DescribeCluster
  rights: [Alter Cluster]
  request: {includeClusterAuthorizedOperations: true}
- api: ElectLeaders
  rights: [Alter Cluster]
  request: {topicPartitions: [{topic: $topic, partitions: [0]}]}
- api: AlterPartitionReassignments
  rights: [Alter Cluster]
  request: {topics: [{name: $topic, partitions: [{replicas: [1]}]}]}
- api: ListPartitionReassignments
  rights: [Describe Cluster]
  request: {topics: null}
- api: UnregisterBroker
  rights: [Alter Cluster]
  request: {brokerId: 7}
- api: UnregisterController
  rights: [Alter Cluster]
  request: {controllerId: 1}
- api: UpdateFeatures
  rights: [Alter Cluster]
  request: {featureUpdates: [{feature: group.version, maxVersionLevel: 1}], validateOnly: true}
- api: DescribeQuorum
  rights: [Describe Cluster]
  request: {topics: [{topicName: __cluster_metadata, partitions: [{}]}]}
- api: AddRaftVoter
  rights: [Alter Cluster]
  request: {clusterId: another, timeoutMs: 1000, voterId: 7, voterDirectoryId: $unknown, listeners: [{name: CONTROLLER, host: localhost, port: 1}]}
- api: RemoveRaftVoter
  rights: [Alter Cluster]
  request: {clusterId: another, voterId: 7, voterDirectoryId: $unknown}
- api: AlterReplicaLogDirs
  rights: [Alter Cluster]
  request: {dirs: [{path: /nowhere, topics: [{name: $topic, partitions: [0]}]}]}
- api: DescribeLogDirs
  rights: [Describe Cluster]
  request: {topics: [{topic: $topic, partitions: [0]}]}
- api: DescribeAcls
  rights: [Describe Cluster]
  request: {resourceTypeFilter: 2, resourceNameFilter: $new, principalFilter: null, hostFilter: null, operation: 1, permissionType: 1}
- api: CreateAcls
  rights: [Alter Cluster]
  request: {creations: [{resourceType: 2, resourceName: $new, principal: "User:x", host: "*", operation: 3, permissionType: 3}]}
- api: DeleteAcls
  rights: [Alter Cluster]
  request: {filters: [{resourceTypeFilter: 2, resourceNameFilter: $new, principalFilter: null, hostFilter: null, operation: 1, permissionType: 1}]}
- api: DescribeClientQuotas
  rights: [DescribeConfigs Cluster]
  request: {components: [{entityType: user, matchType: 0, match: x}]}
- api: AlterClientQuotas
  rights: [AlterConfigs Cluster]
  request: {entries: [{entity: [{entityType: user, entityName: y}], ops: [{key: producer_byte_rate, value: 1000}]}]}
- api: DescribeUserScramCredentials
  rights: [Describe Cluster]
  request: {users: [{name: x}]}
- api: AlterUserScramCredentials
  rights: [Alter Cluster]
  request: {upsertions: [{name: y, mechanism: 1, iterations: 4096, salt: salt, saltedPassword: 0123456789abcdef0123456789abcdef}]}
- api: DescribeDelegationToken
  rights: ["DescribeTokens User User:owner"]
  request: {owners: [{principalType: User, principalName: owner}]}
- api: RenewDelegationToken
  rights: []
  request: {hmac: unknown, renewPeriodMs: -1}
- api: ExpireDelegationToken
  rights: []
  request: {hmac: unknown, expiryTimePeriodMs: -1}
