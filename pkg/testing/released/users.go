package released

import (
	"context"
	"fmt"
	"io"
	"maps"
	"mime"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/spf13/pflag"

	"github.com/rollcall-metrics/rollcall/pkg/process/cli"
)

// Interfaces maps the interfaces that users depend on to their properties, for
// [golden.Keep].
//
// [golden.Keep]: github.com/rollcall-metrics/rollcall/pkg/testing/golden#Keep
type Interfaces map[string]string

// Flags adds the flags of a command and its subcommands, with their types and
// defaults. It sets the named environment variables for the test, and records a
// default that comes from one of them as $NAME.
func (all Interfaces) Flags(t *testing.T, c cli.Command, environment ...string) {
	t.Helper()
	values := map[string]string{}
	for i, name := range environment {
		values[name] = fmt.Sprintf("192.0.2.%d", i+1) // valid as a name and as an address
		t.Setenv(name, values[name])
	}
	commands := append([]cli.Command{c}, c.Subcommands...)
	for i := range commands {
		sub := &commands[i]
		prefix := "flag --"
		if i > 0 {
			prefix = "flag " + sub.Name + " --"
		}
		seen := &flags{Config: sub.Config}
		sub.Config, sub.Subcommands = seen, nil
		if code := sub.Exec(context.Background(), []string{"--help"}, io.Discard, io.Discard); code != 0 {
			t.Fatalf("%s --help ends with %d", sub.Name, code)
		}
		seen.set.VisitAll(func(f *pflag.Flag) {
			is := f.DefValue
			for _, name := range slices.Sorted(maps.Keys(values)) {
				if is == values[name] {
					is = "$" + name
				}
			}
			all[prefix+f.Name] = strings.TrimSpace(f.Value.Type() + " " + is)
		})
	}
}

// flags captures the flag set of a command.
type flags struct {
	cli.Config
	set *pflag.FlagSet
}

func (f *flags) AddFlags(set *pflag.FlagSet) {
	f.set = set
	f.Config.AddFlags(set)
}

var description = regexp.MustCompile(`fqName: "(rollcall_[^"]*)".*variableLabels: \{([^}]*)\}`)

// Metrics adds the Rollcall metrics in a registry, with their labels. It
// includes metrics that have no value yet.
func (all Interfaces) Metrics(reg *prometheus.Registry) {
	descriptions := make(chan *prometheus.Desc)
	go func() {
		reg.Describe(descriptions)
		close(descriptions)
	}()
	for d := range descriptions {
		if m := description.FindStringSubmatch(d.String()); m != nil {
			all["metric "+m[1]] = m[2]
		}
	}
}

// Routes adds each path that h serves, with the status and content type of the
// response to a GET. The server argument identifies h, for example by the flag
// that sets its address. A mux cannot list its routes, so callers must add new
// ones to paths.
func (all Interfaces) Routes(server string, h http.Handler, paths ...string) {
	for _, path := range paths {
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
		body := w.Body.String()
		if w.Code == http.StatusNotFound && (strings.Contains(body, "no such path") || strings.HasPrefix(body, "404 page not found")) {
			continue
		}
		kind, _, _ := mime.ParseMediaType(w.Header().Get("Content-Type")) // "" if it has none
		all["route "+server+" "+path] = strings.TrimSpace(fmt.Sprint(w.Code, " ", kind))
	}
}
