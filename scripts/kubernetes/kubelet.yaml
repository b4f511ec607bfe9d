apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: {webhook: {enabled: false}, x509: {clientCAFile: tls.crt}}
authorization: {mode: AlwaysAllow}
clusterDNS: [10.244.0.1]
clusterDomain: cluster.local
syncFrequency: 10s # how soon a pod sees a changed ConfigMap

# Accept the host as it is.
protectKernelDefaults: true
failSwapOn: false
oomScoreAdj: 0
volumePluginDir: /var/lib/volume-plugins
imageGCHighThresholdPercent: 100
evictionHard: {memory.available: 100Mi}
