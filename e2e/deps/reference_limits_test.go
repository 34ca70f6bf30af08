package deps

import (
	"fmt"
	"go/constant"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"text/template"
	"time"

	"github.com/spf13/pflag"

	agent "github.com/rollcall-metrics/rollcall/agent/app"
	aggregator "github.com/rollcall-metrics/rollcall/aggregator/app"
	"github.com/rollcall-metrics/rollcall/aggregator/app/cluster"
	"github.com/rollcall-metrics/rollcall/pkg/process/cli"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/testing/golden"
)

func TestReferenceLimits(t *testing.T) {
	golden.Reference(t, "limits.md", expand(t, "limits.md.tmpl"))
}

func TestReferenceProblems(t *testing.T) {
	page := expand(t, "problems.md.tmpl")
	var listed []problems.Type
	rows := regexp.MustCompile("(?m)^\\| `(\\w+)` \\|").FindAllStringSubmatch(page, -1)
	for _, row := range rows[1:] { // The first row is the header.
		listed = append(listed, problems.Type(row[1]))
	}
	if !slices.Equal(listed, problems.Types) {
		t.Errorf("the template has the types %q, want %q", listed, problems.Types)
	}
	golden.Reference(t, "problems.md", page)
}

// expand executes a template in testdata. Most of its functions take the folder of a package and a constant
// expression, as in {{bytes "agent/scraper" "maxBody"}}. A duration without the type time.Duration is in seconds.
func expand(t *testing.T, name string) string {
	t.Helper()
	constants := newConstantReader()
	numeric := func(format func(float64) string) any {
		return func(folder, expr string) (string, error) {
			result, err := constants.eval(folder, expr)
			if err != nil {
				return "", err
			}
			value, _ := constant.Float64Val(result.Value)
			if result.Type.String() == "time.Duration" {
				value /= float64(time.Second)
			}
			return format(value), nil
		}
	}
	functions := template.FuncMap{
		"number":   numeric(formatNumber),
		"bytes":    numeric(formatBytes),
		"duration": numeric(formatSeconds),
		"percent":  numeric(func(share float64) string { return fmt.Sprintf("%.4g %%", 100*share) }),
		"text": func(folder, expr string) (string, error) {
			result, err := constants.eval(folder, expr)
			if err != nil {
				return "", err
			}
			return constant.StringVal(result.Value), nil
		},
		"flagDuration": flagDuration,
		"setting": func(folder, name string) string {
			values := manifestSettings(t, folder, name)
			return values[len(values)-1]
		},
		"firstSetting": func(folder, name string) string { return manifestSettings(t, folder, name)[0] },
	}
	parsed, err := template.New(name).Funcs(functions).ParseFiles("testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	var page strings.Builder
	if err := parsed.Execute(&page, nil); err != nil {
		t.Fatal(err)
	}
	return page.String()
}

// flagDuration formats the default of a flag of the agent, or else of the aggregator.
func flagDuration(name string) (string, error) {
	for _, config := range []cli.Config{new(agent.Config), &aggregator.Config{Cluster: new(cluster.Config)}} {
		fs := pflag.NewFlagSet("", pflag.ContinueOnError)
		config.AddFlags(fs)
		if f := fs.Lookup(name); f != nil {
			d, err := time.ParseDuration(f.DefValue)
			return formatSeconds(d.Seconds()), err
		}
	}
	return "", fmt.Errorf("there is no flag %s", name)
}

// manifestSettings returns the values that a file or folder in manifests gives to a flag or a field, in their order.
func manifestSettings(t *testing.T, folder, name string) (values []string) {
	t.Helper()
	setting := regexp.MustCompile(regexp.QuoteMeta(name) + `(?:=|: )(\w+)`)
	walk(t, "manifests/"+folder, ".yaml", func(path string) {
		for _, m := range setting.FindAllStringSubmatch(readText(t, path), -1) {
			values = append(values, m[1])
		}
	})
	if len(values) == 0 {
		t.Fatalf("manifests/%s does not set %s", folder, name)
	}
	return values
}

// formatNumber separates the thousands of a number with five digits or more.
func formatNumber(n float64) string {
	if n < 10_000 {
		return strconv.FormatFloat(n, 'f', -1, 64)
	}
	if isMultiple(n, 1e6) {
		return formatNumber(n/1e6) + " million"
	}
	digits := strconv.FormatFloat(n, 'f', 0, 64)
	for i := len(digits) - 3; i > 0; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	return digits
}

func formatBytes(n float64) string {
	switch {
	case isMultiple(n, 1<<20):
		return formatNumber(n/(1<<20)) + " MiB"
	case isMultiple(n, 1<<10):
		return formatNumber(n/(1<<10)) + " KiB"
	}
	return withUnit(n, "byte")
}

func formatSeconds(seconds float64) string {
	const minute, hour, day = 60, 3600, 24 * 3600
	switch {
	case seconds < 1:
		return formatNumber(1000*seconds) + " ms"
	case seconds > day && isMultiple(seconds, day):
		return withUnit(seconds/day, "day")
	case isMultiple(seconds, hour):
		return withUnit(seconds/hour, "hour")
	case isMultiple(seconds, minute):
		return withUnit(seconds/minute, "minute")
	}
	return formatNumber(seconds) + " s"
}

func withUnit(n float64, unit string) string {
	if n != 1 {
		unit += "s"
	}
	return formatNumber(n) + " " + unit
}

func isMultiple(n, unit float64) bool { return math.Mod(n, unit) == 0 }
