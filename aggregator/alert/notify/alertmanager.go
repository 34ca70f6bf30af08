package notify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
)

const (
	alertsPath = "/api/v2/alerts"
	// batchSize is the number of alerts in a request, as in Prometheus.
	batchSize = 256
	// resendAfter is the least time between posts of the same alerts. Prometheus waits a minute. This
	// is shorter, so that an evaluation that ends a little early is not skipped.
	resendAfter = 50 * time.Second
	// lifetimes is the number of intervals after which Alertmanager resolves an alert that is not
	// posted again. Prometheus uses four. Two more cover a new aggregator's wait for its first evaluation.
	lifetimes = 6
	// maxInstances bounds the addresses of one name. An Alertmanager cluster has about three.
	maxInstances = 16
	// maxSplits bounds how often the batches of one post are halved. It suffices to isolate four alerts.
	maxSplits = 32
	// maxSilencesWait limits [alertmanager.awaitSilences].
	maxSilencesWait = time.Minute
)

// A postedAlert is an alert in Alertmanager's API.
type postedAlert struct {
	Labels       map[string]string `json:"labels"`
	Annotations  map[string]string `json:"annotations"`
	StartsAt     time.Time         `json:"startsAt"`
	EndsAt       time.Time         `json:"endsAt"`
	GeneratorURL string            `json:"generatorURL,omitempty"`
}

// An alertmanager posts alerts to all instances behind one URL. Instances do not pass alerts to
// each other, so each needs its own copy.
type alertmanager struct {
	name string
	url  *url.URL
	// public is url without credentials.
	public      string
	externalURL string
	// headers is a directory for [readHeaders], or empty.
	headers  string
	lookup   func(ctx context.Context, host string) ([]string, error)
	dial     dialFunc
	outcomes *prometheus.CounterVec
	log      *slog.Logger

	// mirror is nil unless silences take effect in this Alertmanager.
	mirror *mirror

	inbox  inbox
	status atomic.Pointer[Status]
	// mirrorLog has the failure of the last update of silences.
	mirrorLog *obs.TransitionLog
	// unmirrored counts, by namespace, the silenced alerts for which that update had no room. It is never nil.
	unmirrored atomic.Pointer[map[string]int]
}

func newAlertmanager(position int, text string, cfg *alert.Config, dial dialFunc, outcomes *prometheus.CounterVec, log *slog.Logger) (*alertmanager, error) {
	u, err := url.Parse(text)
	if err != nil || u.Host == "" {
		return nil, errors.New("not an http or https URL")
	}
	u.Path, u.RawPath = strings.TrimSuffix(strings.TrimRight(u.Path, "/"), alertsPath)+alertsPath, ""
	a := &alertmanager{
		name: fmt.Sprintf("alertmanager-%d", position), url: u, externalURL: cfg.ExternalURL, headers: cfg.AlertmanagerHeaders,
		public: (&url.URL{Scheme: u.Scheme, Host: u.Host, Path: u.Path}).String(),
		lookup: net.DefaultResolver.LookupHost, dial: dial, outcomes: outcomes, log: log, inbox: make(inbox, 1),
	}
	a.mirrorLog = obs.NewTransitionLog(log.With("alertmanager", a.public), "mirroring of silences")
	a.status.Store(&Status{Name: a.name})
	a.unmirrored.Store(new(map[string]int))
	return a, nil
}

// run posts each view, and retries the newest until it succeeds.
func (a *alertmanager) run(ctx context.Context) {
	var (
		v, sent  *view
		retry    <-chan time.Time
		failures int
	)
	a.awaitSilences(ctx)
	for {
		select {
		case <-ctx.Done():
			return
		case v = <-a.inbox:
		case <-retry:
		}
		retry = nil
		isEmpty := a.mirror == nil && len(v.confirmed().alerts) == 0
		isRepeat := sent != nil && v.at.Sub(sent.at) < resendAfter && slices.EqualFunc(v.alerts, sent.alerts, sameAlert)
		if isEmpty || isRepeat {
			continue
		}
		err := a.post(ctx, v)
		if ctx.Err() != nil {
			return
		}
		status, outcome := &Status{Name: a.name}, "sent"
		if err == nil {
			sent, failures = v, 0
		} else {
			failures++
			if failures == 1 {
				a.log.Warn("cannot post alerts; retrying", "alertmanager", a.public, "error", err)
			}
			sent, retry = nil, time.After(backoff(failures))
			status.Error, outcome = err.Error(), "failed"
			status.isPartial = isPartial(err)
		}
		a.status.Store(status)
		a.outcomes.WithLabelValues("alertmanager", outcome).Inc()
	}
}

// awaitSilences delays the first post while silences are loading, because Alertmanager might notify at once.
func (a *alertmanager) awaitSilences(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, maxSilencesWait)
	defer cancel()
	for a.mirror != nil && sleep.For(ctx, time.Second) {
		if !a.mirror.index.Loading() {
			return
		}
	}
}

func (a *alertmanager) mirrorStatus() Status {
	status := Status{Name: a.name + "-silences"}
	if err := a.mirrorLog.Err(); err != nil {
		status.Error = err.Error()
	}
	return status
}

func sameAlert(a, b alert.Alert) bool {
	isSameState := a.State == b.State && a.Unconfirmed == b.Unconfirmed
	return isSameState && a.FiredAt.Equal(b.FiredAt) && a.Labels.Hash() == b.Labels.Hash()
}

