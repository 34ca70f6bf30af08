package released

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"testing"
)

// Missing compares two versions of a JSON document. It describes a value that
// was removed or changed, or returns "" if there is none. New object fields are
// allowed, but new array elements are not.
func Missing(t testing.TB, was, is []byte) string {
	t.Helper()
	var a, b any
	if err := json.Unmarshal(was, &a); err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(is, &b); err != nil {
		return fmt.Sprintf("it is no longer JSON: %v", err)
	}
	return missing("", a, b)
}

func missing(path string, was, is any) string {
	switch was := was.(type) {
	case map[string]any:
		if is, ok := is.(map[string]any); ok {
			for name, v := range was {
				if _, ok := is[name]; !ok {
					return fmt.Sprintf("%s.%s is gone", path, name)
				}
				if m := missing(path+"."+name, v, is[name]); m != "" {
					return m
				}
			}
			return ""
		}
	case []any:
		if is, ok := is.([]any); ok && len(is) == len(was) {
			for i := range was {
				if m := missing(fmt.Sprintf("%s[%d]", path, i), was[i], is[i]); m != "" {
					return m
				}
			}
			return ""
		}
	}
	if reflect.DeepEqual(was, is) {
		return ""
	}
	return fmt.Sprintf("%s was %v, is %v", path, was, is)
}

// MissingInLines is like [Missing] for texts with one JSON value on each line.
func MissingInLines(t testing.TB, was, is []byte) string {
	t.Helper()
	asArray := func(text []byte) []byte {
		return fmt.Appendf(nil, "[%s]", bytes.ReplaceAll(bytes.TrimSpace(text), []byte("\n"), []byte(",")))
	}
	return Missing(t, asArray(was), asArray(is))
}
