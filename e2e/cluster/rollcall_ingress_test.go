package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

const (
	// pageHost is a name in the API server's certificate, which the test borrows for Traefik.
	pageHost       = "kubernetes"
	traefikAddress = "127.0.0.1:4443"
)

// exposePage follows docs/ingress.md with a real Traefik.
func (u *usage) exposePage() {
	u.startTraefik()
	d := u.manual("docs/ingress.md")
	out, err := d.try("Sign in", 0)
	if err != nil {
		u.Fatal(err)
	}
	words := strings.Fields(out)
	token := words[len(words)-1]

	client := u.client()
	client.Transport.(*http.Transport).DialContext = func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, traefikAddress)
	}
	client.Transport = asBrowser{client.Transport}
	const page, pods = "https://" + pageHost + "/", "https://" + pageHost + "/api/v1/pod?latest=true"
	u.kubectl([]byte(d.blocks["With an Ingress"][1]), "apply", "-f", "-")

	for _, route := range []struct{ section, kind string }{{"With the Gateway API", "httpRoute"}, {"With an Ingress", "ingress"}} {
		kind := route.kind
		values := strings.ReplaceAll(d.blocks[route.section][0], "rollcall.example.com", pageHost)
		if err := os.WriteFile(filepath.Join(d.dir, "page.yaml"), []byte(values), 0o600); err != nil {
			u.Fatal(err)
		}
		d.run("", 0)
		u.eventually(kind+" requires a token", func(ctx context.Context) error {
			return errors.Join(
				expect(ctx, client, page, "", http.StatusOK, "<title>Rollcall"),
				expect(ctx, client, pods, "", http.StatusUnauthorized),
				expect(ctx, client, pods, token, http.StatusOK, `"name":"checkout"`),
			)
		})
		u.helmUpgrade("--reuse-values --set " + kind + ".unauthenticated=true")
		u.eventually(kind+" requires no token", func(ctx context.Context) error {
			return expect(ctx, client, pods, "", http.StatusOK, `"name":"checkout"`)
		})
		u.helmUpgrade(fmt.Sprintf("--reuse-values --set %[1]s.enabled=false,%[1]s.unauthenticated=false", kind))
		u.eventually(kind+" is removed", func(ctx context.Context) error {
			return expect(ctx, client, pods, "", http.StatusNotFound)
		})
	}
}

// traefikKinds are the custom resources that Traefik watches. It needs the definitions of all.
var traefikKinds = []string{
	"IngressRoute", "IngressRouteTCP", "IngressRouteUDP", "Middleware", "MiddlewareTCP",
	"ServersTransport", "ServersTransportTCP", "TLSOption", "TLSStore", "TraefikService",
}

// traefikDefinition defines a kind, which has the given plural, without Traefik's schema.
const traefikDefinition = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: %[2]s.traefik.io}
spec:
  group: traefik.io
  scope: Namespaced
  names: {kind: %[1]s, plural: %[2]s}
  versions:
  - {name: v1alpha1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}
`

// startTraefik runs Traefik as the cluster's ingress controller and gateway, until the test ends.
func (u *usage) startTraefik() {
	program, definitions := os.Getenv("ROLLCALL_TRAEFIK"), os.Getenv("ROLLCALL_GATEWAY_CRDS")
	if program == "" || definitions == "" {
		testenv.Missing(u.T, "set ROLLCALL_TRAEFIK to the path of Traefik 3, and ROLLCALL_GATEWAY_CRDS to a directory with the CRDs of the Gateway API")
	}
	u.kubectl(nil, "apply", "--server-side", "-f", definitions)
	for _, kind := range traefikKinds {
		u.kubectl(fmt.Appendf(nil, traefikDefinition, kind, strings.ToLower(kind)+"s"), "apply", "-f", "-")
	}
	u.awaitDefinitions()
	u.kubectl([]byte(u.readFile("testdata/gateway.yaml")), "apply", "-f", "-")
	certificate := filepath.Join(filepath.Dir(u.c.Kubeconfig), "pki", "apiserver")
	for _, namespace := range []string{rollcall, "gateways"} {
		u.kubectl(nil, "create", "secret", "tls", "rollcall-tls", "--namespace", namespace, "--cert", certificate+".crt", "--key", certificate+".key")
	}
	u.background("env", "KUBECONFIG="+u.c.Kubeconfig, program,
		"--global.checkNewVersion=false", "--global.sendAnonymousUsage=false", "--entryPoints.https.address="+traefikAddress,
		"--log.level=INFO", "--log.filePath="+filepath.Join(u.c.Logs, "traefik.log"),
		"--providers.kubernetesIngress", "--providers.kubernetesCRD", "--providers.kubernetesGateway")
}
