package secure

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"
	"golang.org/x/sync/singleflight"
	"k8s.io/apimachinery/pkg/util/cache"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	"k8s.io/apiserver/pkg/authorization/authorizerfactory"
	"k8s.io/apiserver/pkg/authorization/path"
	"k8s.io/apiserver/pkg/authorization/union"
	"k8s.io/client-go/kubernetes"
	authorizationclient "k8s.io/client-go/kubernetes/typed/authorization/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/flowcontrol"

	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// docs/reference/limits.md states these limits.
const (
	// reviewTTL is how long the result of a review is cached, whether it allows or denies.
	reviewTTL = time.Minute
	// reviewTimeout bounds a review, including its wait for the limits and its retries.
	reviewTimeout = 10 * time.Second

	// reviewRate (per second) and reviewBurst limit each [throttled] client. They are the
	// defaults of k8s.io/apiserver for delegated reviews.
	reviewRate, reviewBurst = 200, 400
	// reviewsInFlight bounds the concurrent requests of a [reviewer].
	reviewsInFlight = 64

	// callerBurst is how many reviews one user can cause at once: maxNamespaces, and some
	// for other requests.
	callerBurst = 1200
	// historyRate, per second and user, refills callerBurst within reviewTTL.
	historyRate = 20
	// apiRate is the same for metrics.k8s.io, where each name and selector takes a review. It
	// leaves half of reviewRate to other users.
	apiRate = reviewRate / 2

	// maxReviews is how many results are cached: those of 100 users with maxNamespaces each.
	maxReviews = 100_000
	// maxCallers is how many users' budgets are tracked.
	maxCallers = 10_000
)

var (
	errThrottled   = errors.New("too many reviews are waiting for the API server")
	errCallerLimit = query.Errorf(query.TooManyRequests, "your requests need too many access reviews by the API server: try again in a minute")
)

// reviewBackoff is how failed reviews are retried.
func reviewBackoff() *wait.Backoff {
	return &wait.Backoff{Duration: 500 * time.Millisecond, Factor: 1.5, Jitter: 0.2, Steps: 3}
}

// throttled is a client for reviews with its own rate limit. Tokens, access to
// metrics.k8s.io and access to history have one each, so that neither invalid tokens nor
// queries for history delay autoscalers.
type throttled struct {
	rest.Interface
	limiter flowcontrol.RateLimiter
}

func throttle(client rest.Interface) rest.Interface {
	return throttled{client, reviewLimiter{flowcontrol.NewTokenBucketRateLimiter(reviewRate, reviewBurst)}}
}

// Post implements [rest.Interface]. The only retries are those of [reviewBackoff].
func (t throttled) Post() *rest.Request {
	return t.Interface.Post().Throttle(t.limiter).Timeout(reviewTimeout).MaxRetries(0)
}

// A reviewLimiter fails with errThrottled if a request would wait beyond its deadline.
type reviewLimiter struct{ flowcontrol.RateLimiter }

func (l reviewLimiter) Wait(ctx context.Context) error {
	if err := l.RateLimiter.Wait(ctx); err != nil {
		return fmt.Errorf("%w: %w", errThrottled, err)
	}
	return nil
}

// rights returns an authorizer that sends SubjectAccessReviews, for each user at most
// callerRate a second. Probes and system:masters need none.
func rights(client kubernetes.Interface, callerRate float32) (authorizer.Authorizer, error) {
	probes, err := path.NewAuthorizer([]string{"/healthz", "/readyz", "/livez"})
	if err != nil {
		return nil, err
	}
	uncached, err := authorizerfactory.DelegatingAuthorizerConfig{
		SubjectAccessReviewClient: authorizationclient.New(throttle(client.AuthorizationV1().RESTClient())),
		WebhookRetryBackoff:       reviewBackoff(),
	}.New()
	if err != nil {
		return nil, err
	}
	return union.New(authorizerfactory.NewPrivilegedGroups("system:masters"), probes, &reviewer{
		uncached: uncached, callerRate: callerRate, inFlight: semaphore.NewWeighted(reviewsInFlight),
		results: cache.NewLRUExpireCache(maxReviews), budgets: cache.NewLRUExpireCache(maxCallers),
	}), nil
}

