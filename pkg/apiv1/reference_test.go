package apiv1

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"k8s.io/kube-openapi/pkg/validation/spec"
	"k8s.io/kube-openapi/pkg/validation/strfmt"
	"k8s.io/kube-openapi/pkg/validation/validate"
	"sigs.k8s.io/yaml"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/testing/golden"
)

func TestReferenceAPI(t *testing.T) {
	document, err := yaml.Marshal(openAPI(t))
	if err != nil {
		t.Fatal(err)
	}
	golden.Reference(t, "openapi.yaml", string(document))

	page := "# Routes and parameters of /api/v1\n\n[The guide](../api.md) has examples, and [openapi.yaml](openapi.yaml) the schemas of the responses.\n" +
		"\n## Routes\n\n" + golden.Header("GET", "returns")
	for _, route := range Routes() {
		page += golden.Row(golden.Code(template(route)), summaries[route])
	}
	page += "\n## Parameters\n\nA duration is a number of seconds, or a text such as `90s` or `1d12h`. An unknown or repeated parameter is an error.\n\n" +
		golden.Header("parameter", "routes", "values", "default", "meaning")
	for _, p := range parameters() {
		values, _ := p.schema["enum"].([]string)
		page += golden.Row(golden.Code(p.name), strings.ReplaceAll(p.on, " ", ", "), cmp.Or(golden.Code(values...), p.schema["type"].(string)),
			golden.Code(fmt.Sprint(cmp.Or[any](p.schema["default"], ""))), p.help)
	}
	page += "\n## Outcomes\n\nThe [coverage](../missing-data.md#coverage) has an outcome for each node that it lists.\n\n" + golden.Header("outcome", "meaning")
	for _, o := range outcomes(t) {
		page += golden.Row(golden.Code(o[0]), o[1])
	}
	page += "\n## Errors\n\n" + golden.Header("status", "code", "meaning")
	for _, code := range slices.SortedFunc(maps.Keys(failures), func(a, b query.Code) int { return cmp.Or(status(a)-status(b), cmp.Compare(a, b)) }) {
		page += golden.Row(strconv.Itoa(status(code)), golden.Code(string(code)), failures[code])
	}
	golden.Reference(t, "http.md", page)

	measurement, err := os.ReadFile("testdata/measurement.md")
	if err != nil {
		t.Fatal(err)
	}
	page = "# Columns of /api/v1\n\nSelect columns with the parameter `metrics`.\n\n" +
		golden.Header("column", "unit", "of", "meaning")
	for _, c := range columns() {
		page += golden.Row(golden.Code(c[0]), c[1], c[2], c[3])
	}
	golden.Reference(t, "columns.md", page+"\n## How they are measured\n\n"+string(measurement))
}

// request sends a request to a handler with all optional features.
func request(source *fake, route, parameters string) *httptest.ResponseRecorder {
	path := strings.NewReplacer(":node", "node-1", ":namespace", "shop", ":pod", "cart", ":container", "cart", ":level", "pods", ":kind", "Deployment", ":name", "cart").Replace(route)
	w := httptest.NewRecorder()
	New(Config{
		Resolution: 15 * time.Second, Timeout: 5 * time.Second, Workload: new(someWorkloads), Event: someEvents{}, Top: someRankings{}, Problem: new(someProblems), Health: new(someHealth),
		Growth:      someTrends{},
		Volume:      someTrends{},
		Capacity:    someCapacities{},
		Allocatable: func(string) model.Resources { return model.Resources{CPU: 4e9, Memory: 1 << 30} },
		Pod:         &someStates{pod: crashing(), err: errors.New("1 node did not respond"), selected: []string{"cart"}},
	}, source).ServeHTTP(w, httptest.NewRequest(http.MethodGet, path+"?"+parameters, nil))
	return w
}

