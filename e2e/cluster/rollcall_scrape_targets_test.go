package main

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
)

const ledgerPool = "podMonitor/bank/ledger/0"

// monitoredPools returns the number of targets in each pool that both servers scrape.
func (s *scraping) monitoredPools() map[string]int {
	return map[string]int{"serviceMonitor/kube-system/apiserver/0": 1, "serviceMonitor/kube-system/coredns/0": s.nodes, "serviceMonitor/shop/checkout/0": s.nodes}
}

// A targetList is the response of /api/v1/targets.
type targetList struct {
	Data struct {
		ActiveTargets []struct {
			Labels                        map[string]string
			ScrapePool, Health, LastError string
			ScrapeInterval, ScrapeTimeout string
		}
		Monitors []struct {
			ScrapePool, Namespace string
			Targets               int
			Reasons               []string
		}
	}
}

func targetsOf(ctx context.Context, server, pool string) (list targetList, err error) {
	err = getJSON(ctx, plainClient(), server+"/api/v1/targets?state=active&scrapePool="+url.QueryEscape(pool), "", &list)
	return list, err
}

// awaitTargets waits until each pool has at least its number of targets that are up.
func (s *scraping) awaitTargets(server string, pools map[string]int) {
	s.Helper()
	for pool, want := range pools {
		s.eventually(fmt.Sprintf("%d targets of %s are up at %s", want, pool, server), func(ctx context.Context) error {
			list, err := targetsOf(ctx, server, pool)
			if err != nil {
				return err
			}
			up := 0
			for _, t := range list.Data.ActiveTargets {
				if t.Health == "up" {
					up++
				}
			}
			if up < want {
				return fmt.Errorf("%+v", list.Data)
			}
			return nil
		})
	}
}

// awaitReason waits until Rollcall reports that a pool has no targets, for a reason that contains a text.
func (s *scraping) awaitReason(pool, text string) {
	s.Helper()
	s.eventually(pool+" reports: "+text, func(ctx context.Context) error {
		list, err := targetsOf(ctx, s.url, pool)
		if err != nil {
			return err
		}
		for _, m := range list.Data.Monitors {
			if m.ScrapePool == pool && m.Targets+len(list.Data.ActiveTargets) == 0 && strings.Contains(strings.Join(m.Reasons, "\n"), text) {
				s.Logf("%s: %q", pool, m.Reasons)
				return nil
			}
		}
		return fmt.Errorf("%+v", list.Data)
	})
}

// compareTargets compares the labels and the settings of the targets in both servers.
func (s *scraping) compareTargets(pools map[string]int) {
	describe := func(server, pool string) (all []string) {
		list, err := targetsOf(s.Context(), server, pool)
		if err != nil {
			s.Fatal(err)
		}
		for _, t := range list.Data.ActiveTargets {
			all = append(all, fmt.Sprintf("%+v", t))
		}
		slices.Sort(all)
		return all
	}
	for pool := range pools {
		ours, theirs := describe(s.url, pool), describe(s.prometheus, pool)
		if !slices.Equal(ours, theirs) {
			s.Errorf("the targets are\n%q\nand in Prometheus\n%q", ours, theirs)
		}
	}
}

func (s *scraping) checkWrongPort() {
	s.awaitReason("serviceMonitor/shop/wrong-port/0", `the Service checkout-metrics has no port named "http"; it has metrics (80)`)
}

// checkToken checks that Rollcall scrapes the API server as rollcall-scraper, and as no other account.
func (s *scraping) checkToken() {
	const scraper, prometheus = "system:serviceaccount:rollcall:rollcall-scraper", "system:serviceaccount:kube-system:prometheus"
	users := map[string]int{}
	s.eventually("a scrape is audited", func(context.Context) error {
		clear(users)
		scrapes := s.audited(func(e auditEvent) bool {
			users[e.User.Username]++
			return e.User.Username == scraper
		})
		if scrapes == 0 {
			return fmt.Errorf("the users are %v", users)
		}
		return nil
	})
	delete(users, prometheus)
	if len(users) != 1 {
		s.Errorf("/metrics was requested by %v", users)
	}
}

// checkBuiltIn deletes the monitors of the API server and of CoreDNS. The built-in ones must then take over.
func (s *scraping) checkBuiltIn() {
	pools := map[string]int{"builtin/apiserver": 1, "builtin/coredns": 1}
	for pool := range pools {
		s.awaitReason(pool, "scrapes the same address")
	}
	s.kubectl(nil, "delete", "servicemonitors", "--all", "--namespace=kube-system")
	s.awaitTargets(s.url, pools)
	s.awaitSeries(`apiserver_request_total{job="apiserver",namespace="kube-system"}`)
	s.awaitSeries(`coredns_dns_requests_total{job="coredns",service=""}`)
	s.checkToken()
}

