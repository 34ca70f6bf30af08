package remotewrite

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/spf13/pflag"
	"golang.org/x/net/http/httpguts"

	"github.com/rollcall-metrics/rollcall/pkg/process/cli"
)

// A Config describes the store and how to send to it. Its fields hold text as it was
// given, because an invalid setting must not stop the process: a [Sender] reports it.
// The content of each file can be in an environment variable instead.
type Config struct {
	// URL is the store's endpoint.
	URL string
	// Username and PasswordFile are for basic authentication, and TokenFile holds a bearer
	// token. Both files are read for each request.
	Username, PasswordFile, TokenFile string
	// CAFile holds the CA of the store's certificate, and CertFile and KeyFile a client
	// certificate. They are read again after a failure.
	CAFile, CertFile, KeyFile string
	OAuth2                    OAuth2
	SigV4                     SigV4
	Backfill                  Backfill
	// Headers are added to each request, and Labels to each series.
	Headers, Labels Pairs
	// Sources lists the sources whose labelled series an agent sends. Empty means cadvisor, kubelet and scrape.
	Sources string
	// Drop selects the series that are not sent, by the labels that they would have in the store.
	Drop Selectors

	mounted mountedSecret
	unknown []string // environment variables with our prefix that no setting reads
}

// The names of all flags and environment variables of remote write have these prefixes.
const flagPrefix, envPrefix = "remote-write-", "REMOTE_WRITE_"

// envName returns the environment variable of a setting, which is named like its flag
// without the prefix.
func envName(setting string) string {
	return envPrefix + strings.ToUpper(strings.ReplaceAll(strings.TrimSuffix(setting, "-file"), "-", "_"))
}

// invalid returns an error that names a setting's flag and environment variable.
func invalid(setting, format string, args ...any) error {
	return fmt.Errorf("--%s (%s) %w", flagPrefix+setting, envName(setting), fmt.Errorf(format, args...))
}

// A flagSet adds flags that each have an environment variable.
type flagSet struct {
	set       *pflag.FlagSet
	variables []string
}

func (f *flagSet) variable(flag string) string {
	name := envName(strings.TrimPrefix(flag, flagPrefix))
	f.variables = append(f.variables, name)
	return name
}

func (f *flagSet) text(p *string, flag, usage string) {
	name := f.variable(flag)
	f.set.StringVar(p, flag, cli.Env(name), usage+"; from "+name)
}

func (f *flagSet) user(p *string, flag, usage string) {
	name := f.variable(flag)
	*p = cli.Env(name)
	f.set.Var((*username)(p), flag, usage+"; from "+name)
}

func (f *flagSet) file(p *string, flag, usage string) {
	f.set.StringVar(p, flag, "", usage+"; the content can be in "+f.variable(flag)+" instead")
}

func (f *flagSet) pairs(p *Pairs, flag, usage string) {
	name := f.variable(flag)
	p.parse(cli.EnvText(name))
	f.set.Var(p, flag, usage+"; from "+name)
}

func (f *flagSet) selectors(p *Selectors, flag, usage string) {
	name := f.variable(flag)
	*p = Selectors{}
	_ = p.Set(cli.Env(name)) // It cannot fail.
	f.set.Var(p, flag, usage+"; in addition to "+name)
}

// AddFlags adds an agent's flags. Their defaults come from the environment, so that a Secret can
// hold them.
func (c *Config) AddFlags(set *pflag.FlagSet) {
	fs := &flagSet{set: set}
	fs.text(&c.URL, "remote-write-url", "send this node's samples to the store at this URL, by Prometheus remote write; off if empty")
	fs.text(&c.Sources, "remote-write-sources", "which of --sources and scrape to send beside the kubelet's summary, separated by commas, or "+noSources+"; "+defaultSources+" if empty")
	fs.text(&c.Backfill.Rate, "remote-write-backfill-rate", "samples per second that all agents share while they backfill; an agent may always send 1.5 times its usual rate; "+strconv.Itoa(defaultBackfillRate)+" if empty")
	c.addCommonFlags(fs)
}

