package enrol

import (
	"errors"
	"fmt"
	"net"

	"github.com/spf13/pflag"
)

// A Config configures a [Client].
type Config struct {
	// Address is the aggregators' enrolment endpoint, as "host:port". A DNS name stands for
	// all its addresses.
	Address string
	// TokenFile holds a service account token for [Audience]. The kubelet renews it.
	TokenFile string
	// CAFile holds the trusted CAs as PEM. An aggregator publishes it, so it may appear
	// after the agent has started.
	CAFile string
	// CacheDir keeps the certificate and its key for the pod's next process. It should be in memory, and end with the pod.
	// Nothing is kept if it is empty or does not exist.
	CacheDir string
}

// AddFlags adds the enrolment flags. The flag for CAFile belongs to package identity,
// because members with certificate files need it too.
func (c *Config) AddFlags(fs *pflag.FlagSet) {
	fs.StringVar(&c.Address, "enrol", "", "host:port of the aggregators that issue this agent's certificate; replaces --tls-cert-file and --tls-key-file; they are verified with --tls-ca-file, which may appear after the start")
	fs.StringVar(&c.TokenFile, "enrol-token-file", "/var/run/rollcall/token", "service account token for audience \""+Audience+"\", sent to --enrol; re-read for each request")
	fs.StringVar(&c.CacheDir, "enrol-cache-dir", "/var/run/rollcall-enrolment", "directory that keeps the certificate and its key, so that the agent can restart while the API server is down; should be in memory; not used if it does not exist")
}

// Validate returns an error that names the invalid flags.
func (c *Config) Validate() error {
	if host, port, err := net.SplitHostPort(c.Address); err != nil || host == "" || port == "" {
		return fmt.Errorf("--enrol %q is not host:port", c.Address)
	}
	if c.TokenFile == "" || c.CAFile == "" {
		return errors.New("--enrol needs --enrol-token-file and --tls-ca-file")
	}
	return nil
}
