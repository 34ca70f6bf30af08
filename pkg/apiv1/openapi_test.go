package apiv1

import (
	"maps"
	"os"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/capacity"
	"github.com/rollcall-metrics/rollcall/pkg/report/events"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/report/top"
)

// An object is a part of the OpenAPI document.
type object = map[string]any

// A parameter is a query parameter. on lists the routes that use it, by their third segment.
type parameter struct {
	name, on string
	schema   object
	example  any
	help     string
}

func parameters() []parameter {
	const all, series = "node pod namespace workload event top", "node pod namespace"
	text := func(value string) object { return object{"type": "string", "default": value} }
	oneOf := func(values ...string) object { return object{"type": "string", "enum": values, "default": values[0]} }
	flag := object{"type": "boolean", "default": false}
	return []parameter{
		{"window", all, typed("string"), "1h", "The length of the period, before now or `end`, or after `start`. The default is " +
			strings.TrimSuffix(defaultWindow.String(), "0s") + ", or 1h for events and `top`. For workloads it is the retention in whole days, but at least 24h and at most 14d."},
		{"start", all + " capacity", typed("string"), "1795230000", "The start of the period, inclusive: Unix seconds, RFC 3339 or [another form](../api.md#times-and-durations)."},
		{"end", all + " capacity growth volume", typed("string"), "2026-11-21T03:14:45Z", "The end of the period, inclusive, in the same forms. The default is now."},
		{"step", series + " top", typed("string"), "5m", "Return one point per step, with the timestamp of its start, instead of one per slot. " +
			"A step is a multiple of the resolution. A period has at most " + strconv.Itoa(maxSteps) + " steps, or " + strconv.Itoa(top.MaxSteps) + " for `top`."},
		{"agg", series, oneOf("mean", "max", "min", "last"), "max", "How the slots of a step are combined. For counters, `mean` returns the last value."},
		{"exact", series + " top", flag, true, "With `step`, exclude the slots before `start` from the first step. Except for `top`, also return the number of slots in each mean, such as `cpuCount`."},
		{"latest", series, flag, true, "Return only the newest point. It excludes `window`, `start`, `end`, `step` and `agg`."},
		{"metrics", series, text("cpu,memory"), "cpu,rss", "The [columns](columns.md), separated by commas. Counters cannot be summed."},
		{"sum", "pod", flag, true, "Return the sum of each pod's containers as its `metrics`, instead of the containers."},
		{"node", "pod event top problem volume", typed("string"), "node-1", "Query only this node. For problems, it excludes a namespace."},
		{"unsampled", "pod", flag, true, "For one pod, also list the pod or its containers if they have a state but no samples."},
		{"labelSelector", "pod top", typed("string"), "app=cart,tier!=test", "Return only the pods whose labels matched this [selector](../api.md#select-pods) in the period. Agents refuse it."},
		{"pod", "event problem", typed("string"), "cart", "Return only the events or problems of this pod. It needs a namespace."},
		{"pods", "growth volume", typed("string"), "shop/cart-0,data/db-0", "Return the containers or the claims of these pods, at most " + strconv.Itoa(MaxTrendPods) + "."},
		{"name", "event", typed("string"), "data-0", "Return only the events of the objects with this name, of any kind."},
		{"type", "event", typed("string"), "oom_kill,rollout", "Return only the events of these [types](responses.md#event), separated by commas."},
		{"workload", "pod event top problem health", typed("string"), "Deployment/cart", "Return only the pods, events, problems or health of the workload with this kind and name. Agents refuse it."},
		{"sort", "node pod", object{"type": "string", "enum": []string{"cpu", "memory"}}, "cpu", "Sort by the newest value, the highest first."},
		{"limit", "node pod event problem health volume", object{"type": "integer", "minimum": 1, "maximum": maxLimit}, 10, "Return at most this many items, up to " + strconv.Itoa(maxLimit) +
			". With `sort` or `q`, and for events, problems, health and volumes, the default is " + strconv.Itoa(defaultLimit) + ". `total` counts all items, or estimates them if `totalIsEstimate` is true."},
		{"continue", "node pod workload", typed("string"), "", "Return the [page](../api.md#pages) that follows the response with this `continue`. Only `limit`, `partial` and `timeout` may change between pages."},
		{"q", series + " workload top health", typed("string"), "cart", "Return only the items with this text in their name or, for pods and workloads, in `namespace/name`."},
		{"partial", all + " capacity problem health growth volume", text("allow"), "min:0.5", "With `deny`, fail with 503 unless every node responded. With `min:0.99`, fail unless that share did. Both fail if the period ends before the history."},
		{"timeout", all + " capacity problem health growth volume", typed("string"), "10s", "The time limit of the request, at most " + strings.TrimSuffix(maxTimeout.String(), "0s") +
			". An aggregator's default is `--request-timeout`, but at least " + workloadTimeout.String() + " for workloads, `top`, capacity, growth and volumes, and at least 2m for more than 26 hours."},
		{"namespace", "top", typed("string"), "shop", "Count only the pods of this namespace. Like `labelSelector` and `workload`, it is not for nodes."},
		{"sort", "top", oneOf("cpu", "memory", "name"), "memory", "Sort by this metric, the highest first, or by name."},
		{"by", "top", oneOf("last", "mean", "peak", "change"), "peak", "The [statistic](responses.md) to sort by."},
		{"also", "top", object{"type": "string"}, "cpu:mean,memory:peak", "Further orders of namespaces or workloads, each as `sort:by`. The response also has the first six items of each."},
		{"p95", "top", oneOf("slots", "means"), "means", "What the percentile of a namespace or workload is computed from."},
		{"limit", "top", object{"type": "integer", "minimum": 0, "maximum": maxLimit, "default": defaultLimit}, 0, "Return at most this many items, up to " +
			strconv.Itoa(maxLimit) + ", or all for 0. `total` counts all items."},
		{"agg", "top", oneOf("mean", "max"), "max", "Whether an item's points are its share of the sum's mean, or its maxima."},
		{"cached", "health", flag, true, "Return at once, with only the traffic that is in memory. That includes the workloads with errors."},
		{"window", "capacity", typed("string"), "6h", "The length of the period. The default is the same as for workloads."},
		{"step", "capacity", typed("string"), "5m", "The distance between points, a multiple of the resolution. A period has at most " +
			strconv.Itoa(capacity.MaxSteps) + " steps, and by default about " + strconv.Itoa(capacitySteps) + "."},
		{"nodeLabel", "capacity", typed("string"), "topology.kubernetes.io/zone", "Also return the groups of nodes that have the same value of this label."},
		{"namespaceLabel", "capacity", typed("string"), "team", "Add up the hours of the namespaces that have the same value of this label."},
		{"namespace", "capacity", typed("string"), "shop", "Return only the hours of this namespace, and no nodes."},
		{"node", "capacity", typed("string"), "node-1", "Count only this node and its pods. The result then has no `fit`."},
		{"history", "capacity", object{"type": "boolean", "default": true}, false, "With `false`, return only the end of the period, without points, means, a trend or hours. For the present, that needs no agent."},
		{"sort", "workload", object{"type": "string", "enum": []string{"cpu", "memory", "unusedCpu", "unusedMemory"}}, "unusedCpu",
			"Sort by the containers' highest `p95`, or by the sum of their `unused`, the highest first."},
		{"limit", "workload", object{"type": "integer", "minimum": 1, "maximum": MaxWorkloadLimit}, 10, "Return at most this many workloads, up to " + strconv.Itoa(MaxWorkloadLimit) +
			". With `sort` or `q`, the default is " + strconv.Itoa(defaultLimit) + ". It is required for a list of more than " + strconv.Itoa(maxUnpagedContainers) + " containers."},
		{"lowerLimits", "workload", flag, true, "Also recommend lower memory limits, and limits for containers that have none."},
		{"format", "workload", oneOf("json", "csv"), "csv", "The format of the response. `Accept: text/csv` also selects CSV."},
	}
}

