package secure

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
)

// A slowAPI is a cluster without a network, whose reviews take some time.
type slowAPI struct {
	cluster
	latency  time.Duration
	requests atomic.Int32 // for reviews of either kind
}

func (a *slowAPI) RoundTrip(r *http.Request) (*http.Response, error) {
	isReview := strings.HasSuffix(r.URL.Path, "reviews")
	if isReview {
		a.requests.Add(1)
	}
	// A timer that is already due runs in the goroutine that reads it. Within synctest, two of those at a time
	// can crash the race detector; see https://go.dev/issue/78156.
	if isReview && a.latency > 0 {
		select {
		case <-r.Context().Done():
			return nil, r.Context().Err()
		case <-time.After(a.latency):
		}
	}
	w := httptest.NewRecorder()
	a.ServeHTTP(w, r)
	return w.Result(), nil
}

func (a *slowAPI) clientset(t *testing.T) kubernetes.Interface {
	t.Helper()
	client, err := kubernetes.NewForConfig(&rest.Config{Host: "http://api", QPS: -1, Transport: a})
	if err != nil {
		t.Fatal(err)
	}
	return client
}

func (a *slowAPI) rights(t *testing.T, callerRate float32) authorizer.Authorizer {
	t.Helper()
	reviews, err := rights(a.clientset(t), callerRate)
	if err != nil {
		t.Fatal(err)
	}
	return reviews
}

func listPods(name, namespace string) authorizer.AttributesRecord {
	return authorizer.AttributesRecord{
		User: &user.DefaultInfo{Name: name}, Verb: "list", APIGroup: "metrics.k8s.io", Resource: "pods", Namespace: namespace, ResourceRequest: true,
	}
}

// failures calls f n times concurrently, and returns its errors.
func failures(n int, f func(i int) error) (errs []error) {
	results := make(chan error)
	for i := range n {
		go func() { results <- f(i) }()
	}
	for range n {
		if err := <-results; err != nil {
			errs = append(errs, err)
		}
	}
	return errs
}

// A user's budget covers all of the user's tokens, and no other user.
func TestReviewsOfOneCallerAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api := new(slowAPI)
		reviews := api.rights(t, historyRate)
		errs := failures(2000, func(i int) error {
			a := listPods("", "shop")
			a.User = &user.DefaultInfo{Name: "stranger", Extra: map[string][]string{"credential-id": {fmt.Sprint(i)}}}
			_, _, err := reviews.Authorize(t.Context(), a)
			return err
		})
		if got := api.requests.Load(); got != callerBurst || len(errs) != 2000-callerBurst || !errors.Is(errs[0], errCallerLimit) {
			t.Errorf("%d reviews, want %d; %d errors", got, callerBurst, len(errs))
		}
		if got, _, err := reviews.Authorize(t.Context(), listPods("autoscaler", "")); got != authorizer.DecisionAllow {
			t.Errorf("another user: %v, %v", got, err)
		}
	})
}

// Many users together get no more than the client's rate, and the rest fail in time.
func TestReviewsOfAllCallersAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api := new(slowAPI)
		reviews, began := api.rights(t, historyRate), time.Now()
		errs := failures(3000, func(i int) error {
			_, _, err := reviews.Authorize(t.Context(), listPods(fmt.Sprint("user-", i), ""))
			return err
		})
		const most = reviewBurst + reviewRate*int(reviewTimeout/time.Second)
		if got := int(api.requests.Load()); got > most || got < most-reviewsInFlight || len(errs) < 3000-got || time.Since(began) > reviewTimeout {
			t.Errorf("%d reviews, want about %d; %d errors after %v", got, most, len(errs), time.Since(began))
		}
	})
}

func TestReviewsOfAHangingAPIServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api := &slowAPI{latency: time.Hour}
		reviews, began := api.rights(t, historyRate), time.Now()
		var waiting sync.WaitGroup
		waiting.Go(func() {
			errs := failures(200, func(i int) error {
				_, _, err := reviews.Authorize(t.Context(), listPods(fmt.Sprint("user-", i), ""))
				return err
			})
			if len(errs) != 200 || time.Since(began) != reviewTimeout {
				t.Errorf("%d errors after %v", len(errs), time.Since(began))
			}
		})
		synctest.Wait()
		if got := api.requests.Load(); got != reviewsInFlight {
			t.Errorf("%d reviews in flight, want %d", got, reviewsInFlight)
		}
		waiting.Wait()
	})
}

