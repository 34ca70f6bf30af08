- op: add
  path: /spec/template/spec/containers/0/args/-
  value: --remote-write-sources=proc,host,cadvisor,kubelet,scrape
- op: add
  path: /spec/template/spec/containers/0/args/-
  value: --kube-prometheus-labels
