package cluster

import (
	"crypto/tls"
	"fmt"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/app"
	"github.com/rollcall-metrics/rollcall/aggregator/pki/authority"
	"github.com/rollcall-metrics/rollcall/aggregator/pki/usercert"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/journal"
)

// certificates holds the certificates of the authenticated port.
type certificates struct {
	own       func() (tls.Certificate, error)
	deadlines func() authority.Deadlines
	user      *usercert.Dir // nil without --resource-cert-dir
}

// newCertificates adds the reloading of the user's certificate, and the series for alerts, to s.
func (c *connection) newCertificates(s *app.Services) certificates {
	certs := certificates{own: c.env.Identity.Certificate, deadlines: func() authority.Deadlines { return authority.Deadlines{} }}
	if c.keeper != nil {
		certs.own = c.keeper.ServingCertificate
		certs.deadlines = c.keeper.Deadlines
	}
	if c.flags.certDir != "" {
		certs.user = usercert.Open(c.flags.certDir, c.flags.serviceName(), c.env.Log)
		s.Work = append(s.Work, certs.user.Run)
	}
	s.Series = certs.supply
	return certs
}

// forName returns the certificate for the name that a client requests.
func (c certificates) forName(serverName string) (tls.Certificate, error) {
	if c.user != nil {
		if cert := c.user.For(serverName); cert != nil {
			return *cert, nil
		}
	}
	return c.own()
}

// supply is a [journal.Supplier].
func (c certificates) supply(add func(labels.Labels, float64)) {
	addDeadline := func(certificate string, deadline time.Time) {
		if !deadline.IsZero() {
			add(labels.FromStrings(model.MetricNameLabel, journal.CertificateDeadline, journal.CertificateLabel, certificate), float64(deadline.Unix()))
		}
	}
	deadlines := c.deadlines()
	addDeadline("ca", deadlines.YearlyCA)
	addDeadline("anchor", deadlines.Anchor)
	if c.user == nil {
		return
	}
	addDeadline("user", c.user.Deadline())
	unusable := 0.0
	if c.user.Err() != nil {
		unusable = 1
	}
	add(labels.FromStrings(model.MetricNameLabel, journal.CertificateUnusable), unusable)
}

// problems returns the sentences for /debug/resource.
func (c certificates) problems() []string {
	var problems []string
	deadlines := c.deadlines()
	for _, deadline := range []time.Time{deadlines.YearlyCA, deadlines.Anchor} {
		if !deadline.IsZero() {
			problems = append(problems, fmt.Sprintf("Clients with an old copy of Rollcall's CA fail at %s. Give them anchor.crt of the ConfigMap %s.",
				deadline.UTC().Format(time.RFC3339), authority.TrustConfigMap))
		}
	}
	if c.user == nil {
		return problems
	}
	if problem := c.user.Problem(); problem != "" {
		problems = append(problems, problem)
	}
	return problems
}
