package remotewrite

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"unicode"

	"github.com/rollcall-metrics/rollcall/pkg/process/cli"
)

// An authorizer adds credentials to a request with this body. It returns the secret that
// it added, if any, so that messages can omit it. It may cache what it fetches.
type authorizer func(req *http.Request, body []byte) (secret string, err error)

// newAuthorizer returns the authorizer of the configured method.
func (c *Config) newAuthorizer(ctx context.Context) (authorizer, error) {
	switch {
	case c.SigV4.Region != "":
		return c.SigV4.newAuthorizer(ctx)
	case c.OAuth2.TokenURL != "":
		return c.newOAuth2Authorizer()
	case c.Username != "":
		return c.basicAuth, nil
	}
	return c.bearerAuth, nil
}

// A username is a flag's value that hides the password of a mistaken USER:PASSWORD.
type username string

func (u *username) Set(text string) error { *u = username(text); return nil }
func (u *username) Type() string          { return "string" }

func (u *username) String() string {
	if name, _, ok := strings.Cut(string(*u), ":"); ok {
		return name + ":xxxxx"
	}
	return string(*u)
}

func (c *Config) basicAuth(req *http.Request, _ []byte) (string, error) {
	password, err := readLine("password-file", c.PasswordFile)
	req.SetBasicAuth(c.Username, password)
	return password, err
}

func (c *Config) bearerAuth(req *http.Request, _ []byte) (string, error) {
	token, err := readLine("bearer-token-file", c.TokenFile)
	// No token contains quotes or the scheme, but people copy them with it.
	token = strings.TrimPrefix(strings.Trim(token, `"'`), "Bearer ")
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	return token, err
}

func (c *Config) validateAuth() error {
	errs := []error{c.OAuth2.validate(), c.SigV4.validate()}
	if isSet("password-file", c.PasswordFile) && c.Username == "" {
		errs = append(errs, invalid("username", "is empty, but there is a password"))
	}
	if strings.Contains(c.Username, ":") || strings.ContainsFunc(c.Username, unicode.IsControl) {
		errs = append(errs, invalid("username", "contains a colon or a line break"))
	}
	if isSet("cert-file", c.CertFile) != isSet("key-file", c.KeyFile) {
		errs = append(errs, invalid("cert-file", "and --remote-write-key-file (REMOTE_WRITE_KEY) must be set together"))
	}
	var methods []string
	for _, m := range []struct {
		setting string
		set     bool
	}{
		{"username", c.Username != ""}, {"bearer-token-file", isSet("bearer-token-file", c.TokenFile)},
		{"oauth2-token-url", c.OAuth2.TokenURL != ""}, {"sigv4-region", c.SigV4.Region != ""},
	} {
		if m.set {
			methods = append(methods, m.setting)
		}
	}
	if len(methods) > 1 {
		errs = append(errs, invalid(methods[0], "and %w", invalid(methods[1], "exclude each other")))
	}
	return errors.Join(errs...)
}

// tlsConfig returns the TLS settings for the store, from the files as they are now.
func (c *Config) tlsConfig() (*tls.Config, error) {
	roots, err := c.addCA(nil)
	if err != nil {
		return nil, err
	}
	config := &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots}
	cert, certErr := c.readPEM("cert-file", c.CertFile)
	key, keyErr := c.readPEM("key-file", c.KeyFile)
	if err := errors.Join(certErr, keyErr); err != nil || cert == "" {
		return config, err
	}
	pair, err := tls.X509KeyPair([]byte(cert), []byte(key))
	if err != nil {
		return nil, invalid("cert-file", "and --remote-write-key-file (REMOTE_WRITE_KEY) are not a PEM certificate and its unencrypted key: %w", err)
	}
	config.Certificates = []tls.Certificate{pair}
	return config, nil
}

// addCA adds the configured CA, if there is one, to a pool, which may be nil.
func (c *Config) addCA(pool *x509.CertPool) (*x509.CertPool, error) {
	ca, err := c.readPEM("ca-file", c.CAFile)
	if ca == "" {
		return pool, err
	}
	if pool == nil {
		pool = x509.NewCertPool()
	}
	if !pool.AppendCertsFromPEM([]byte(ca)) {
		return nil, invalid("ca-file", "contains no PEM certificate: it needs the text from -----BEGIN CERTIFICATE----- on, with its line breaks")
	}
	return pool, nil
}

// isSet reports whether a setting has a file, or content in its environment variable.
func isSet(setting, file string) bool { return file != "" || cli.EnvText(envName(setting)) != "" }

// readSecret returns the content of a setting's file or, without one, of its environment
// variable.
func readSecret(setting, file string) (string, error) {
	text, err := cli.Secret(file, envName(setting))
	if err != nil {
		// Without the path, which may be the secret itself, given by mistake.
		return "", fmt.Errorf("cannot read --%s: %w", flagPrefix+setting, errors.Unwrap(err))
	}
	text = strings.TrimSpace(text)
	if text == "" && file != "" {
		return "", fmt.Errorf("--%s names an empty file", flagPrefix+setting)
	}
	return text, nil
}

// readPEM is readSecret for a certificate or a key, which may have been renewed.
func (c *Config) readPEM(setting, file string) (string, error) {
	return readSecret(setting, cmp.Or(file, c.mounted.files[setting]))
}

// readLine is readSecret for a password, a token or a key.
func readLine(setting, file string) (string, error) {
	text, err := readSecret(setting, file)
	if strings.ContainsFunc(text, unicode.IsControl) {
		return "", invalid(setting, "contains a line break or a control character")
	}
	return text, err
}
