#!/usr/bin/env bash
# Injects and repairs node faults. NODE is the name of the node's container.
#   node.sh off NODE         powers the node off
#   node.sh on NODE          restarts it with the same disk
#   node.sh api-away NODE    stops its API server
#   node.sh api-back NODE    restarts its API server
#   node.sh empty-folder NODE FOLDER    empties a volume's directory
#   node.sh kill NODE CONTAINER         the process of a pod's container gets SIGKILL
#   node.sh freeze NODE CONTAINER       it gets SIGSTOP
#   node.sh reach-host NODE             its pods can connect to this machine; prints the address
#   node.sh add-address NODE LAST       adds an address ending in LAST; prints the address
#   node.sh in-network NODE PROGRAM...  a program of this machine runs in its network namespace
# shellcheck source=lib.sh
source "$(dirname "$0")/lib.sh"
select_docker

# The kubelet's static pod directory: removing a manifest stops its pod.
MANIFEST=/etc/kubernetes/manifests/kube-apiserver.yaml
PARKED=/etc/kubernetes/kube-apiserver.yaml
# The kubelet needs a moment to see it; after that the server is not started again.
NOTICE_S=2

action=${1:-} node=${2:?usage: node.sh off|on|api-away|api-back NODE}
case $action in
  off) docker kill "$node" >/dev/null ;;
  on) docker start "$node" >/dev/null ;;
  api-away)
    docker exec "$node" mv "$MANIFEST" "$PARKED"
    sleep "$NOTICE_S"
    # Stop immediately instead of waiting for clients to disconnect.
    docker exec "$node" pkill -KILL kube-apiserver || true
    ;;
  api-back) docker exec "$node" sh -c "[ -e $MANIFEST ] || mv $PARKED $MANIFEST" ;;
  empty-folder)
    # Only kind's volume directories may be emptied.
    [[ ${3:-} == /var/local-path-provisioner/?* && $3 != *..* ]] || die "no folder of a volume: ${3:-}"
    docker exec "$node" find "$3" -mindepth 1 -delete
    ;;
  kill) docker exec "$node" ctr --namespace k8s.io tasks kill --signal KILL "${3:?no container}" ;;
  freeze) docker exec "$node" ctr --namespace k8s.io tasks kill --signal STOP "${3:?no container}" ;;
  reach-host)
    host=$(docker inspect --format '{{range .NetworkSettings.Networks}}{{.Gateway}}{{end}}' "$node")
    # This machine has no route to pods, so they connect with their node's address.
    rule=(POSTROUTING --table nat --destination "$host" --jump MASQUERADE)
    docker exec "$node" iptables --wait --check "${rule[@]}" 2>/dev/null || docker exec "$node" iptables --wait --append "${rule[@]}"
    echo "$host"
    ;;
  add-address)
    own=$(docker inspect --format '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' "$node")
    docker exec "$node" ip address replace "${own%.*}.${3:?no number}/32" dev eth0
    echo "${own%.*}.$3"
    ;;
  in-network) exec nsenter --net --target "$(docker inspect --format '{{.State.Pid}}' "$node")" "${@:3}" ;;
  *) die "no action '$action': see the head of node.sh" ;;
esac
