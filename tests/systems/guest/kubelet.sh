# shellcheck shell=bash
# kubeadm's pod under containerd and a kubelet without an apiserver.
manifests=/etc/kubernetes/manifests pki=/etc/kubernetes/pki/etcd
# The kubelet and kubeadm refuse a loopback address. This one is for documentation (RFC 5737).
node=192.0.2.1

is_ready() {  # IMAGE [RESTARTS]
  curl -s 127.0.0.1:10255/pods | jq -r '.items[].status.containerStatuses[]? | "\(.image) \(.ready) \(.restartCount)"' |
    grep -x "localhost/$1:[^ ]* true ${2:-[0-9]*}"
}

with_our_image() { sed 's|REGISTRY/metastore/etcd:0.11.0|localhost/metastore-etcd:test|'; }

test_the_kubelet_starts() {
  local image
  ip address add $node/32 dev lo
  printf '%s\n' 'version = 2' '[plugins."io.containerd.grpc.v1.cri"]' 'sandbox_image = "localhost/pause:test"' \
    >/etc/containerd/config.toml
  systemctl start containerd
  for image in files/*.tar; do ctr -n k8s.io images import "$image"; done
  mkdir -p $manifests
  cat >kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
staticPodPath: $manifests
cgroupDriver: cgroupfs
authentication: {webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
enableServer: false
readOnlyPort: 10255
makeIPTablesUtilChains: false
END
  systemd-run --unit kubelet /root/files/kubelet --config /root/kubelet.yaml --node-ip $node
  eventually curl -s 127.0.0.1:10255/pods
}

test_the_pod_of_kubeadm_migrates_and_goes_back() {
  local phase
  # kubeadm chooses etcd's flags by the tag.
  ctr -n k8s.io images tag localhost/etcd:{test,3.7.5}
  cat >kubeadm.yaml <<END
apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
localAPIEndpoint: {advertiseAddress: $node}
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: $(files/kubeadm version -o short)
encryptionAlgorithm: ECDSA-P256
etcd: {local: {imageRepository: localhost, imageTag: 3.7.5}}
END
  for phase in ca server peer healthcheck-client; do
    files/kubeadm init phase certs etcd-$phase --config kubeadm.yaml
  done
  files/kubeadm init phase etcd local --config kubeadm.yaml
  cp $manifests/etcd.yaml .
  export ETCDCTL_ENDPOINTS=https://127.0.0.1:2379 ETCDCTL_CACERT=$pki/ca.crt ETCDCTL_CERT=$pki/healthcheck-client.crt \
    ETCDCTL_KEY=$pki/healthcheck-client.key
  eventually is_ready etcd
  put hello

  block operating/kubernetes 'From etcd, with kubeadm' | grep -v ^crictl | with_our_image | bash -e
  eventually is_ready metastore-etcd 0
  holds hello
  put migrated

  block operating/kubernetes 'Back to etcd' | with_our_image | sed '1d; s/version=3.6/version=3.7/' >init.yaml
  sed -i '/^spec:/r init.yaml' etcd.yaml
  mv etcd.yaml $manifests
  eventually is_ready etcd
  holds migrated
}
