package targets

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

func TestValidateConfinedTarget(t *testing.T) {
	at := func(url string) func(*Target) { return func(t *Target) { t.URL = url } }
	withIP := func(ip string) func(*Target) {
		return func(t *Target) {
			t.IP = netip.MustParseAddr(ip)
			t.URL = "http://" + netip.AddrPortFrom(t.IP, 80).String()
		}
	}
	labelled := func(pairs ...string) func(*Target) {
		return func(t *Target) { t.Labels = labels.FromStrings(pairs...) }
	}
	for name, c := range map[string]struct {
		change func(*Target)
		want   string
	}{
		"own pod":           {at("https://10.0.0.1:8443/any?x=1"), "<nil>"},
		"IPv6":              {withIP("fd00::1"), "<nil>"},
		"another pod":       {at("http://10.0.0.2:80"), "not that of the pod"},
		"a name":            {at("http://10.0.0.1.example:80"), "not that of the pod"},
		"user info":         {at("http://10.0.0.1@example:80"), "not a valid URL"},
		"another scheme":    {at("ftp://10.0.0.1"), "neither http nor https"},
		"loopback pod":      {withIP("127.0.0.1"), "not the address of a pod"},
		"link-local pod":    {withIP("fe80::1"), "not the address of a pod"},
		"token":             {func(t *Target) { t.URL, t.Token = "https://10.0.0.1", true }, "trusted namespaces may use a token"},
		"token without TLS": {func(t *Target) { t.Confined, t.Token = false, true }, "only over HTTPS"},
		"another namespace": {labelled("namespace", "bank"), "namespace is not that of the pod"},
		"own job":           {labelled("namespace", "shop", "job", "kubelet"), "one of Rollcall's own"},
		"job of the nodes":  {labelled("namespace", "shop", "job", NodeExporter), "one of Rollcall's own"},
		"built-in job":      {labelled("namespace", "shop", "job", CoreDNS), "one of Rollcall's own"},
		"short interval":    {func(t *Target) { t.Interval = 10 * time.Second }, "shorter than 15s"},
	} {
		t.Run(name, func(t *testing.T) {
			target := Target{
				URL: "http://10.0.0.1:80/metrics", Labels: labels.FromStrings("namespace", "shop"), Interval: time.Minute, Timeout: time.Second,
				Pod: model.PodRef{Namespace: "shop"}, IP: netip.MustParseAddr("10.0.0.1"), Confined: true,
			}
			c.change(&target)
			if got := fmt.Sprint(target.Validate()); !strings.Contains(got, c.want) {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
}