// AddStoreFlags adds an aggregator's flags, which lack the choice of sources.
func (c *Config) AddStoreFlags(set *pflag.FlagSet) {
	fs := &flagSet{set: set}
	fs.text(&c.URL, "remote-write-url", "the URL of the store to which --export sends, by Prometheus remote write")
	fs.text(&c.Backfill.Rate, "remote-write-backfill-rate", "samples per second of a backfill; the export may always send 1.5 times its usual rate; "+strconv.Itoa(defaultBackfillRate)+" if empty")
	fs.variable("remote-write-sources") // Agents read it from the same Secret.
	c.addCommonFlags(fs)
}

// addCommonFlags adds the remaining flags, and then looks for unknown variables.
func (c *Config) addCommonFlags(fs *flagSet) {
	c.Headers, c.Labels, c.OAuth2.Params = Pairs{hidden: true}, Pairs{}, Pairs{hidden: true}
	fs.pairs(&c.Headers, "remote-write-headers", "headers of each request, such as X-Scope-OrgID=team")
	fs.pairs(&c.Labels, "remote-write-labels", "labels of each series, such as cluster=production")
	fs.selectors(&c.Drop, "remote-write-drop", `series not to send, such as go_goroutines,{namespace="test"}`)
	fs.text(&c.Backfill.Initial, "remote-write-initial-backfill", "how much history to send to a new store; "+defaultInitialBackfill+" if empty")
	fs.text(&c.Backfill.Max, "remote-write-max-backfill", "how much history to send after an outage, such as 2h; all if empty")
	fs.user(&c.Username, "remote-write-username", "user for basic authentication")
	fs.file(&c.PasswordFile, "remote-write-password-file", "file with the user's password, read for each request")
	fs.file(&c.TokenFile, "remote-write-bearer-token-file", "file with a bearer token, read for each request")
	fs.file(&c.CAFile, "remote-write-ca-file", "PEM file with the CA of the store's certificate; the system's CAs if empty")
	fs.file(&c.CertFile, "remote-write-cert-file", "PEM file with a client certificate")
	fs.file(&c.KeyFile, "remote-write-key-file", "PEM file with the client certificate's key")
	fs.text(&c.OAuth2.TokenURL, "remote-write-oauth2-token-url", "get tokens from this URL, with the OAuth 2.0 client credentials grant")
	fs.text(&c.OAuth2.ClientID, "remote-write-oauth2-client-id", "OAuth 2.0 client ID")
	fs.file(&c.OAuth2.ClientSecretFile, "remote-write-oauth2-client-secret-file", "file with the OAuth 2.0 client secret")
	fs.text(&c.OAuth2.Scopes, "remote-write-oauth2-scopes", "OAuth 2.0 scopes, separated by commas or spaces")
	fs.pairs(&c.OAuth2.Params, "remote-write-oauth2-params", "more parameters of token requests, such as audience=metrics")
	fs.text(&c.SigV4.Region, "remote-write-sigv4-region", "sign requests for Amazon Managed Service for Prometheus in this AWS region")
	fs.text(&c.SigV4.AccessKey, "remote-write-sigv4-access-key", "AWS access key ID; if empty, the AWS SDK's default credentials are used, such as the pod's IAM role")
	fs.file(&c.SigV4.SecretKeyFile, "remote-write-sigv4-secret-key-file", "file with the AWS secret access key")
	c.unknown = unknownVariables(fs.variables)
	c.mounted = findSecret(secretDir)
}

// serviceLink matches the variables that Kubernetes sets for a Service named remote-write.
var serviceLink = regexp.MustCompile(`_(SERVICE_HOST|PORT)(_|$)`)

