apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
authentication:
  anonymous: {enabled: false}
  # A cache of 10m outlasts the tests' outages of the API server. 0s selects the default.
  webhook: {enabled: true, cacheTTL: {{if .DefaultTokenCache}}0s{{else}}10m{{end}} }
  x509: {clientCAFile: "{{.Dir}}/ca.crt"}
authorization: {mode: Webhook, webhook: {cacheAuthorizedTTL: {{if .DefaultTokenCache}}0s{{else}}10m{{end}} }}
{{- if not .SelfSigned}}
tlsCertFile: "{{.Dir}}/{{.Name}}-serving.crt"
tlsPrivateKeyFile: "{{.Dir}}/{{.Name}}-serving.key"
{{- end}}
clusterDNS: ["{{.DNS}}"]
clusterDomain: "{{.Domain}}"
# Not this machine's name servers, nor its search list.
resolvConf: "{{.Dir}}/resolv.conf"
# Secrets that changed are in pods within seconds; the default is 1m.
syncFrequency: 10s
cgroupDriver: cgroupfs
cgroupRoot: "{{.Cgroup}}"
failCgroupV1: false
failSwapOn: false
# Root may lack CAP_SYS_RESOURCE, which the default of -999 takes.
oomScoreAdj: 0
makeIPTablesUtilChains: false
# The default is in /usr.
volumePluginDir: /var/lib/kubelet/volumeplugins
# Images cannot be pulled again, and the disk is not the nodes' own.
imageGCHighThresholdPercent: 100
evictionHard: {memory.available: 100Mi, nodefs.available: 0%, nodefs.inodesFree: 0%, imagefs.available: 0%, imagefs.inodesFree: 0%}
