package kubelet

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"time"
)

// DefaultMaxBody is the body limit if Config.MaxBody is 0. A response for 1500 pods has 9.6 MB, and
// the agent must survive an endless response within 128 MiB of memory. The buffer doubles as it
// grows, so one more MiB would need twice the memory.
const DefaultMaxBody = 15 << 20

// maxBodyLimit is the largest valid MaxBody. The agent holds the body in memory, so a larger
// limit is a mistake.
const maxBodyLimit = 1 << 30

// serviceAccountDir is where Kubernetes mounts a pod's token and the cluster's CA.
const serviceAccountDir = "/var/run/secrets/kubernetes.io/serviceaccount"

// A Config holds the settings of a [Client].
type Config struct {
	// Node is the node's name. The kubelet's certificate is expected to carry
	// it or Address. (--node-name)
	Node string
	// Address is the IP address to dial, the host's. (--kubelet-address)
	Address string
	// Port is the kubelet's authenticated port, 10250. (--kubelet-port)
	Port int

	// CAFile holds the PEM certificates of the CAs that sign the kubelet's certificate. The default
	// is the cluster's CA if it is mounted into the pod, and otherwise the system's CAs.
	// (--kubelet-certificate-authority)
	CAFile string
	// InsecureTLS skips verification of the kubelet's certificate. Any server at Address then
	// receives the token. (--kubelet-insecure-tls)
	InsecureTLS bool

	// ClientCert and ClientKey are PEM files of a certificate to authenticate
	// with. (--kubelet-client-certificate, --kubelet-client-key)
	ClientCert, ClientKey string
	// TokenFile holds the bearer token. The default is the service account's token if it is mounted
	// into the pod, and otherwise no token. (--kubelet-token-file)
	TokenFile string

	// Timeout bounds one request, from dialing to the last byte of the body.
	// (--kubelet-request-timeout)
	Timeout time.Duration
	// MaxBody limits the response body, in bytes. Zero means DefaultMaxBody. (--kubelet-max-body)
	MaxBody int64
}

// Validate reports all invalid settings by their flag names. It reads no file, because files appear
// and change while the agent runs, and an agent that cannot query its kubelet still serves its
// history.
func (c *Config) Validate() error {
	var errs []error
	invalid := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }

	if c.Node == "" {
		invalid("--node-name is required: the kubelet's certificate carries it")
	}
	if _, err := netip.ParseAddr(c.Address); err != nil {
		invalid("--kubelet-address must be the host's IP address (status.hostIP), not %q", c.Address)
	}
	if c.Port < 1 || c.Port > 65535 {
		invalid("--kubelet-port must be between 1 and 65535, not %d; kubelets listen on 10250", c.Port)
	}
	return errors.Join(append(errs, c.ValidateShared())...)
}

// ValidateShared is like Validate, but ignores Node, Address and Port, which differ between kubelets.
func (c *Config) ValidateShared() error {
	var errs []error
	invalid := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }

	if c.InsecureTLS && c.CAFile != "" {
		invalid("--kubelet-insecure-tls and --kubelet-certificate-authority exclude each other")
	}
	if (c.ClientCert == "") != (c.ClientKey == "") {
		invalid("--kubelet-client-certificate and --kubelet-client-key must be given together")
	}
	if c.Timeout <= 0 {
		invalid("--kubelet-request-timeout must be positive, not %v", c.Timeout)
	}
	if c.MaxBody < 0 || c.MaxBody > maxBodyLimit {
		invalid("--kubelet-max-body must be between 0 (the default) and %d bytes, not %d", maxBodyLimit, c.MaxBody)
	}
	return errors.Join(errs...)
}

// withDefaults sets the default body limit, and the default CA and token files if they exist in
// dir.
func (c Config) withDefaults(dir string) Config {
	if c.MaxBody == 0 {
		c.MaxBody = DefaultMaxBody
	}
	if c.CAFile == "" && !c.InsecureTLS {
		c.CAFile = ifExists(filepath.Join(dir, "ca.crt"))
	}
	if c.TokenFile == "" {
		c.TokenFile = ifExists(filepath.Join(dir, "token"))
	}
	return c
}

func ifExists(path string) string {
	if _, err := os.Stat(path); err != nil {
		return ""
	}
	return path
}
