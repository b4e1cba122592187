# Tells Kustomize which fields name other objects, so that `namePrefix` and `nameSuffix` change them together with the objects. Copy it to your
# kustomization and name it there: `configurations: [kustomizeconfig.yaml]`.
#
# Topic references follow the Topic object's name. If a Topic sets `topicName`, give the object a different name so that Kustomize
# leaves those references unchanged. Names in a User's ACLs are treated as topics, so a group named like a Topic is renamed too.
# Comma-separated lists, such as a Connector's `topics: a,b`, and SchemaRegistry names in `schema.registry.url` are not rewritten.
# Neither are a Connect's annotations `vltava.dev/secrets` and `vltava.dev/config-maps`: use `spec.secrets` and `spec.configMaps`.
# The topics and backups that a Restore or a recovery names are in the archive, and keep their names.
nameReference:
  - kind: Cluster
    group: vltava.dev
    fieldSpecs:
      - {kind: Backup, path: spec/clusterRef/name}
      - {kind: Connect, path: spec/clusterRef/name}
      - {kind: Connector, path: spec/workers/clusterRef/name}
      - {kind: Rebalance, path: spec/clusterRef/name}
      - {kind: Restore, path: spec/clusterRef/name}
      - {kind: ScheduledBackup, path: spec/clusterRef/name}
      - {kind: SchemaRegistry, path: spec/clusterRef/name}
      - {kind: StreamsApp, path: spec/clusterRef/name}
      - {kind: Topic, path: spec/clusterRef/name}
      - {kind: User, path: spec/clusterRef/name}
  - kind: RemoteCluster
    group: vltava.dev
    fieldSpecs:
      - {kind: Connect, path: spec/clusterRef/name}
      - {kind: Connector, path: spec/workers/clusterRef/name}
      - {kind: SchemaRegistry, path: spec/clusterRef/name}
      - {kind: StreamsApp, path: spec/clusterRef/name}
      - {kind: Topic, path: spec/clusterRef/name}
      - {kind: User, path: spec/clusterRef/name}
  - kind: Connect
    group: vltava.dev
    fieldSpecs:
      - {kind: Connector, path: spec/connectRef/name}
  - kind: SchemaRegistry
    group: vltava.dev
    fieldSpecs:
      - {kind: Cluster, path: spec/restProxy/schemaRegistryRef/name}
      - {kind: Cluster, path: spec/sql/schemaRegistryRef/name}
      - {kind: Schema, path: spec/registryRef/name}
  - kind: ConfigMap
    version: v1
    fieldSpecs:
      - {kind: Connect, path: spec/configMaps/configMapRef/name}
  - kind: Secret
    version: v1
    fieldSpecs:
      - {kind: Connect, path: spec/secrets/secretRef/name}
      - {kind: RemoteCluster, path: spec/secretRef/name}
      - {kind: Cluster, path: spec/archive/caSecretRef/name}
      - {kind: Cluster, path: spec/archive/credentials/accessKeyIdRef/name}
      - {kind: Cluster, path: spec/archive/credentials/secretKeyRef/name}
      - {kind: Cluster, path: spec/bootstrap/recovery/source/caSecretRef/name}
      - {kind: Cluster, path: spec/bootstrap/recovery/source/credentials/accessKeyIdRef/name}
      - {kind: Cluster, path: spec/bootstrap/recovery/source/credentials/secretKeyRef/name}
      - {kind: Cluster, path: spec/standby/source/caSecretRef/name}
      - {kind: Cluster, path: spec/standby/source/credentials/accessKeyIdRef/name}
      - {kind: Cluster, path: spec/standby/source/credentials/secretKeyRef/name}
      - {kind: Cluster, path: spec/security/authority/secretName}
      - {kind: Cluster, path: spec/listeners/certificateSecret}
      - {kind: Cluster, path: spec/listeners/clientCaSecret}
      - {kind: Cluster, path: spec/pod/imagePullSecrets/name}
      - {kind: Cluster, path: spec/pools/pod/imagePullSecrets/name}
      - {kind: Cluster, path: spec/console/pod/imagePullSecrets/name}
      - {kind: Cluster, path: spec/console/singleSignOn/oidc/clientSecretRef/name}
      - {kind: Cluster, path: spec/console/singleSignOn/oidc/caSecretRef/name}
      - {kind: Cluster, path: spec/canary/pod/imagePullSecrets/name}
      - {kind: Cluster, path: spec/restProxy/pod/imagePullSecrets/name}
      - {kind: Cluster, path: spec/sql/pod/imagePullSecrets/name}
      - {kind: Connect, path: spec/pod/imagePullSecrets/name}
      - {kind: SchemaRegistry, path: spec/pod/imagePullSecrets/name}
      - {kind: StreamsApp, path: spec/pod/imagePullSecrets/name}
      - {kind: StreamsApp, path: spec/schemaRegistry/credentialsSecret}
      - {kind: StreamsApp, path: spec/pipelines/steps/lookup/credentialsSecret}
      - {kind: User, path: spec/authentication/passwordSecret}
  - kind: Topic
    group: vltava.dev
    fieldSpecs:
      - {kind: Connector, path: spec/config/topic}
      - {kind: Connector, path: spec/config/topics}
      - {kind: SchemaRegistry, path: spec/config/kafkastore.topic}
      - {kind: StreamsApp, path: spec/pipelines/to/topic}
      - {kind: StreamsApp, path: spec/processing/deadLetterTopic}
      - {kind: StreamsApp, path: spec/processing/lateRecordTopic}
      - {kind: StreamsApp, path: spec/sources/topic}
      - {kind: StreamsApp, path: spec/tables/topic}
      - {kind: StreamsApp, path: spec/tests/expect/to}
      - {kind: User, path: spec/acls/resource/name}
      - {kind: Connect, path: spec/access/reads}
      - {kind: Connect, path: spec/access/writes}
      - {kind: Connector, path: spec/access/reads}
      - {kind: Connector, path: spec/access/writes}
      - {kind: StreamsApp, path: spec/access/reads}
      - {kind: StreamsApp, path: spec/access/writes}
      - {kind: User, path: spec/reads}
      - {kind: User, path: spec/writes}
