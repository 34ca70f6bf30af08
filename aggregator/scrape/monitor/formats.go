package monitor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	prommodel "github.com/prometheus/common/model"
)

// protobuf is the one scrape protocol that agents do not read.
const protobuf = "PrometheusProto"

// setFormats sets the formats that agents request and assume. escaping is empty if names may have any characters.
func (p *Pool) setFormats(s *commonSpec, escaping string) error {
	p.settings.AssumeOpenMetrics = strings.HasPrefix(s.FallbackScrapeProtocol, "OpenMetrics")
	if s.FallbackScrapeProtocol == protobuf {
		p.Notes = append(p.Notes, "a response without a known type is read as text, because protobuf is not supported")
	}
	protocols := slices.DeleteFunc(slices.Clone(s.ScrapeProtocols), func(name string) bool { return name == protobuf })
	switch {
	case s.ScrapeNativeHistograms || s.ConvertToNHCB:
		p.Notes = append(p.Notes, "histograms are scraped as text, because native histograms are not supported; query their series _bucket, _sum and _count")
	case len(protocols) == 0 && len(s.ScrapeProtocols) > 0:
		p.Notes = append(p.Notes, "text is requested, because protobuf is not supported")
	}
	if len(protocols) == 0 && escaping == "" {
		return nil
	}
	if len(protocols) == 0 {
		protocols = []string{"PrometheusText1.0.0", "PrometheusText0.0.4", "OpenMetricsText1.0.0"}
	}
	escaping = ";escaping=" + cmp.Or(escaping, prommodel.AllowUTF8)
	unused := map[string]string{
		"PrometheusText0.0.4":  "text/plain;version=0.0.4",
		"PrometheusText1.0.0":  "text/plain;version=1.0.0" + escaping,
		"OpenMetricsText0.0.1": "application/openmetrics-text;version=0.0.1",
		"OpenMetricsText1.0.0": "application/openmetrics-text;version=1.0.0" + escaping,
	}
	var accepted []string
	for _, name := range protocols {
		if unused[name] == "" {
			return fmt.Errorf("scrapeProtocols: %.64q is unknown, or occurs twice", name)
		}
		accepted = append(accepted, fmt.Sprintf("%s;q=0.%d", unused[name], 6-len(accepted)))
		delete(unused, name)
	}
	p.settings.Accept = strings.Join(append(accepted, "*/*;q=0.1"), ",")
	return nil
}
