package rule

import (
	"maps"
	"regexp"
	"slices"
)

// maxUnloadedBytes limits the names that remain of a file or object whose rules are not kept. It suffices for about 200 names.
const maxUnloadedBytes = 16 << 10

// An Unloaded is a recording rule that may exist, but is not loaded. The zero value stands for any rule.
type Unloaded struct {
	// Name is empty if it is unknown. Namespace is as in [Group].
	Name, Namespace string
	// Labels is nil if they are unknown.
	Labels map[string]string
}

func unknownRules() []Unloaded { return []Unloaded{{}} }

// recordField matches the field "record" in YAML or JSON, even if the text is invalid. Its group is the name, and is empty if the
// value is not plain text.
var recordField = regexp.MustCompile(`(?m)(?:^[ \t-]*|[{,][ \t]*)["']?record["']?[ \t]*:[ \t]*(?:["']?([\w:.-]+)(?:["',}\s]|$))?`)

// unloadedIn returns the recording rules in a text that has failed to load. It omits the names that an earlier version still supplies.
func unloadedIn(text []byte, inUse []Group) []Unloaded {
	supplied := map[string]bool{}
	for _, u := range recordsOf(inUse) {
		supplied[u.Name] = true
	}
	var found []Unloaded
	for _, match := range recordField.FindAllSubmatch(text, maxTrustedRules+1) {
		found = append(found, Unloaded{Name: string(match[1])})
	}
	if len(found) > maxTrustedRules {
		return unknownRules()
	}
	return onlyNames(slices.DeleteFunc(found, func(u Unloaded) bool { return supplied[u.Name] }))
}

// refused returns the version without its rules.
func (v version) refused(err error) version {
	return version{err: err, unloaded: append(recordsOf(v.groups), v.unloaded...)}
}

func recordsOf(groups []Group) (all []Unloaded) {
	for _, g := range groups {
		for _, r := range g.Rules {
			if r.Record != "" {
				all = append(all, Unloaded{Name: r.Record, Labels: r.Labels})
			}
		}
	}
	return all
}

// onlyNames returns one rule for each name, within [maxUnloadedBytes].
func onlyNames(rules []Unloaded) (all []Unloaded) {
	names := map[string]bool{}
	for _, u := range rules {
		names[u.Name] = true
	}
	bytes := 0
	for _, name := range slices.Sorted(maps.Keys(names)) {
		all = append(all, Unloaded{Name: name})
		bytes += entryBytes + len(name)
	}
	if bytes > maxUnloadedBytes {
		return unknownRules()
	}
	return all
}
