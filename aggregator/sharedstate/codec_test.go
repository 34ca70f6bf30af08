package sharedstate

import "testing"

func TestDecode(t *testing.T) {
	type document struct {
		Name   string
		Format int
	}
	const text = `{"Name":"a","Format":1}`
	content := Compress([]byte(text))
	for name, c := range map[string]struct {
		content []byte
		limit   int
		want    document
		fails   bool
	}{
		"at the limit":     {content: content, limit: len(text), want: document{"a", 1}},
		"beyond the limit": {content: content, limit: len(text) - 1, fails: true},
		"truncated":        {content: content[:len(content)-1], limit: 100, fails: true},
		"not compressed":   {content: []byte(text), limit: 100, fails: true},
		"a later format":   {content: Compress([]byte(`{"Name":[],"Format":2}`)), limit: 100, want: document{Format: 2}, fails: true},
	} {
		t.Run(name, func(t *testing.T) {
			var got document
			err := Decode(c.content, int64(c.limit), &got)
			if got != c.want || (err != nil) != c.fails {
				t.Errorf("got %+v, %v; want %+v", got, err, c.want)
			}
		})
	}
}
