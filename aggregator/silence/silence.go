// Package silence defines the silences that hold back the notifications of alerts.
//
// A silence is an annotation of a Kubernetes object. It therefore outlasts the aggregators, and only a user who may
// patch the object can set or end it. An [Index] holds the silences of the watched objects, and matches alerts.
package silence

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// Prefix begins the key of an annotation with a silence. The rest of the key is the silence's ID.
const Prefix = "silence.rollcall/"

const (
	// MaxBytes limits the value of an annotation.
	MaxBytes = 1024
	// maxPerObject limits the annotations that are read of an object, and maxPerPod those of a pod, of which a
	// template makes many.
	maxPerObject, maxPerPod = 32, 4
	// never is the end of a permanent silence.
	never = "never"
)

// A Scope widens a silence beyond its object.
type Scope string

const (
	// OfObject covers the alerts of the object, and those of its pods.
	OfObject Scope = ""
	// OfNamespace covers all alerts of the object's namespace. It is for users who may not patch the Namespace. It
	// is not valid on a pod, because a kubelet may create one in any namespace.
	OfNamespace Scope = "namespace"
	// OfCluster covers all alerts. It is valid only on Rollcall's own Namespace.
	OfCluster Scope = "cluster"
)

// A Silence is one annotation.
type Silence struct {
	ID string `json:"id,omitempty"`
	// Object has the annotation. Its UID is empty.
	Object state.Ref `json:"object,omitzero"`
	Scope  Scope     `json:"scope,omitempty"`
	// Alert is the name of the silenced alerts, or empty for all. The silence covers their twins too.
	Alert string `json:"alert,omitempty"`
	// Until is zero if the silence is permanent.
	Until  time.Time `json:"until,omitzero"`
	Reason string    `json:"reason,omitempty"`
	// Error is the reason why the annotation is invalid. Such a silence matches no alert.
	Error string `json:"error,omitempty"`
}

// A value is the JSON in an annotation.
type value struct {
	Alert  string `json:"alert,omitempty"`
	Scope  Scope  `json:"scope,omitempty"`
	Until  string `json:"until"`
	Reason string `json:"reason"`
}

// Annotation returns the key and the value that set the silence.
func (s *Silence) Annotation() (key, text string) {
	v := value{Alert: s.Alert, Scope: s.Scope, Until: never, Reason: s.Reason}
	if !s.Until.IsZero() {
		v.Until = s.Until.UTC().Format(time.RFC3339)
	}
	encoded, _ := json.Marshal(v) // cannot fail for strings
	return Prefix + s.ID, string(encoded)
}

// Expired reports whether the silence has ended by itself.
func (s *Silence) Expired(now time.Time) bool { return !s.Until.IsZero() && !now.Before(s.Until) }

// Target returns the object whose alerts the silence covers. It is zero for the whole cluster.
func (s *Silence) Target() state.Ref {
	switch {
	case s.Scope == OfCluster:
		return state.Ref{}
	case s.Scope == OfNamespace && s.Object.Kind != state.KindNamespace:
		return state.Ref{Kind: state.KindNamespace, Name: s.Object.Namespace}
	}
	return s.Object
}

// Namespace returns the namespace whose alerts the silence covers, or "" if it is not limited to one.
func (s *Silence) Namespace() string {
	target := s.Target()
	if target.Kind == state.KindNamespace {
		return target.Name
	}
	return target.Namespace
}

// Limit returns the number of silences that an object of a kind may have, including the expired ones.
func Limit(kind state.Kind) int {
	if kind == state.KindPod {
		return maxPerPod
	}
	return maxPerObject
}

// Parse returns the silences in the annotations of an object, sorted by ID. They include the invalid and the
// expired ones. One error stands for those beyond the limit. home is Rollcall's namespace.
func Parse(object state.Ref, annotations map[string]string, home string) (all []Silence) {
	object.UID = ""
	var ids []string
	for key := range annotations {
		if id, ok := strings.CutPrefix(key, Prefix); ok {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	limit := Limit(object.Kind)
	for _, id := range ids[:min(len(ids), limit)] {
		s := Silence{ID: id, Object: object}
		if err := s.parse(annotations[Prefix+id], home); err != nil {
			s = Silence{ID: id, Object: object, Error: err.Error()}
		}
		all = append(all, s)
	}
	if len(ids) > limit {
		why := fmt.Sprintf("a %s may have %d silences, and this one has %d", object.Kind, limit, len(ids))
		all = append(all, Silence{ID: ids[limit], Object: object, Error: why})
	}
	return all
}

func (s *Silence) parse(text, home string) error {
	if len(text) > MaxBytes {
		return fmt.Errorf("the annotation is longer than %d bytes", MaxBytes)
	}
	var v value
	in := json.NewDecoder(strings.NewReader(text))
	in.DisallowUnknownFields() // A misspelt alert would silence all alerts.
	if err := in.Decode(&v); err != nil || !json.Valid([]byte(text)) {
		return errors.New("the annotation is not a JSON object with the strings until and reason, and optionally alert and scope")
	}
	s.Alert, s.Scope, s.Reason = strings.TrimSpace(v.Alert), v.Scope, strings.TrimSpace(v.Reason)
	if v.Until != never {
		until, err := time.Parse(time.RFC3339, v.Until)
		if err != nil || until.Unix() <= 0 || until.UTC().Year() > 9999 {
			return errors.New(`until must be a time such as 2027-01-31T18:00:00Z, or "never"`)
		}
		s.Until = until.UTC()
	}
	isNamespace := s.Object.Kind == state.KindNamespace
	switch {
	case s.Reason == "":
		return errors.New("the reason is missing")
	case !slices.Contains([]Scope{OfObject, OfNamespace, OfCluster}, s.Scope):
		return errors.New("scope must be namespace or cluster")
	case s.Scope == OfNamespace && (s.Object.Namespace == "" && !isNamespace || s.Object.Kind == state.KindPod):
		return errors.New("the scope namespace needs an object in a namespace, other than a pod")
	case s.Scope == OfCluster && (!isNamespace || s.Object.Name != home):
		return errors.New("the scope cluster is valid only on Rollcall's own Namespace")
	}
	return nil
}