// post sends v to all instances. It succeeds if one of them accepts it: that one notifies, and a
// name may have addresses that this pod cannot reach, such as IPv6 addresses. Each instance first gets the silences, and
// gets the alerts even if that fails.
func (a *alertmanager) post(ctx context.Context, v *view) error {
	header, err := readHeaders(a.headers)
	if err != nil {
		return err
	}
	clients, err := a.instances(ctx)
	if err != nil {
		return err
	}
	errs := make([]error, len(clients))
	mirrorErrs := make([]error, len(clients))
	omitted := make([]map[string]int, len(clients))
	confirmed := v.confirmed()
	var stagger time.Duration
	if a.mirror != nil {
		stagger = a.mirror.stagger()
	}
	var wg sync.WaitGroup
	for i, client := range clients {
		wg.Go(func() {
			if a.mirror != nil {
				wait := stagger + time.Duration(min(i, maxTurns))*gossipWait
				omitted[i], mirrorErrs[i] = a.mirror.update(ctx, &silencesAPI{client, header, a.url}, v.alerts, wait)
			}
			errs[i] = a.postAll(ctx, client, header, confirmed)
			if errs[i] != nil { // This instance has no alerts to silence.
				mirrorErrs[i] = nil
			}
		})
	}
	wg.Wait()
	if !slices.Contains(errs, nil) {
		return errs[max(0, slices.IndexFunc(errs, isPartial))]
	}
	a.mirrorLog.Set(cmp.Or(mirrorErrs...))
	a.unmirrored.Store(&omitted[slices.Index(errs, nil)])
	return nil
}

// A partialRejection is the error of an Alertmanager that works, but rejects some alerts.
type partialRejection struct{ error }

func (p partialRejection) Unwrap() error { return p.error }

func isPartial(err error) bool { return errors.As(err, new(partialRejection)) }

// postAll sends v to one instance. It halves a rejected batch, so that an invalid alert does not keep the others out.
func (a *alertmanager) postAll(ctx context.Context, client *http.Client, header http.Header, v *view) (rejected error) {
	batches, splits := slices.Collect(slices.Chunk(v.alerts, batchSize)), 0
	works := false
	for len(batches) > 0 {
		batch := batches[0]
		batches = batches[1:]
		err := postJSON(ctx, client, a.url, header, a.convert(batch, v.at))
		if err == nil {
			works = true
			continue
		}
		if !mayConcernContent(err) {
			return err
		}
		if len(batch) == 1 || splits == maxSplits {
			rejected = err
			continue
		}
		// If a request without alerts is refused too, no alert is the cause.
		if splits == 0 && postJSON(ctx, client, a.url, header, []postedAlert{}) != nil {
			return err
		}
		batches = append(batches, batch[:len(batch)/2], batch[len(batch)/2:])
		splits++
	}
	if rejected == nil {
		return nil
	}
	if len(v.alerts) == 1 { // No other alert shows whether the instance works.
		works = postJSON(ctx, client, a.url, header, []postedAlert{}) == nil
	}
	if works {
		return partialRejection{rejected}
	}
	return rejected
}

// mayConcernContent reports whether one alert can have caused err. A firewall responds with 403 to a suspicious text.
func mayConcernContent(err error) bool {
	refused, _ := errors.AsType[refusal](err)
	return errors.Is(err, errRejected) || refused.status == http.StatusForbidden
}

// instances returns a client for each address of the URL's host.
func (a *alertmanager) instances(ctx context.Context) ([]*http.Client, error) {
	if proxy, _ := http.ProxyFromEnvironment(&http.Request{URL: a.url}); proxy != nil {
		return []*http.Client{newClient(a.dial, sendTimeout)}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	addresses, err := a.lookup(ctx, a.url.Hostname())
	if err != nil {
		return nil, err
	}
	slices.Sort(addresses)
	var clients []*http.Client
	for _, address := range addresses[:min(len(addresses), maxInstances)] {
		clients = append(clients, newClient(func(ctx context.Context, network, hostPort string) (net.Conn, error) {
			_, port, _ := net.SplitHostPort(hostPort)
			return a.dial(ctx, network, net.JoinHostPort(address, port))
		}, sendTimeout))
	}
	return clients, nil
}

func (a *alertmanager) convert(alerts []alert.Alert, at time.Time) []postedAlert {
	posted := make([]postedAlert, len(alerts))
	for i, al := range alerts {
		end := al.ResolvedAt
		if end.IsZero() {
			end = at.Add(lifetimes * max(al.Interval, time.Minute))
		}
		posted[i] = postedAlert{
			Labels: al.Labels.Map(), Annotations: al.Annotations.Map(), StartsAt: al.FiredAt.UTC(), EndsAt: end.UTC(),
			GeneratorURL: pageLink(&al, a.externalURL),
		}
	}
	return posted
}

// pageLink returns the alert's link if it leads to Rollcall's page, or else the page's URL. It is
// empty without an external URL.
func pageLink(a *alert.Alert, externalURL string) string {
	if externalURL == "" {
		return ""
	}
	page := strings.TrimRight(externalURL, "/") + "/"
	link := strings.TrimSpace(a.Annotations.Get("link"))
	// Alertmanager validates it with this function. Unlike url.Parse, it also checks the fragment.
	if _, err := url.ParseRequestURI(link); err == nil && strings.HasPrefix(link, page) && len(link) <= maxValue && !strings.Contains(link, " ") {
		return link
	}
	return page
}
