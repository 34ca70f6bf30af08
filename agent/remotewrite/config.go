package remotewrite

import (
	"encoding/csv"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"
)

// A Config says where samples are sent, and how. A password, a token and a CA may be in
// the environment instead of files.
type Config struct {
	// URL is the store's; without it, nothing is sent.
	URL string
	// Username and the password in PasswordFile are for basic authentication, TokenFile
	// has a bearer token. Both files are read for each request.
	Username, PasswordFile, TokenFile string
	// CAFile has the CA of the store's certificate.
	CAFile string
	// Headers are added to each request, Labels to each series.
	Headers, Labels Pairs
}

// AddFlags adds the flags, whose defaults are from the environment, so that a Secret can
// have them.
func (c *Config) AddFlags(fs *pflag.FlagSet) {
	c.Headers, c.Labels = Pairs{hidden: true}, Pairs{}
	c.Headers.fromEnv("REMOTE_WRITE_HEADERS")
	c.Labels.fromEnv("REMOTE_WRITE_LABELS")
	fs.StringVar(&c.URL, "remote-write-url", os.Getenv("REMOTE_WRITE_URL"), "send this node's samples to the store at this URL, by Prometheus remote write; off if empty; from REMOTE_WRITE_URL")
	fs.StringVar(&c.Username, "remote-write-username", os.Getenv("REMOTE_WRITE_USERNAME"), "user for basic authentication; from REMOTE_WRITE_USERNAME")
	fs.StringVar(&c.PasswordFile, "remote-write-password-file", "", "file with the user's password, read for each request; the password itself can be in REMOTE_WRITE_PASSWORD")
	fs.StringVar(&c.TokenFile, "remote-write-bearer-token-file", "", "file with a bearer token, read for each request; the token itself can be in REMOTE_WRITE_BEARER_TOKEN")
	fs.StringVar(&c.CAFile, "remote-write-ca-file", "", "CA of the store's certificate, PEM; the system's if empty; the CA itself can be in REMOTE_WRITE_CA")
	fs.Var(&c.Headers, "remote-write-headers", "headers of each request, such as X-Scope-OrgID=team; from REMOTE_WRITE_HEADERS")
	fs.Var(&c.Labels, "remote-write-labels", "labels of each series, such as cluster=production; from REMOTE_WRITE_LABELS")
}

// reservedHeaders are those that the protocol needs.
var reservedHeaders = []string{"Content-Encoding", "Content-Length", "Content-Type", "Host", "X-Prometheus-Remote-Write-Version"}

// reservedLabels say whose a series is.
var reservedLabels = []string{"container", "id", "namespace", "node", "persistentvolumeclaim", "pod"}

var labelPattern = regexp.MustCompile(`^[a-zA-Z_][a-zA-Z0-9_]*$`)

// Validate says what is wrong, naming the flags.
func (c *Config) Validate() error {
	if c.URL == "" {
		return nil
	}
	errs := []error{c.validateURL(), c.Headers.failed("REMOTE_WRITE_HEADERS"), c.Labels.failed("REMOTE_WRITE_LABELS")}
	password, token := c.PasswordFile != "" || os.Getenv("REMOTE_WRITE_PASSWORD") != "", c.TokenFile != "" || os.Getenv("REMOTE_WRITE_BEARER_TOKEN") != ""
	if password && c.Username == "" {
		errs = append(errs, errors.New("--remote-write-username (REMOTE_WRITE_USERNAME) is empty, but there is a password"))
	}
	if token && c.Username != "" {
		errs = append(errs, errors.New("--remote-write-username and --remote-write-bearer-token-file (REMOTE_WRITE_BEARER_TOKEN) exclude each other"))
	}
	for _, name := range slices.Sorted(maps.Keys(c.Headers.Values)) {
		if canonical := http.CanonicalHeaderKey(name); slices.Contains(reservedHeaders, canonical) || strings.ContainsAny(name, " \t\r\n:") || strings.ContainsAny(c.Headers.Values[name], "\r\n") {
			errs = append(errs, fmt.Errorf("--remote-write-headers: %q cannot be set", name))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.Labels.Values)) {
		if !labelPattern.MatchString(name) || strings.HasPrefix(name, "__") || slices.Contains(reservedLabels, name) {
			errs = append(errs, fmt.Errorf("--remote-write-labels: %q cannot be set", name))
		}
	}
	return errors.Join(errs...)
}

func (c *Config) validateURL() error {
	u, err := url.Parse(c.URL)
	switch {
	case err != nil: // its text has the URL, with what may be a password
		return errors.New("--remote-write-url (REMOTE_WRITE_URL) is not a URL")
	case u.User != nil:
		return errors.New("--remote-write-url (REMOTE_WRITE_URL) has a user: set --remote-write-username and --remote-write-password-file")
	case u.Scheme != "http" && u.Scheme != "https" || u.Host == "":
		return fmt.Errorf("--remote-write-url (REMOTE_WRITE_URL) %q does not begin with http:// or https:// and a host", c.URL)
	}
	return nil
}

// secret returns what is in a file or, without one, in a variable of the environment.
func secret(file, variable string) (string, error) {
	if file == "" {
		return strings.TrimSpace(os.Getenv(variable)), nil
	}
	b, err := os.ReadFile(file)
	return strings.TrimSpace(string(b)), err
}

// Pairs is the value of a flag that is a list of NAME=VALUE, as CSV.
type Pairs struct {
	Values map[string]string

	hidden bool // values are secrets, and are not shown
	set    bool // by a flag, which replaces what was from the environment
	err    error
}

func (p *Pairs) fromEnv(variable string) {
	if text := os.Getenv(variable); text != "" {
		p.err = p.Set(text)
		p.set = false
	}
}

// failed is what is wrong with a variable of the environment that counts.
func (p *Pairs) failed(variable string) error {
	if p.err == nil || p.set {
		return nil
	}
	return fmt.Errorf("%s: %w", variable, p.err)
}

// Set implements [pflag.Value], as the methods that follow do.
func (p *Pairs) Set(text string) error {
	if !p.set {
		p.Values, p.set = map[string]string{}, true
	}
	if strings.TrimSpace(text) == "" {
		return nil
	}
	fields, err := csv.NewReader(strings.NewReader(text)).Read()
	if err != nil {
		return errors.New("not a list of NAME=VALUE")
	}
	for _, field := range fields {
		name, value, ok := strings.Cut(field, "=")
		if name = strings.TrimSpace(name); !ok || name == "" {
			return errors.New("not a list of NAME=VALUE")
		}
		p.Values[name] = strings.TrimSpace(value)
	}
	return nil
}

func (p *Pairs) String() string {
	var all []string
	for _, name := range slices.Sorted(maps.Keys(p.Values)) {
		value := p.Values[name]
		if p.hidden {
			value = "…"
		}
		all = append(all, name+"="+value)
	}
	return strings.Join(all, ",")
}

// Type is what help calls it.
func (p *Pairs) Type() string { return "NAME=VALUE" }
