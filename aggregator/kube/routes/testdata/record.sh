#!/usr/bin/env bash
# Records traefik.txt from a real Traefik and API server that have objects.yaml. It needs root, etcd, Python and the variables
# ROLLCALL_TRAEFIK, ROLLCALL_KUBERNETES and ROLLCALL_GATEWAY_CRDS. All programs run in a network namespace of their own.
set -euo pipefail
[ "${1:-}" = isolated ] || exec unshare --net bash "$0" isolated
cd "$(dirname "$0")"
dir=$(mktemp -d)
trap 'kill -9 $(jobs -p); wait; rm -r "$dir"' EXIT
export PATH=$ROLLCALL_KUBERNETES:$PATH KUBECONFIG=$dir/kubeconfig no_proxy='*' NO_PROXY='*'

address=192.0.2.1 # An EndpointSlice cannot have a loopback address.
ip link set lo up
ip address add $address/32 dev lo

openssl genrsa -out "$dir/key" 2048 2>/dev/null
echo 'admin,admin,admin,system:masters' >"$dir/tokens"
etcd --data-dir "$dir/etcd" &>"$dir/etcd.log" &
kube-apiserver --etcd-servers http://127.0.0.1:2379 --cert-dir "$dir" --advertise-address $address --authorization-mode RBAC \
	--token-auth-file "$dir/tokens" --service-cluster-ip-range 10.0.0.0/24 --service-account-issuer test \
	--service-account-key-file "$dir/key" --service-account-signing-key-file "$dir/key" &>"$dir/apiserver.log" &
kubectl config set-cluster test --server https://127.0.0.1:6443 --insecure-skip-tls-verify
kubectl config set-credentials test --token admin
kubectl config set-context test --cluster test --user test
kubectl config use-context test
timeout 60 sh -c 'until kubectl get --raw /readyz 2>/dev/null; do sleep 1; done' || { tail "$dir"/*.log; exit 1; }

kubectl apply --server-side -f "$ROLLCALL_GATEWAY_CRDS"
for kind in IngressRoute{,TCP,UDP} Middleware{,TCP} ServersTransport{,TCP} TLS{Option,Store} TraefikService; do
	cat <<-END
		---
		{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: ${kind,,}s.traefik.io},
		 spec: {group: traefik.io, scope: Namespaced, names: {kind: $kind, plural: ${kind,,}s}, versions: [{name: v1alpha1,
		 served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}}
	END
done | kubectl apply -f -
kubectl wait --for condition=established crd --all
kubectl apply -f objects.yaml

kubectl get services --all-namespaces --field-selector metadata.namespace!=default --no-headers \
	-o custom-columns=:metadata.namespace,:metadata.name,:spec.ports[0].targetPort,:spec.ports[0].name |
	while read -r namespace name port portName; do
		cat <<-END
			---
			{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, addressType: IPv4,
			 metadata: {namespace: $namespace, name: $name, labels: {kubernetes.io/service-name: $name}},
			 ports: [{name: "${portName#<none>}", port: $port}],
			 endpoints: [{addresses: [$address], conditions: {ready: $((port != 8503)), serving: $((port != 8503))}}]}
		END
	done | sed 's/: 1\b/: true/g; s/: 0\b/: false/g' | kubectl apply -f -
for port in {8211..8215}; do
	python3 -c "
from http.server import *
class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response($port - 8000)
        self.end_headers()
HTTPServer(('$address', $port), Handler).serve_forever()" 2>/dev/null &
done

"$ROLLCALL_TRAEFIK" --global.checkNewVersion=false --global.sendAnonymousUsage=false \
	--entryPoints.web.address=127.0.0.1:8000 --entryPoints.web.asDefault --entryPoints.traefik.address=127.0.0.1:8080 --metrics.prometheus \
	--providers.kubernetesIngress.allowEmptyServices --providers.kubernetesIngressNginx \
	--providers.kubernetesCRD.allowCrossNamespace --providers.kubernetesGateway &
sleep 10
for host in $(grep -oE '[a-z-]+\.test' objects.yaml | sort -u); do
	curl -s -w "$host %{http_code}\n" -H "Host: $host" 'http://127.0.0.1:8000/{,api}?[1-2]'
done
{
	echo "# Traefik $("$ROLLCALL_TRAEFIK" version | awk '/^Version/ {print $2}')"
	curl -s http://127.0.0.1:8080/metrics | grep -E '^traefik_(service|entrypoint)_requests_total'
} >traefik.txt