// awaitSeries waits until a selector matches a series in Rollcall.
func (s *scraping) awaitSeries(selector string) {
	s.Helper()
	s.eventually(selector, func(ctx context.Context) error {
		r, err := queryAt(ctx, s.url, selector, time.Now())
		if err == nil && len(r.Data.Result) == 0 {
			err = fmt.Errorf("no series; warnings %q", r.Warnings)
		}
		return err
	})
}

// awaitRefusal waits until a query below /strict is refused, with a reason that contains some texts.
func (s *scraping) awaitRefusal(query string, texts ...string) {
	s.Helper()
	address := s.url + "/strict/api/v1/query?query=" + url.QueryEscape(query)
	s.eventually(query+" is refused", func(ctx context.Context) error {
		return expect(ctx, plainClient(), address, "", http.StatusServiceUnavailable, texts...)
	})
}

// checkSecretRefused checks that a target without its Secret is reported, by its monitor and by the results that need it.
func (s *scraping) checkSecretRefused() {
	const reason = "Rollcall may not read the Secret metrics-token"
	s.awaitReason(ledgerPool, reason)
	s.awaitRefusal(`sum(bank_requests_total{namespace="bank"})`, "target bank/ledger", reason)
}

func (s *scraping) grantSecret() {
	s.kubectl(nil, "create", "role", "rollcall", "--namespace=bank", "--verb=get", "--resource=secrets", "--resource-name=metrics-token")
	s.kubectl(nil, "create", "rolebinding", "rollcall", "--namespace=bank", "--role=rollcall", "--serviceaccount=rollcall:rollcall-aggregator")
}

// checkSecretGranted waits for the target that rejects requests without the token in the Secret.
func (s *scraping) checkSecretGranted() {
	s.awaitTargets(s.url, map[string]int{ledgerPool: 1})
	s.awaitSeries("bank_requests_total")
}

// checkTenants checks that each tenant gets its own targets, series and metadata at port 8443, and no others.
func (s *scraping) checkTenants() {
	s.awaitSeries(`shop_requests_total{version="v2"}`) // The series of the old pods may end before the first scrape of a new one.
	// words has texts that occur only in the data of a namespace. Series of shop also name bank and ledger, as their upstream.
	words := map[string][]string{
		"shop":        {"shop", "checkout"},
		"bank":        {"bank_", "bank/", `"namespace":"bank"`, `"pod":"ledger"`},
		"kube-system": {"apiserver", "coredns"},
	}
	jobs := map[string]string{"shop": "checkout", "bank": "bank/ledger"}
	client, api := s.tenantClient(), "https://"+s.ip+":8443/api/v1/"
	anyJob := url.QueryEscape(`{job=~"apiserver|coredns|checkout|bank/ledger"}`)
	for tenant, job := range jobs {
		token, metric := s.tokenOf(tenant), tenant+"_requests_total"
		s.eventually("the metadata of "+tenant, func(ctx context.Context) error {
			return expect(ctx, client, api+"metadata", token, http.StatusOK, metric, "Requests by status code.")
		})
		foreign := maps.Clone(words)
		delete(foreign, tenant)
		for path, own := range map[string]string{
			"targets":                  `"job":"` + job + `"`,
			"scrape_pools":             "Monitor/" + tenant + "/",
			"metadata":                 metric,
			"label/__name__/values":    metric,
			"label/job/values":         job,
			"series?match[]=" + anyJob: metric,
			"query?query=" + anyJob:    metric,
			"query?query=" + url.QueryEscape("sum by (job, namespace) (up)"): job,
		} {
			status, body, err := send(s.Context(), client, api+path, token)
			if err != nil || status != http.StatusOK || !strings.Contains(body, own) {
				s.Errorf("%s, %s: want %s in %d %.500s, %v", tenant, path, own, status, body, err)
			}
			// Every caller gets the names of Rollcall's own metrics.
			body = strings.ReplaceAll(body, "rollcall_apiserver_down", "")
			for _, word := range slices.Concat(slices.Collect(maps.Values(foreign))...) {
				if at := strings.Index(body, word); at >= 0 {
					s.Errorf("%s, %s: %s occurs in %.300s", tenant, path, word, body[max(0, at-100):])
				}
			}
		}
	}
}
