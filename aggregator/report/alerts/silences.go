package alerts

import (
	"context"
	"slices"

	"github.com/rollcall-metrics/rollcall/aggregator/silence"
)

// maxSilences limits the silences of a response. An annotation in a pod template is on each pod.
const maxSilences = 1000

// Silences is the data of /api/v1/silences.
type Silences struct {
	Silences []silence.Silence `json:"silences"`
	// Total counts the silences before the limit was applied.
	Total int `json:"total,omitempty"`
	// Enabled reports whether alerts are on.
	Enabled bool `json:"enabled,omitempty"`
	// Alertmanager is set if alerts also go to an Alertmanager, in which these silences may have no effect.
	Alertmanager bool `json:"alertmanager,omitempty"`
	// AlertmanagerDiffers is also set if they should have an effect, but it may lack some or still have earlier ones.
	AlertmanagerDiffers bool `json:"alertmanagerDiffers,omitempty"`
}

// Silences returns the silences of a namespace or, if that is empty, all that the caller may see. If id is not
// empty, it returns only those with that ID.
func (s *Source) Silences(ctx context.Context, namespace, id string) (Silences, error) {
	list := Silences{Silences: []silence.Silence{}, Enabled: s.Config.Enabled()}
	if !list.Enabled {
		return list, nil
	}
	visible, err := s.visible(ctx, namespace)
	if err != nil {
		return Silences{}, err
	}
	if err := s.awaitAlerts(ctx); err != nil {
		return Silences{}, err
	}
	if s.Delivery != nil {
		areIgnored, differ := s.Delivery.AlertmanagerSilences(visible)
		list.Alertmanager = areIgnored || differ
		list.AlertmanagerDiffers = differ
	}
	all := slices.DeleteFunc(s.Index.List(), func(one silence.Silence) bool { return !visible(one.Namespace()) || id != "" && one.ID != id })
	list.Silences, list.Total = append(list.Silences, all[:min(len(all), maxSilences)]...), len(all)
	return list, nil
}

// addSilences sets [Alert.Silence].
func (s *Source) addSilences(ctx context.Context, all []Alert) error {
	for i := range all {
		all[i].Silence = s.Index.Find(all[i].Labels, all[i].Annotations)
	}
	if !slices.ContainsFunc(all, func(a Alert) bool { return a.Silence != nil }) {
		return nil
	}
	visible, err := s.visible(ctx, "") // A caller who selects a namespace may still see the silence of a node.
	if err != nil {
		return err
	}
	for i, a := range all {
		if a.Silence != nil && !visible(a.Silence.Namespace()) {
			all[i].Silence = &silence.Silence{Until: a.Silence.Until}
		}
	}
	return nil
}
