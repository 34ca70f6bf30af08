package eval

import (
	"strings"
	"testing"
)

func requestOf(fields string) string { return `{"operations":[{` + fields + `}]}` }

const rateFields = `"kind":"aggregate","function":"rate","window":60000000000`

func TestParseRequestRejects(t *testing.T) {
	for name, c := range map[string]struct{ body, want string }{
		"no operation":          {`{}`, "0 operations"},
		"many operations":       {`{"operations":[` + strings.Repeat(`{},`, MaxOperations) + `{}]}`, "257 operations"},
		"kind":                  {requestOf(`"kind":"drop"`), "unknown kind"},
		"negative window":       {requestOf(`"kind":"select","window":-1`), "negative"},
		"match operator":        {requestOf(`"kind":"list","matchers":[["a","<","b"]]`), "not one of"},
		"invalid expression":    {requestOf(`"kind":"list","matchers":[["a","=~","("]]`), "missing closing"},
		"huge expression":       {requestOf(`"kind":"list","matchers":[["a","!~","` + strings.Repeat("a{1000}b{999}", 100) + `"]]`), "counting repetitions"},
		"unsorted scope":        {requestOf(`"kind":"list","scope":{"namespaces":["b","a"]}`), "not sorted"},
		"many steps":            {requestOf(rateFields + `,"step":1000000,"end":11000`), "steps"},
		"overflowing steps":     {requestOf(rateFields + `,"step":1000000,"start":-9223372036854775808,"end":9223372036854775807`), "out of range"},
		"tiny step":             {requestOf(rateFields + `,"step":1`), "milliseconds"},
		"no window":             {requestOf(`"kind":"aggregate","function":"rate"`), "needs a function with a window"},
		"function":              {requestOf(`"kind":"aggregate","function":"ln","window":1`), `"ln"`},
		"top":                   {requestOf(rateFields + `,"top":101`), "top exceeds"},
		"metric of the summary": {requestOf(rateFields + `,"summary":true,"matchers":[["__name__","=","up"]]`), `no metric "up"`},
		"join without operator": {requestOf(rateFields + `,"join":{}`), "a join needs"},
		"families of a join":    {requestOf(rateFields + `,"operator":"sum","join":{}`), "selections of a join"},
		"operator":              {requestOf(rateFields + `,"operator":"stddev"`), "stddev"},
	} {
		t.Run(name, func(t *testing.T) {
			if _, err := ParseRequest([]byte(c.body)); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want %q", err, c.want)
			}
		})
	}
}

func FuzzRequest(f *testing.F) {
	f.Add(requestOf(rateFields + `,"start":1800000000000,"end":1800000120000,"step":15000000000,"operator":"avg","scope":{"allNamespaces":true}`))
	f.Add(requestOf(`"kind":"select","matchers":[["namespace","=~","s.*"]],"lookback":1000000000,"start":-9223372036854775808,"end":9223372036854775807,"scope":{"namespaces":["shop"]}`))
	f.Fuzz(func(t *testing.T, body string) {
		r, err := ParseRequest([]byte(body))
		if err != nil {
			return
		}
		if _, err := minutely("", "shop").Run(t.Context(), r, func(i int, record []byte) error { return NewMerger(r.Operations[i], 1e6).Add(record) }); err != nil {
			t.Error(err)
		}
	})
}