// unknownVariables returns the names of the variables with envPrefix that are not known.
func unknownVariables(known []string) (names []string) {
	for _, entry := range os.Environ() {
		name, _, _ := strings.Cut(entry, "=")
		if strings.HasPrefix(name, envPrefix) && !slices.Contains(known, name) && !serviceLink.MatchString(name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// Unknown returns the sorted names of the environment variables that begin with REMOTE_WRITE_ and that no setting reads.
func (c *Config) Unknown() []string { return c.unknown }

// Enabled reports whether remote write is configured: there is a URL, an unknown variable that
// may be a misspelling of it, or the volume of a Secret that should have it.
func (c *Config) Enabled() bool { return c.URL != "" || len(c.unknown) > 0 || c.mounted.exists }

// Validate reports the invalid settings by name. The error contains no secret. Files are
// checked when they are read.
func (c *Config) Validate() error {
	if !c.Enabled() {
		return nil
	}
	_, backfill := c.Backfill.parse()
	_, sources := parseSources(c.Sources)
	_, drop := c.Drop.parse()
	return errors.Join(validateURL("url", c.URL), c.validateHeaders(), c.validateLabels(), c.validateAuth(), backfill, sources, drop)
}

// validateURL never quotes the URL, because any part of a malformed one may be a secret.
func validateURL(setting, text string) error {
	u, err := url.Parse(text)
	switch {
	case text == "":
		return invalid(setting, "is empty")
	case strings.ContainsFunc(text, unicode.IsSpace):
		return invalid(setting, "contains a space or a line break")
	case err != nil:
		return invalid(setting, "is not a valid URL")
	case u.User != nil:
		return invalid(setting, "contains a user: remove it, and for basic authentication set --remote-write-username and --remote-write-password-file")
	case u.Scheme != "http" && u.Scheme != "https" || u.Host == "":
		return invalid(setting, "does not begin with http:// or https:// and a host")
	}
	return nil
}

// reservedHeaders are set by the protocol.
var reservedHeaders = []string{"Content-Encoding", "Content-Length", "Content-Type", "Host", "X-Prometheus-Remote-Write-Version"}

func (c *Config) validateHeaders() error {
	errs := []error{c.Headers.validate("headers")}
	for _, name := range slices.Sorted(maps.Keys(c.Headers.Values)) {
		switch {
		case !httpguts.ValidHeaderFieldName(name): // not quoted: it may contain the value
			errs = append(errs, invalid("headers", "has a name with characters that HTTP forbids"))
		case slices.Contains(reservedHeaders, http.CanonicalHeaderKey(name)):
			errs = append(errs, invalid("headers", "cannot set %s, which the protocol uses", name))
		case !httpguts.ValidHeaderFieldValue(c.Headers.Values[name]):
			errs = append(errs, invalid("headers", "has a line break or a control character in the value of %s", name))
		}
	}
	return errors.Join(errs...)
}

// reservedLabels identify the subject of a series.
var reservedLabels = []string{"container", "id", "namespace", "node", "persistentvolumeclaim", "pod"}

var (
	labelPattern = regexp.MustCompile(`^[a-zA-Z_][a-zA-Z0-9_]*$`)
	// joinedLabel matches a value that includes the next label, after a wrong separator.
	joinedLabel = regexp.MustCompile(`[\s;][a-zA-Z_]\w*=`)
)

func (c *Config) validateLabels() error {
	errs := []error{c.Labels.validate("labels")}
	for _, name := range slices.Sorted(maps.Keys(c.Labels.Values)) {
		switch value := c.Labels.Values[name]; {
		case !labelPattern.MatchString(name):
			errs = append(errs, invalid("labels", "has the invalid name %q: use letters, digits and underscores", name))
		case strings.HasPrefix(name, "__") || slices.Contains(reservedLabels, name):
			errs = append(errs, invalid("labels", "cannot set %s, which is reserved", name))
		case !utf8.ValidString(value):
			errs = append(errs, invalid("labels", "has a value for %s that is not UTF-8", name))
		case joinedLabel.MatchString(value):
			errs = append(errs, invalid("labels", "has the value %q for %s: separate labels with commas or line breaks", value, name))
		}
	}
	return errors.Join(errs...)
}