// id is unique, although the top, capacity and workload routes give some names another meaning.
func (p parameter) id() string {
	isOfWorkloadOrder := p.on == "workload" && (p.name == "sort" || p.name == "limit")
	if p.on == "top" || p.on == "capacity" || isOfWorkloadOrder {
		return p.on + "-" + p.name
	}
	return p.name
}

func (p parameter) appliesTo(route string) bool {
	isOfCluster := route == "/api/v1/event" || route == "/api/v1/problem" || route == "/api/v1/health"
	if isOfCluster && (p.name == "pod" || p.name == "workload") {
		return false
	}
	if p.name == "continue" && (strings.Contains(route, ":node") || strings.Contains(route, ":pod")) {
		return false
	}
	if route == "/api/v1/problem/:namespace" && p.name == "node" {
		return false
	}
	return strings.Contains(" "+p.on+" ", " "+kindOf(route)+" ") && (p.name != "sum" || !strings.HasSuffix(route, ":container"))
}

func kindOf(route string) string { return strings.Split(route, "/")[3] }

func plural(kind string) string {
	if kind == "capacity" {
		return "capacities"
	}
	return kind + "s"
}

// summaries describes each of [Routes].
var summaries = map[string]string{
	"/api/v1/capacity":                        "Whether the requests fit the nodes, and the core-hours and GiB-hours of namespaces",
	"/api/v1/event":                           "What happened in the cluster, newest first",
	"/api/v1/event/:namespace":                "What happened in a namespace",
	"/api/v1/growth":                          "The containers of some pods whose memory grows steadily",
	"/api/v1/health":                          "The current state of all workloads, worst first",
	"/api/v1/health/:namespace":               "The current state of a namespace's workloads",
	"/api/v1/node":                            "All nodes",
	"/api/v1/node/:node":                      "One node",
	"/api/v1/namespace":                       "The number of pods and their total usage, for each namespace",
	"/api/v1/namespace/:namespace":            "The number of pods and their total usage, for one namespace",
	"/api/v1/pod":                             "All pods",
	"/api/v1/pod/:namespace":                  "The pods of a namespace",
	"/api/v1/pod/:namespace/:pod":             "One pod",
	"/api/v1/pod/:namespace/:pod/:container":  "One container",
	"/api/v1/problem":                         "What is wrong in the cluster now, worst first",
	"/api/v1/problem/:namespace":              "What is wrong in a namespace now",
	"/api/v1/retention":                       "How far the history reaches",
	"/api/v1/top/:level":                      "Statistics of `nodes`, `namespaces`, `workloads`, `pods` or `containers` over a period",
	"/api/v1/volume":                          "The claims and the nodes' file systems, the fullest first",
	"/api/v1/volume/:namespace":               "The claims of a namespace",
	"/api/v1/workload":                        "The requests, limits and usage of all workloads",
	"/api/v1/workload/:namespace":             "The requests, limits and usage of a namespace's workloads",
	"/api/v1/workload/:namespace/:kind/:name": "One workload, with its revisions",
}

