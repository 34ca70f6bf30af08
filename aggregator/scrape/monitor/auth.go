package monitor

import (
	"cmp"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// The files of a pod's service account, which are the only ones that a monitor may name.
const (
	tokenFile = "/var/run/secrets/kubernetes.io/serviceaccount/token" //nolint:gosec // It is a path.
	caFile    = "/var/run/secrets/kubernetes.io/serviceaccount/ca.crt"
)

// A KeyRef names a key of a Secret or a ConfigMap. The zero value names nothing.
type KeyRef struct {
	ConfigMap            bool
	Namespace, Name, Key string
}

// An auth has the references of a pool, which are all in the monitor's namespace.
type auth struct {
	// token is set if the monitor names the token of its service account.
	token bool
	// scheme is the type of the header Authorization, if credentials are set.
	scheme                          string
	credentials, username, password KeyRef
	ca, cert, key                   KeyRef
}

func (p *Pool) setAuth(e *endpointSpec) error {
	a := &p.auth
	a.token = e.BearerTokenFile != ""
	a.scheme = cmp.Or(strings.TrimSpace(e.Authorization.Type), "Bearer")
	a.credentials = cmp.Or(p.ref(e.Authorization.Credentials, false), p.ref(e.BearerTokenSecret, false))
	a.username, a.password = p.ref(e.BasicAuth.Username, false), p.ref(e.BasicAuth.Password, false)
	hasHeader, hasBasic := a.credentials != KeyRef{}, a.username != KeyRef{} || a.password != KeyRef{}
	switch {
	case a.token && e.BearerTokenFile != tokenFile:
		return errors.New("bearerTokenFile can only name the token of the service account; use authorization with a Secret")
	case a.token && !p.Monitor.trusted:
		return errors.New("only the monitors of trusted namespaces may use bearerTokenFile; use authorization with a Secret, or see alerts.trustedNamespaces")
	case a.token && (hasHeader || hasBasic), hasHeader && hasBasic:
		return errors.New("bearerTokenFile, authorization and basicAuth exclude each other")
	case a.token && p.scheme != "https":
		p.Notes = append(p.Notes, "the token is not sent, because the scheme is not https")
	}
	if err := p.setTLS(e.TLSConfig); err != nil {
		return fmt.Errorf("tlsConfig: %w", err)
	}
	p.settings.NeedsCredentials = hasHeader || hasBasic || a.cert != KeyRef{}
	return nil
}

func (p *Pool) setTLS(text []byte) error {
	t, err := decode[tlsSpec](text)
	if err != nil {
		return err
	}
	a := &p.auth
	a.ca = cmp.Or(p.ref(t.CA.Secret, false), p.ref(t.CA.ConfigMap, true))
	a.cert = cmp.Or(p.ref(t.Cert.Secret, false), p.ref(t.Cert.ConfigMap, true))
	a.key = p.ref(t.KeySecret, false)
	versions := map[string]uint16{"": 0, "TLS10": tls.VersionTLS10, "TLS11": tls.VersionTLS11, "TLS12": tls.VersionTLS12, "TLS13": tls.VersionTLS13}
	oldest, knowsOldest := versions[t.MinVersion]
	newest, knowsNewest := versions[t.MaxVersion]
	switch {
	case t.CAFile != "" && t.CAFile != caFile:
		return errors.New("caFile can only name the CA of the service account; use ca with a Secret or a ConfigMap")
	case (a.cert == KeyRef{}) != (a.key == KeyRef{}):
		return errors.New("cert and keySecret must both be set")
	case !knowsOldest || !knowsNewest:
		return errors.New("minVersion and maxVersion must be from TLS10 to TLS13")
	}
	p.settings.TLS = targets.TLS{ServerName: t.ServerName, InsecureSkipVerify: t.InsecureSkipVerify, MinVersion: oldest, MaxVersion: newest}
	if t.CAFile != "" {
		p.settings.TLS.CA = p.Monitor.cfg.ClusterCA
	}
	return nil
}

func (p *Pool) ref(k keySpec, configMap bool) KeyRef {
	if k.Name == "" {
		return KeyRef{}
	}
	return KeyRef{ConfigMap: configMap, Namespace: p.Monitor.Namespace, Name: k.Name, Key: k.Key}
}

// NoteOn describes how a target of the pool departs from the specification, or returns "".
func (p *Pool) NoteOn(t *targets.Target) string {
	switch {
	case t.Confined && p.auth.token:
		return "the token is not sent to pods in untrusted namespaces"
	case t.Confined && p.interval < targets.MinConfinedInterval:
		return fmt.Sprintf("the interval is %v for pods in untrusted namespaces", targets.MinConfinedInterval)
	}
	return ""
}

// Refs returns the keys that [Pool.Resolve] needs.
func (p *Pool) Refs() []KeyRef {
	a := &p.auth
	all := []KeyRef{a.credentials, a.username, a.password, a.ca, a.cert, a.key}
	return slices.DeleteFunc(all, func(r KeyRef) bool { return r == KeyRef{} })
}

// Resolve returns what an agent needs of the pool. It fails if lookup does for one of [Pool.Refs].
func (p *Pool) Resolve(lookup func(KeyRef) (string, error)) (*targets.Pool, targets.Credentials, error) {
	values := map[KeyRef]string{}
	for _, ref := range p.Refs() {
		value, err := lookup(ref)
		if err != nil {
			return nil, targets.Credentials{}, err
		}
		if value == "" && ref != p.auth.password {
			return nil, targets.Credentials{}, fmt.Errorf("the key %.100s of %.253s is empty", ref.Key, ref.Name)
		}
		values[ref] = value
	}
	a := &p.auth
	settings := p.settings
	settings.TLS.CA = cmp.Or(values[a.ca], settings.TLS.CA)
	c := targets.Credentials{Cert: values[a.cert], Key: values[a.key]}
	switch {
	case a.credentials != KeyRef{}:
		c.Authorization = a.scheme + " " + strings.TrimSpace(values[a.credentials])
	case a.username != KeyRef{} || a.password != KeyRef{}:
		c.Authorization = "Basic " + base64.StdEncoding.EncodeToString([]byte(values[a.username]+":"+values[a.password]))
	}
	return &settings, c, nil
}
