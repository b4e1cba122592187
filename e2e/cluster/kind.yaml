# Three nodes: pods of one application land on different machines, and one of them can be lost.
kind: Cluster
apiVersion: kind.x-k8s.io/v1alpha4
networking:
  ipFamily: ipv4
nodes:
  - role: control-plane
  - role: worker
    labels:
      topology.kubernetes.io/zone: a
  - role: worker
    labels:
      topology.kubernetes.io/zone: b
kubeadmConfigPatches:
  # Keep control plane leases from expiring on a busy machine.
  - |
    kind: ClusterConfiguration
    etcd:
      local:
        extraArgs:
          unsafe-no-fsync: "true"
    controllerManager:
      extraArgs:
        leader-elect: "false"
    scheduler:
      extraArgs:
        leader-elect: "false"
  # Tests kill the operator repeatedly. The default restart backoff is ten seconds or more.
  - |
    kind: KubeletConfiguration
    apiVersion: kubelet.config.k8s.io/v1beta1
    featureGates:
      KubeletCrashLoopBackOffMax: true
    crashLoopBackOff:
      maxContainerRestartPeriod: 2s
