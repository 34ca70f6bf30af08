package remotewrite

import (
	"cmp"
	"encoding/json"
	"testing"
)

func TestOrderOfGroups(t *testing.T) {
	sorted := []Group{
		{}, {Shard: 2}, {Shard: 10}, {Part: 1}, {Name: "09"}, {Name: "10"},
		{Namespace: "bank", Name: "web"}, {Namespace: "shop", Name: "cart"}, {Namespace: "shop", Name: "pay"},
	}
	for i, a := range sorted {
		for j, b := range sorted {
			if got, want := a.Compare(b), cmp.Compare(i, j); got != want {
				t.Errorf("%+v compared with %+v is %d, want %d", a, b, got, want)
			}
		}
	}
}

// An agent that is updated or rolled back within a batch continues after the same group.
func TestGroupIsStoredAsReleased(t *testing.T) {
	for name, c := range map[string]struct {
		group  Group
		stored string
	}{
		"node":   {Group{}, `{"Namespace":"","Name":"","UID":""}`},
		"pod":    {Group{Namespace: "shop", Name: "cart"}, `{"Namespace":"shop","Name":"cart","UID":""}`},
		"metric": {Group{Name: "node_load1"}, `{"Namespace":"","Name":"node_load1","UID":""}`},
	} {
		t.Run(name, func(t *testing.T) {
			want := `{"store":"s","sent":60,"to":120,"after":` + c.stored + `}`
			got, err := json.Marshal(Mark{Store: "s", Sent: 60, To: 120, After: &c.group})
			if err != nil || string(got) != want {
				t.Errorf("the mark is stored as %s, want %s (%v)", got, want, err)
			}
			var loaded Mark
			if err := json.Unmarshal([]byte(want), &loaded); err != nil {
				t.Fatal(err)
			}
			if loaded.After == nil || *loaded.After != c.group {
				t.Errorf("the loaded group is %+v, want %+v", loaded.After, c.group)
			}
		})
	}
}