// failures describes the error codes.
var failures = map[query.Code]string{
	query.Invalid:         "A parameter is invalid. The message names it.",
	Unauthorized:          "On port 8443, the token is missing or invalid.",
	query.Forbidden:       "The caller may not see this data.",
	query.NotFound:        "There is no such path or expected node. Or every node responded, and none has the pod, container or workload.",
	notAllowed:            "The method is neither GET nor HEAD.",
	query.TooManyRequests: "Too many large queries are running, or memory is short. See the header `Retry-After`.",
	query.Incomplete:      "Fewer nodes responded than `partial` requires, or the period ends before the history.",
	query.Unavailable:     "The query cannot be served now.",
}

var segment = regexp.MustCompile(`:(\w+)`)

func template(route string) string { return segment.ReplaceAllString(route, "{$1}") }

// openAPI returns the OpenAPI document of /api/v1.
func openAPI(t *testing.T) object {
	content := func(schema string) object { return object{"application/json": object{"schema": ref(schema)}} }
	shared, paths := object{}, object{}
	for _, p := range parameters() {
		shared[p.id()] = object{"name": p.name, "in": "query", "description": p.help, "schema": p.schema, "example": p.example}
	}
	for _, route := range Routes() {
		list := []object{}
		id := plural(kindOf(route))
		body := content(strings.ToUpper(id[:1]) + id[1:])
		for _, m := range segment.FindAllStringSubmatch(route, -1) {
			schema := typed("string")
			if m[1] == "level" {
				schema["enum"] = []top.Level{top.Nodes, top.Namespaces, top.Workloads, top.Pods, top.Containers}
			}
			list = append(list, object{"name": m[1], "in": "path", "required": true, "schema": schema})
			id = kindOf(route) + "s-by-" + m[1]
		}
		for _, p := range parameters() {
			if p.appliesTo(route) {
				list = append(list, object{"$ref": "#/components/parameters/" + p.id()})
			}
		}
		responses := object{
			"200":     object{"description": "The result. `coverage` lists the nodes that it lacks.", "content": body},
			"default": object{"$ref": "#/components/responses/Error"},
		}
		switch kindOf(route) {
		case "workload":
			body["text/csv"] = object{"schema": typed("string")}
		case "retention":
			responses["200"] = object{"description": "The result.", "content": body}
		case "node", "namespace", "pod":
			responses["304"] = object{"description": "The `ETag` in `If-None-Match` is current."}
		}
		paths[template(route)] = object{"get": object{"operationId": id, "summary": summaries[route], "parameters": list, "responses": responses}}
	}
	return object{
		"openapi":  "3.0.3",
		"info":     object{"title": "Rollcall", "version": "v1", "description": "Generated by `make reference`. docs/api.md is the guide to this API."},
		"servers":  []object{{"url": "http://127.0.0.1:8000", "description": "The demo, or kubectl port-forward to an aggregator"}},
		"security": []object{{}, {"token": []string{}}},
		"paths":    paths,
		"components": object{
			"parameters": shared, "schemas": describedSchemas(t),
			"responses":       object{"Error": object{"description": "An error. http.md lists the codes and their statuses.", "content": content("Error")}},
			"securitySchemes": object{"token": object{"type": "http", "scheme": "bearer", "description": "A Kubernetes token, on port 8443"}},
		},
	}
}