// The document has the handler's routes, and each route accepts exactly its parameters.
func TestParametersMatchOpenAPI(t *testing.T) {
	if got := slices.Sorted(maps.Keys(summaries)); !slices.Equal(got, Routes()) {
		t.Errorf("summaries has the routes %q, want %q", got, Routes())
	}
	source, err := os.ReadFile("params.go")
	if err != nil {
		t.Fatal(err)
	}
	parsed := slices.Concat(seriesParameters, workloadParameters, topParameters, eventParameters, problemParameters, volumeParameters, capacityParameters)
	for _, m := range regexp.MustCompile(`case "(.*)":`).FindAllStringSubmatch(string(source), -1) {
		parsed = append(parsed, strings.Split(m[1], `", "`)...)
	}
	for _, p := range parameters() {
		parsed = slices.DeleteFunc(parsed, func(name string) bool { return name == p.name })
		values, _ := p.schema["enum"].([]string)
		for _, route := range Routes() {
			namesake := func(o parameter) bool { return o.name == p.name && o.on != p.on }
			if (p.on == "top") != (kindOf(route) == "top") && slices.ContainsFunc(parameters(), namesake) {
				continue
			}
			replaces := func(o parameter) bool { return namesake(o) && o.appliesTo(route) }
			isOfWorkloads := p.on == "workload" && slices.ContainsFunc(parameters(), namesake)
			if !p.appliesTo(route) && (isOfWorkloads || slices.ContainsFunc(parameters(), replaces)) {
				continue
			}
			ignored := kindOf(route) == "namespace" && slices.Contains([]string{"sort", "limit", "sum", "node", "unsampled"}, p.name)
			path := route
			if p.name == "also" { // It is only for groups.
				path = strings.Replace(route, ":level", "namespaces", 1)
			}
			for _, value := range append(values, fmt.Sprint(p.example)) {
				w := request(fleet(t), path, p.name+"="+value)
				if accepted := w.Code != http.StatusBadRequest; accepted != (p.appliesTo(route) || ignored) {
					t.Errorf("%s?%s=%s: status %d contradicts the document: %s", route, p.name, value, w.Code, w.Body)
				}
			}
		}
	}
	if len(parsed) > 0 {
		t.Errorf("the document lacks the parameters %q", parsed)
	}
}

func TestResponsesMatchOpenAPI(t *testing.T) {
	all := schemas(t)
	check := func(name string, body []byte) error {
		var schema spec.Schema
		var value any
		encoded, err := json.Marshal(closed(ref(name), all))
		if err = cmp.Or(err, json.Unmarshal(encoded, &schema), json.Unmarshal(body, &value)); err != nil {
			t.Fatal(err)
		}
		return validate.AgainstSchema(&schema, value, strfmt.Default)
	}
	if check("Point", []byte(`{"timestamp":1,"unknown":1}`)) == nil {
		t.Error("an undocumented field is valid")
	}
	// A coverage with all fields.
	many := slices.Repeat([]coverage.Missing{{Node: "node-2", Outcome: coverage.Stale, Age: time.Minute, Err: "late"}}, coverage.MaxListed+1)
	full := coverage.Coverage{Missing: many, Behind: many, Gaps: many, Unsupported: make([]coverage.Unsupported, len(many)), LeftOut: []string{"nodes"}}
	if err := check("Coverage", full.AppendJSON(nil)); err != nil {
		t.Error(err)
	}
	for _, route := range Routes() {
		kind := kindOf(route)
		for _, more := range []string{"", "&step=1m&exact=true", "&metrics=cpu,networkRx", "&sum=true", "&sort=cpu", "&partial=deny", "&unknown=1"} {
			source := fleet(t)
			if kind == "node" {
				source = nodeFleet(t)
			}
			period := span
			if slices.Contains([]string{"problem", "health", "retention", "growth", "volume"}, kind) {
				period = ""
			}
			w, name := request(source, route, period+more), strings.ToUpper(kind[:1])+plural(kind)[1:]
			if w.Code != http.StatusOK && more != "" {
				name = "Error"
			}
			if err := check(name, w.Body.Bytes()); err != nil {
				t.Errorf("%s?%s: %v\n%s", route, more, err, w.Body)
			}
		}
	}
}

// closed returns a schema without references, which rejects fields that it does not list.
func closed(schema, all object) object {
	if name, ok := schema["$ref"].(string); ok {
		return closed(all[strings.TrimPrefix(name, "#/components/schemas/")].(object), all)
	}
	schema = maps.Clone(schema)
	for key, value := range schema {
		if part, ok := value.(object); ok {
			schema[key] = closed(part, all)
		}
	}
	if schema["properties"] != nil {
		schema["additionalProperties"] = false
	}
	return schema
}
