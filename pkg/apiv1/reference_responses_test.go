package apiv1

import (
	"cmp"
	"maps"
	"os"
	"path"
	"reflect"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/rollcall-metrics/rollcall/pkg/report/events"
	"github.com/rollcall-metrics/rollcall/pkg/testing/golden"
)

const descriptionsFile = "testdata/descriptions.yaml"

const responsesIntro = `# Responses of /api/v1

[The guide](../api.md) has examples, and [openapi.yaml](openapi.yaml) has the same fields as schemas. Unless a field states another unit,
times are in Unix seconds, CPU is in millicores, and memory is in bytes. A field in **bold** is always present.
Long lists are cut at their [limits](limits.md#http-api).

`

// A schemaHelp is an entry of [descriptionsFile].
type schemaHelp struct {
	Title  string            `json:"title"`
	About  string            `json:"about"`
	Fields map[string]string `json:"fields"`
	// Values describes the values of some fields.
	Values map[string]map[string]string `json:"values"`
}

func TestReferenceResponses(t *testing.T) {
	page := responsesIntro + golden.Header("routes", "response")
	var kinds []string
	for _, route := range Routes() {
		kinds = append(kinds, kindOf(route))
	}
	for _, kind := range slices.Compact(kinds) {
		title := strings.ToUpper(kind[:1]) + plural(kind)[1:]
		page += golden.Row(golden.Code("/api/v1/"+kind), sectionLink(title))
	}
	page += golden.Row("any that fails", sectionLink("Error"))

	records := recordsByTitle(describedSchemas(t))
	for _, help := range readDescriptions(t) {
		page += "\n## " + help.Title + "\n\n" + help.About + "\n"
		if help.Title != "Point" { // Its fields are in columns.md.
			page += "\n" + fieldTable(records[help.Title][0])
		}
		for _, field := range slices.Sorted(maps.Keys(help.Values)) {
			page += "\n" + golden.Header(golden.Code(field), "meaning")
			for _, value := range slices.Sorted(maps.Keys(help.Values[field])) {
				page += golden.Row(golden.Code(value), help.Values[field][value])
			}
		}
	}
	for _, eventType := range events.Types {
		if !strings.Contains(page, "\n| "+golden.Code(string(eventType))+" |") {
			t.Errorf("%s lacks the event type %s", descriptionsFile, eventType)
		}
	}
	golden.Reference(t, "responses.md", page)
}

func fieldTable(schema object) string {
	fields := schema["properties"].(object)
	required, _ := schema["required"].([]string)
	table := golden.Header("field", "type", "meaning")
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		field := fields[name].(object)
		label := golden.Code(name)
		if slices.Contains(required, name) {
			label = "**" + label + "**"
		}
		help, _ := field["description"].(string)
		table += golden.Row(label, typeText(field), help)
	}
	return table
}

func typeText(schema object) string {
	if target, ok := schema["$ref"].(string); ok {
		return sectionLink(path.Base(target))
	}
	if title, ok := schema["title"].(string); ok {
		return sectionLink(title)
	}
	if items, ok := schema["items"].(object); ok {
		return "list of " + typeText(items)
	}
	if values, ok := schema["additionalProperties"].(object); ok {
		return "map of " + typeText(values)
	}
	return schema["type"].(string)
}

func sectionLink(title string) string { return "[" + title + "](#" + strings.ToLower(title) + ")" }

func readDescriptions(t *testing.T) (all []schemaHelp) {
	t.Helper()
	text, err := os.ReadFile(descriptionsFile)
	if err != nil {
		t.Fatal(err)
	}
	if err := yaml.Unmarshal(text, &all); err != nil {
		t.Fatal(err)
	}
	return all
}

// describedSchemas returns [schemas] with the texts of [descriptionsFile]. Each field must have a description.
func describedSchemas(t *testing.T) object {
	t.Helper()
	all := schemas(t)
	for name, schema := range all {
		all[name] = titled(name, schema.(object))
	}
	records := recordsByTitle(all)
	for _, help := range readDescriptions(t) {
		if len(records[help.Title]) == 0 {
			t.Fatalf("%s: no schema has the title %s", descriptionsFile, help.Title)
		}
		if named, ok := all[help.Title].(object); ok {
			named["description"] = help.About
		}
		for _, schema := range records[help.Title] {
			help.describe(t, schema["properties"].(object))
		}
		delete(records, help.Title)
	}
	for title := range records {
		t.Errorf("%s lacks the schema %q", descriptionsFile, title)
	}
	return all
}

// describe adds the descriptions to the fields of a schema. OpenAPI 3.0 allows none beside a reference.
func (h schemaHelp) describe(t *testing.T, fields object) {
	t.Helper()
	for name, help := range h.Fields {
		field, ok := fields[name].(object)
		if !ok {
			t.Errorf("%s: %s has no field %s", descriptionsFile, h.Title, name)
			continue
		}
		fields[name] = described(field, help)
	}
	for name := range fields {
		field := fields[name].(object)
		if field["description"] == nil && field["$ref"] == nil {
			t.Errorf("%s lacks the field %s of %s", descriptionsFile, name, h.Title)
		}
	}
}

// recordsByTitle returns all schemas with fields, including nested ones. A Go type has one for each use.
func recordsByTitle(all object) map[string][]object {
	records := map[string][]object{}
	var visit func(object)
	visit = func(schema object) {
		if schema["properties"] != nil {
			title, _ := schema["title"].(string)
			records[title] = append(records[title], schema)
		}
		for _, value := range schema {
			if part, ok := value.(object); ok {
				visit(part)
			}
		}
	}
	visit(all)
	return records
}

// titleOf returns the title of a struct's schema. That is its name, unless the name is unclear without its package.
func titleOf(t reflect.Type) string {
	renamed := map[string]string{"growth.Container": "GrowingContainer", "top.Item": "TopItem", "top.Sum": "TopSum"}
	return cmp.Or(renamed[t.String()], t.Name())
}

func titled(title string, schema object) object {
	schema = maps.Clone(schema)
	schema["title"] = title
	return schema
}