// A shared review goes on when the request that began it ends.
func TestSharedReviewOutlivesItsRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api := &slowAPI{latency: time.Second}
		reviews := api.rights(t, historyRate)
		impatient, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		if _, _, err := reviews.Authorize(impatient, listPods("autoscaler", "")); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("the first request: %v", err)
		}
		if got, _, err := reviews.Authorize(t.Context(), listPods("autoscaler", "")); got != authorizer.DecisionAllow || api.requests.Load() != 1 {
			t.Errorf("the second request: %v, %v, after %d reviews", got, err, api.requests.Load())
		}
	})
}

// Tokens beyond the rate are not reviewed, and are not reported as invalid.
func TestTokenReviewsAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api := new(slowAPI)
		tokens, _, err := tokenReviews(api.clientset(t)).New()
		if err != nil {
			t.Fatal(err)
		}
		errs := failures(3000, func(i int) error {
			r := &http.Request{Header: http.Header{"Authorization": {fmt.Sprint("Bearer invalid-", i)}}}
			if _, _, err := tokens.AuthenticateRequest(r.WithContext(t.Context())); reviewFailed(err) {
				return err
			}
			return nil
		})
		const most = reviewBurst + reviewRate*int(reviewTimeout/time.Second)
		if got := int(api.requests.Load()); got > most || got < most-1 || len(errs) < 3000-got {
			t.Errorf("%d reviews, want %d; %d tokens reported as not reviewed", got, most, len(errs))
		}
	})
}

// Reviews that differ in anything do not share a result.
func TestReviewKey(t *testing.T) {
	type record = authorizer.AttributesRecord
	keys := map[string]string{}
	for name, change := range map[string]func(*record, *user.DefaultInfo){
		"nothing":      func(*record, *user.DefaultInfo) {},
		"user":         func(_ *record, u *user.DefaultInfo) { u.Name = "x" },
		"UID":          func(_ *record, u *user.DefaultInfo) { u.UID = "x" },
		"groups":       func(_ *record, u *user.DefaultInfo) { u.Groups = []string{"x"} },
		"extra":        func(_ *record, u *user.DefaultInfo) { u.Extra = map[string][]string{"x": nil} },
		"extra value":  func(_ *record, u *user.DefaultInfo) { u.Extra = map[string][]string{"x": {"x"}} },
		"verb":         func(a *record, _ *user.DefaultInfo) { a.Verb = "x" },
		"API group":    func(a *record, _ *user.DefaultInfo) { a.APIGroup = "x" },
		"version":      func(a *record, _ *user.DefaultInfo) { a.APIVersion = "x" },
		"resource":     func(a *record, _ *user.DefaultInfo) { a.Resource = "x" },
		"subresource":  func(a *record, _ *user.DefaultInfo) { a.Subresource = "x" },
		"namespace":    func(a *record, _ *user.DefaultInfo) { a.Namespace = "x" },
		"name":         func(a *record, _ *user.DefaultInfo) { a.Name = "x" },
		"not resource": func(a *record, _ *user.DefaultInfo) { a.ResourceRequest = false },
		"path":         func(a *record, _ *user.DefaultInfo) { a.ResourceRequest, a.Path = false, "x" },
		"field":        func(a *record, _ *user.DefaultInfo) { a.FieldSelectorRequirements = fields.Requirements{{Field: "x"}} },
		"label":        func(a *record, _ *user.DefaultInfo) { a.LabelSelectorRequirements, _ = labels.ParseToRequirements("x") },
	} {
		a := listPods("tenant", "shop")
		change(&a, a.User.(*user.DefaultInfo))
		if other, ok := keys[reviewKey(a)]; ok {
			t.Errorf("changing %s and %s gives the same key", name, other)
		}
		keys[reviewKey(a)] = name
	}
}