// A reviewer caches an authorizer's results, shares equal reviews that are in flight, and
// limits the others. A limit is an error, never a denial, and errors are not cached.
type reviewer struct {
	uncached   authorizer.Authorizer
	callerRate float32
	inFlight   *semaphore.Weighted
	shared     singleflight.Group
	results    *cache.LRUExpireCache // verdict by reviewKey

	mu      sync.Mutex
	budgets *cache.LRUExpireCache // flowcontrol.PassiveRateLimiter by user name
}

type verdict struct {
	decision authorizer.Decision
	reason   string
}

// Authorize implements [authorizer.Authorizer].
func (r *reviewer) Authorize(ctx context.Context, a authorizer.Attributes) (authorizer.Decision, string, error) {
	key := reviewKey(a)
	result, cached := r.results.Get(key)
	if !cached {
		if err := ctx.Err(); err != nil {
			return authorizer.DecisionNoOpinion, "", err
		}
		select {
		case <-ctx.Done():
			return authorizer.DecisionNoOpinion, "", ctx.Err()
		case done := <-r.shared.DoChan(key, func() (any, error) { return r.review(ctx, key, a) }):
			if done.Err != nil {
				return authorizer.DecisionNoOpinion, "", done.Err
			}
			result = done.Val
		}
	}
	v := result.(verdict)
	return v.decision, v.reason, nil
}

// review returns a verdict. It goes on when ctx ends, as other requests may wait for it.
func (r *reviewer) review(ctx context.Context, key string, a authorizer.Attributes) (any, error) {
	if result, ok := r.results.Get(key); ok { // an equal review has just ended
		return result, nil
	}
	if !r.spend(a.GetUser().GetName()) {
		return nil, errCallerLimit
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), reviewTimeout)
	defer cancel()
	if err := r.inFlight.Acquire(ctx, 1); err != nil {
		return nil, errThrottled
	}
	defer r.inFlight.Release(1)
	decision, reason, err := r.uncached.Authorize(ctx, a)
	if err != nil {
		return nil, err
	}
	v := verdict{decision, reason}
	r.results.Add(key, v, reviewTTL)
	return v, nil
}

// spend takes one review from a user's budget, and reports whether there was one. Budgets
// are by name, so that more tokens do not buy more reviews.
func (r *reviewer) spend(name string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	budget, ok := r.budgets.Get(name)
	if !ok {
		budget = flowcontrol.NewTokenBucketPassiveRateLimiter(r.callerRate, callerBurst)
	}
	r.budgets.Add(name, budget, reviewTTL) // by then it is full again
	return budget.(flowcontrol.PassiveRateLimiter).TryAccept()
}

// reviewKey is a hash of everything that a SubjectAccessReview contains.
func reviewKey(a authorizer.Attributes) string {
	u := a.GetUser()
	b := appendStrings(make([]byte, 0, 512), u.GetName(), u.GetUID(), a.GetVerb(), strconv.FormatBool(a.IsResourceRequest()))
	b = appendStrings(b, u.GetGroups()...)
	if a.IsResourceRequest() {
		b = appendStrings(b, a.GetAPIGroup(), a.GetAPIVersion(), a.GetResource(), a.GetSubresource(), a.GetNamespace(), a.GetName())
	} else {
		b = appendStrings(b, a.GetPath())
	}
	extra := u.GetExtra()
	for _, name := range slices.Sorted(maps.Keys(extra)) {
		b = appendStrings(appendStrings(b, "extra", name), extra[name]...)
	}
	// A review has the requirements that could be parsed, also if others could not.
	fields, _ := a.GetFieldSelector()
	for _, f := range fields {
		b = appendStrings(b, "field", f.Field, string(f.Operator), f.Value)
	}
	labels, _ := a.GetLabelSelector()
	for _, l := range labels {
		b = appendStrings(b, "label", l.String())
	}
	sum := sha256.Sum256(b)
	return string(sum[:])
}

// appendStrings appends strings so that no others look the same.
func appendStrings(b []byte, all ...string) []byte {
	b = binary.AppendUvarint(b, uint64(len(all)))
	for _, s := range all {
		b = append(binary.AppendUvarint(b, uint64(len(s))), s...)
	}
	return b
}