// schemas returns the schemas by name. Those that the renderer writes without a Go type are
// spelled out, and TestResponsesMatchOpenAPI checks them.
func schemas(t *testing.T) object {
	text, number := typed("string"), typed("integer")
	points, missing := array(ref("Point")), array(ref("Missing"))
	point := object{"timestamp": described(number, "The start of the slot or step, in Unix seconds.")}
	for _, c := range columns() {
		point[c[0]] = described(number, c[3]+" Unit: "+c[1]+". Of: "+c[2]+".")
		point[c[0]+"Count"] = described(number, "With exact=true, the number of slots in the mean.")
	}
	container := schemaOf(reflect.TypeFor[Container]())["properties"].(object)
	maps.Copy(container, object{"metrics": points, "starts": described(array(number), "The container's start times, in Unix seconds.")})
	pod := schemaOf(reflect.TypeFor[PodState]())["properties"].(object)
	maps.Copy(pod, object{"namespace": text, "name": text, "node": text, "metrics": points, "containers": array(ref("Container"))})
	var names []string
	for _, o := range outcomes(t) {
		names = append(names, o[0])
	}
	list := func(field, item string) object {
		return record(object{field: array(ref(item)), "total": number, "coverage": ref("Coverage")}, field, "coverage")
	}
	pods, workloads := list("pods", "Pod"), list("workloads", "Workload")
	nodes := list("nodes", "Node")
	for _, paged := range []object{nodes, pods} {
		maps.Copy(paged["properties"].(object), object{"continue": text, "totalIsEstimate": typed("boolean")})
	}
	pods["properties"].(object)["stateError"] = text
	maps.Copy(workloads["properties"].(object), object{"podsGuessed": number, "podsUnassigned": number, "recommendationRule": text, "throttlingUnknown": text})
	maps.Copy(workloads["properties"].(object), object{"sum": schemaOf(reflect.TypeFor[Sum]()), "namespaces": schemaOf(reflect.TypeFor[[]NamespaceSum]())})
	workloads["properties"].(object)["continue"] = text
	workloads["properties"].(object)["trafficWarnings"] = array(text)
	workloads["properties"].(object)["trafficFailed"] = described(object{"type": "boolean"}, "Whether reading the traffic has failed, so that another request may succeed.")
	growing := schemaOf(reflect.TypeFor[GrowthList]())["properties"].(object)
	growing["coverage"] = ref("Coverage")
	fitting := schemaOf(reflect.TypeFor[Capacity]())["properties"].(object)
	fitting["coverage"] = ref("Coverage")
	ranking := schemaOf(reflect.TypeFor[top.Result]())["properties"].(object)
	ranking["coverage"] = ref("Coverage")
	wrong := schemaOf(reflect.TypeFor[problems.List]())["properties"].(object)
	wrong["coverage"] = ref("Coverage")
	states := schemaOf(reflect.TypeFor[HealthList]())["properties"].(object)
	states["coverage"] = ref("Coverage")
	// These two schemas list only the fields of coverage.Absence that apply to them.
	unwatched := record(object{"node": text, "kind": text, "from": number, "to": number, "why": text}, "from", "to", "why")
	uncollected := record(object{"source": text, "node": text, "from": number, "to": number, "why": text, "error": text}, "source", "from", "to", "why")
	return object{
		"Capacities": record(fitting, "from", "to", "hours", "coverage"),

		"Problems": record(wrong, "problems", "total", "counts", "coverage"),
		"Healths":  record(states, "health", "total", "critical", "warning", "coverage"),
		"Growths":  record(growing, "containers", "coverage"),
		"Volumes":  record(object{"volumes": array(ref("Volume")), "total": number, "coverage": ref("Coverage")}, "volumes", "total", "coverage"),
		"Volume":   schemaOf(reflect.TypeFor[Volume]()),
		"Tops":     record(ranking, "items", "total", "coverage"),
		"Nodes":    nodes, "Pods": pods, "Namespaces": list("namespaces", "Namespace"), "Workloads": workloads,
		"Node":       record(object{"name": text, "allocatable": schemaOf(reflect.TypeFor[Amounts]()), "metrics": points}, "name", "metrics"),
		"Pod":        record(pod, "namespace", "name", "node"),
		"Container":  record(container, "name", "metrics"),
		"Namespace":  record(object{"name": text, "pods": number, "metrics": points}, "name", "pods", "metrics"),
		"Retentions": schemaOf(reflect.TypeFor[Retention]()),
		"Workload":   schemaOf(reflect.TypeFor[Workload]()),
		"Events":     list("events", "Event"), "Event": schemaOf(reflect.TypeFor[events.Event]()),
		"Point": record(point, "timestamp"),
		"Coverage": record(object{
			"expected": number, "asked": number, "answered": number, "complete": typed("boolean"),
			"missing": missing, "notListed": object{"type": "object", "additionalProperties": number},
			"behind": missing, "behindNotListed": number, "gaps": missing, "gapsNotListed": number,
			"gapPeriods":  array(titled("GapPeriod", record(object{"from": number, "to": number}, "from", "to"))),
			"unsupported": schemaOf(reflect.TypeFor[[]coverage.Unsupported]()), "unsupportedNotListed": number, "leftOut": array(text),
			"fromCopies": number, "lost": array(ref("Lost")), "lostNotListed": number, "lostNodes": number, "knownSince": number,
			"unwatched": array(titled("Unwatched", unwatched)), "unwatchedNotListed": number,
			"uncollected": array(titled("Uncollected", uncollected)), "uncollectedNotListed": number,
		}, "expected", "asked", "answered", "complete", "missing"),
		"Missing": record(object{
			"node": text, "outcome": object{"type": "string", "enum": names}, "elapsedMs": number, "ageSeconds": number, "copyUntil": number, "error": text,
		}, "node", "outcome", "elapsedMs"),
		"Lost": record(object{
			"node": text, "from": number, "to": number,
			"why":   object{"type": "string", "enum": []string{coverage.NoCopy, coverage.HoldersGone, coverage.PowerLoss, coverage.NoRoom, coverage.Expired, coverage.NoAgent, coverage.WrongClock}},
			"error": object{"type": "string"},
		}, "node", "from", "to", "why"),
		"Error": record(object{"error": titled("ErrorDetail", record(object{"code": text, "reason": text, "parameter": text, "message": text}, "code", "message")), "coverage": ref("Coverage")}, "error"),
	}
}

