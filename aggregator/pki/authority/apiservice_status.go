package authority

import (
	"fmt"
	"slices"
	"time"

	registration "k8s.io/kube-aggregator/pkg/apis/apiregistration/v1"
)

// A RegistrationStatus describes where the API server routes a metrics API, and any
// problems with that. It is served as JSON.
type RegistrationStatus struct {
	// Summary summarizes the status in one sentence.
	Summary string `json:"says"`
	// Service is the APIService's backend as NAMESPACE/NAME, or empty if there is none or it
	// is unknown. Ours is true if it is the aggregators' Service. Trusted is true if the
	// APIService also has the current CAs.
	Service string `json:"service,omitempty"`
	Ours    bool   `json:"ours"`
	Trusted bool   `json:"trusted"`
	// Available is "True", or the reason why the API server cannot use the backend.
	Available string `json:"available,omitempty"`
	// Contact is the time of the API server's last response or event for the APIService, or
	// zero if there was none.
	Contact  time.Time `json:"contact,omitzero"`
	Problems []string  `json:"problems,omitempty"`
	// V1 is the state of metrics.k8s.io/v1. The fields above are about v1beta1.
	V1 *RegistrationStatus `json:"v1,omitempty"`
	// CustomV1beta1 and CustomV1beta2 are the states of custom.metrics.k8s.io. They are nil
	// without [RegistrationConfig.Custom].
	CustomV1beta1 *RegistrationStatus `json:"customV1beta1,omitempty"`
	CustomV1beta2 *RegistrationStatus `json:"customV1beta2,omitempty"`
	// ExternalV1beta1 is the state of external.metrics.k8s.io. It is nil without [RegistrationConfig.External].
	ExternalV1beta1 *RegistrationStatus `json:"externalV1beta1,omitempty"`
}

// Status returns the state of metrics.k8s.io/v1beta1, with those of the other APIServices in
// it. The problems of all are at the top level. It sends no request.
func (r *Registration) Status() RegistrationStatus {
	resource, resourceProblems := groupStatus(r.resource)
	custom, customProblems := groupStatus(r.custom)
	external, externalProblems := groupStatus(r.external)

	s := resource[apiServiceV1beta1]
	s.V1 = resource[apiServiceV1]
	s.CustomV1beta1 = custom[apiServiceCustomV1beta1]
	s.CustomV1beta2 = custom[apiServiceCustomV1beta2]
	s.ExternalV1beta1 = external[apiServiceExternalV1beta1]
	s.Problems = slices.Concat(resourceProblems, customProblems, externalProblems)
	return *s
}

// groupStatus returns the states of one group's APIServices by name, and their problems separately.
func groupStatus(versions []*apiService) (states map[string]*RegistrationStatus, problems []string) {
	states = map[string]*RegistrationStatus{}
	for _, version := range versions {
		s := version.status()
		problems = append(problems, s.Problems...)
		s.Problems = nil
		states[version.name] = &s

		oldest := states[versions[0].name]
		bothRegistered := oldest.Service != "" && s.Service != ""
		if bothRegistered && oldest.Ours != s.Ours {
			problems = append(problems, fmt.Sprintf("APIService %s names %s, but %s names %s. Name the same Service in both.",
				versions[0].name, oldest.Service, version.name, s.Service))
		}
	}
	return states, problems
}

func (r *apiService) status() RegistrationStatus {
	r.mu.Lock()
	o, listed, err := r.object, r.listed, r.err
	r.mu.Unlock()
	contact, failed := r.watcher.State()
	s := RegistrationStatus{Contact: contact}
	problem := func(format string, args ...any) { s.Problems = append(s.Problems, fmt.Sprintf(format, args...)) }
	if failed != nil {
		problem("Requests to the API server for APIService %s have failed since %s (%s: %v).%s",
			r.name, failed.Since.UTC().Format(time.RFC3339), failed.Verb, failed.Err, failed.Hint(r.group.grant()))
	}
	switch {
	case r.watcher.Forbidden():
		s.Summary = "This aggregator may not read APIService " + r.name + ". Update the manifests before you register it."
		return s
	case !listed:
		s.Summary = "It is not known yet where the API server routes " + r.group.name + "."
		return s
	case o == nil:
		s.Summary = "The API server does not serve this version of " + r.group.name + ": there is no APIService " + r.name + "."
		if !r.optional {
			s.Summary += " The Helm value " + r.group.helmValue + ".apiService.create registers one."
		}
		return s
	}
	bundle, _ := r.keeper.Published()
	s.Service, s.Ours, s.Available = serviceOf(o), r.isOurs(o), available(o)
	s.Trusted = s.Ours && bundle != "" && trusts(o, bundle)
	switch {
	case !s.Ours:
		s.Summary = fmt.Sprintf("The API server routes %s to %s, not to this fleet (%s).", r.group.name, s.Service, r.ours)
		if bundle != "" && string(o.Spec.CABundle) == bundle {
			problem("APIService %s names %s, but has the CA of this fleet, with which nothing there can be verified. Remove spec.caBundle, or name %s again.", r.name, s.Service, r.ours)
		}
	case !s.Trusted:
		s.Summary = "The API server routes " + r.group.name + " to this fleet, and cannot verify it yet."
	default:
		s.Summary = "The API server routes " + r.group.name + " to this fleet, and trusts its CA."
		if s.Available != "True" {
			problem("The API server gets no responses from %s for APIService %s: %s", r.ours, r.name, s.Available)
		}
	}
	if err != nil {
		problem("%v", err)
	}
	return s
}

// available returns "True", or the reason and message of o's Available condition.
func available(o *registration.APIService) string {
	for _, c := range o.Status.Conditions {
		if c.Type != registration.Available {
			continue
		}
		if c.Status == registration.ConditionTrue {
			return string(c.Status)
		}
		return fmt.Sprintf("%s: %s", c.Reason, c.Message)
	}
	return "Unknown"
}

// report records the result of a reconcile. It logs an error when it first occurs and then
// once a minute. It also logs when the APIService's backend changes.
func (r *apiService) report(err error) {
	r.mu.Lock()
	was, o, listed := r.err, r.object, r.listed
	r.err = err
	r.mu.Unlock()
	switch {
	case err != nil && time.Since(r.logged) >= logEvery:
		r.log.Warn("APIService update failed, retrying", "apiservice", r.name, "err", err)
		r.logged = time.Now()
	case err == nil && was != nil:
		r.log.Info("APIService update recovered", "apiservice", r.name)
		r.logged = time.Time{}
	}
	if !listed {
		return
	}
	service := "none"
	if o != nil {
		service = serviceOf(o)
	}
	if service != r.loggedService {
		r.log.Info("APIService backend observed", "apiservice", r.name, "service", service, "ours", service == r.ours)
		r.loggedService = service
	}
}
