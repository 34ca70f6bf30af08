package objects

import (
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"
)

func TestTemplate(t *testing.T) {
	exec := func(command string) string {
		return fmt.Sprintf(`containers: [{livenessProbe: {exec: {command: [sh, -c, %q]}}}]`, command)
	}
	for name, c := range map[string]struct{ spec, want string }{
		"HTTP": {
			`containers: [{readinessProbe: {httpGet: {path: "api/ready?full=1"}, periodSeconds: 2}, livenessProbe: {httpGet: {}}, startupProbe: {httpGet: {path: /up}}}]`,
			"[] [{/api/ready 0.5} {/ 0.1}] ",
		},
		"gRPC and TCP":  {`containers: [{readinessProbe: {grpc: {port: 1}}, livenessProbe: {tcpSocket: {port: 1}}}]`, "[] [{/grpc.health.v1.Health/Check 0.1}] "},
		"curl":          {exec("curl -fsS 'http://localhost:${PORT}/api/health?x' || exit 1"), "[] [{/api/health 0.1}] "},
		"wget":          {exec("wget -qO- 127.0.0.1:8080"), "[] [{/ 0.1}] "},
		"another host":  {exec("curl http://db/health"), "[] [] "},
		"no HTTP":       {exec("pg_isready -h localhost"), "[] [] "},
		"Linkerd's own": {`containers: [{name: linkerd-proxy, readinessProbe: {httpGet: {path: /ready}}}]`, "[] [] "},
		"ports": {`
containers: [{ports: [{name: http, containerPort: 80}, {containerPort: 53, protocol: UDP}]}]
initContainers: [{ports: [{containerPort: 1}]}, {restartPolicy: Always, ports: [{containerPort: 2}]}]`,
			"[{http 80} { 2}] [] ",
		},
		"Istio": {`
containers:
- readinessProbe: {httpGet: {path: /app-health/app/readyz, port: 15020}, periodSeconds: 5}
  livenessProbe: {httpGet: {path: /app-health/app/livez, port: 15020}}
initContainers:
- name: istio-proxy
  restartPolicy: Always
  readinessProbe: {httpGet: {path: /healthz/ready, port: 15021}}
  env:
  - {name: ISTIO_KUBE_APP_PROBERS, value: '{"/app-health/app/readyz":{"httpGet":{"path":"/ping","port":80}},"/app-health/app/livez":{"tcpSocket":{"port":80}}}'}
  - {name: ISTIO_PROMETHEUS_ANNOTATIONS, value: '{"scrape":"true","path":"/stats","port":"80"}'}`,
			"[] [{/ping 0.2}] /stats",
		},
	} {
		t.Run(name, func(t *testing.T) {
			var p corev1.Pod
			if err := yaml.Unmarshal([]byte(c.spec), &p.Spec); err != nil {
				t.Fatal(err)
			}
			template := new(converter).template(&p)
			if got := fmt.Sprintf("%v %v %s", template.Ports, template.Probes, template.MergedPath); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