// columns returns the name, unit, kinds and meaning of each column.
func columns() (all [][4]string) {
	for m := range model.NumMetrics {
		if d := m.Describe(); d.Of != model.Volumes { // /api/v1 has no volumes
			unit := d.APIUnit.Name
			if d.Counter && m != model.Measured {
				unit += ", counter"
			}
			all = append(all, [4]string{d.API, unit, (d.Of & model.AllKinds).String(), strings.ToUpper(d.Help[:1]) + d.Help[1:] + "."})
		}
	}
	return all
}

// outcomes returns each coverage.Outcome with its comment.
func outcomes(t *testing.T) (all [][2]string) {
	source, err := os.ReadFile("../query/coverage/coverage.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range regexp.MustCompile(`// \w+ means that ((?:.*\n\t//)*.*)\n\t\w+ Outcome = "(\w+)"`).FindAllStringSubmatch(string(source), -1) {
		all = append(all, [2]string{m[2], strings.ToUpper(m[1][:1]) + strings.ReplaceAll(m[1][1:], "\n\t//", "")})
	}
	if n := strings.Count(string(source), ` Outcome = "`); n != len(all) || n == 0 {
		t.Fatalf("%d of %d outcomes have a comment of the form \"X means that\"", len(all), n)
	}
	return all
}

