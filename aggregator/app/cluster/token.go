package cluster

import (
	"context"
	"fmt"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

const (
	// tokenLifetime is the shortest that the API server grants.
	tokenLifetime = 10 * time.Minute
	// tokenTimeout limits a request for a token. It leaves time to read a kubelet in the same slot.
	tokenTimeout = 3 * time.Second
	// tokenRetry is the wait after a failed request, so that many nodes do not cause many requests.
	tokenRetry = 10 * time.Second
)

// A tokenCreator requests tokens of the service accounts in one namespace.
type tokenCreator interface {
	CreateToken(ctx context.Context, account string, request *authenticationv1.TokenRequest, opts metav1.CreateOptions) (*authenticationv1.TokenRequest, error)
}

// An accountToken caches a token of a service account. It is safe for concurrent use.
type accountToken struct {
	accounts tokenCreator
	name     string
	// helmValue is the value of the chart that creates the account.
	helmValue string
	// lifetime is that of a token, which is renewed after half of it.
	lifetime time.Duration

	turn           chan struct{} // a lock for the fields below, which a caller can stop waiting for
	token          string
	err            error // of the last request
	renew, expires time.Time
}

func newAccountToken(accounts tokenCreator, name, helmValue string, lifetime time.Duration) *accountToken {
	return &accountToken{accounts: accounts, name: name, helmValue: helmValue, lifetime: lifetime, turn: make(chan struct{}, 1)}
}

// get returns a token. If it cannot be renewed, the old one is used until it expires.
func (t *accountToken) get(ctx context.Context) (string, error) {
	token, _, err := t.getWithExpiry(ctx)
	return token, err
}

func (t *accountToken) getWithExpiry(ctx context.Context) (string, time.Time, error) {
	select {
	case t.turn <- struct{}{}:
		defer func() { <-t.turn }()
	case <-ctx.Done():
		return "", time.Time{}, fmt.Errorf("wait for a token of the service account %s: %w", t.name, ctx.Err())
	}
	if !time.Now().Before(t.renew) {
		// All nodes share the result, so one node's deadline must not end the request.
		t.request(context.WithoutCancel(ctx))
	}
	if t.err != nil && !time.Now().Before(t.expires) {
		return "", time.Time{}, t.err
	}
	return t.token, t.expires, nil
}

func (t *accountToken) request(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, tokenTimeout)
	defer cancel()
	began, seconds := time.Now(), int64(t.lifetime/time.Second)
	resp, err := t.accounts.CreateToken(ctx, t.name, &authenticationv1.TokenRequest{
		Spec: authenticationv1.TokenRequestSpec{ExpirationSeconds: &seconds},
	}, metav1.CreateOptions{})
	if err != nil {
		t.err = fmt.Errorf("request a token of the service account %s: %w", t.name, err)
		if apierrors.IsForbidden(err) || apierrors.IsNotFound(err) {
			t.err = fmt.Errorf("%w; the Helm value %s creates the account and grants this right", t.err, t.helmValue)
		}
		t.renew = time.Now().Add(tokenRetry)
		return
	}
	t.token, t.err = resp.Status.Token, nil
	t.renew, t.expires = began.Add(t.lifetime/2), began.Add(t.lifetime)
}