// schemaOf returns the schema of a type's JSON encoding.
func schemaOf(t reflect.Type) object {
	switch t.Kind() {
	case reflect.Pointer:
		return schemaOf(t.Elem())
	case reflect.Slice:
		items := schemaOf(t.Elem())
		if t.Elem().Kind() == reflect.Pointer {
			items["nullable"] = true
		}
		return array(items)
	case reflect.Map:
		return object{"type": "object", "additionalProperties": schemaOf(t.Elem())}
	case reflect.Struct:
		fields, required := object{}, []string(nil)
		for _, f := range reflect.VisibleFields(t) {
			name, _, optional := strings.Cut(f.Tag.Get("json"), ",")
			if f.Anonymous || !f.IsExported() || name == "-" {
				continue
			}
			if fields[name] = schemaOf(f.Type); !optional {
				required = append(required, name)
			}
		}
		return titled(titleOf(t), record(fields, required...))
	case reflect.String:
		return typed("string")
	case reflect.Bool:
		return typed("boolean")
	case reflect.Float64:
		return typed("number")
	}
	return typed("integer")
}

func typed(name string) object {
	if name == "integer" {
		return object{"type": name, "format": "int64"}
	}
	return object{"type": name}
}

func ref(name string) object    { return object{"$ref": "#/components/schemas/" + name} }
func array(items object) object { return object{"type": "array", "items": items} }

func record(fields object, required ...string) object {
	if len(required) == 0 {
		return object{"type": "object", "properties": fields}
	}
	return object{"type": "object", "properties": fields, "required": required}
}

func described(schema object, help string) object {
	schema = maps.Clone(schema)
	schema["description"] = help
	return schema
}
