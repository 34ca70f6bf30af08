package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spf13/pflag"
	authenticationv1 "k8s.io/api/authentication/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/nodes"
	"github.com/rollcall-metrics/rollcall/pkg/kubelet"
)

// fakeAccounts issues tokens that name the account and count the requests.
type fakeAccounts struct {
	requests int
	err      error
}

func (a *fakeAccounts) CreateToken(_ context.Context, account string, _ *authenticationv1.TokenRequest, _ metav1.CreateOptions) (*authenticationv1.TokenRequest, error) {
	a.requests++
	return &authenticationv1.TokenRequest{Status: authenticationv1.TokenRequestStatus{Token: fmt.Sprint(account, "-", a.requests)}}, a.err
}

// oneNode is a cluster with the node win.
type oneNode struct{ at nodes.Endpoint }

func (*oneNode) Agentless() []string                       { return []string{"win"} }
func (n *oneNode) Endpoint(string) (nodes.Endpoint, error) { return n.at, nil }

func TestKubeletFollowsItsNode(t *testing.T) {
	var flags agentlessFlags
	fs := pflag.NewFlagSet("", pflag.ContinueOnError)
	flags.addFlags(fs)
	if err := errors.Join(fs.Parse([]string{"--agentless", "--kubelet-insecure-tls"}), flags.validate()); err != nil {
		t.Fatal(err)
	}
	serve := func(name string) nodes.Endpoint {
		server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			fmt.Fprintf(w, `{"node":{"nodeName":"%s %s"}}`, name, r.Header.Get("Authorization"))
		}))
		t.Cleanup(server.Close)
		addr := server.Listener.Addr().(*net.TCPAddr)
		return nodes.Endpoint{Address: addr.IP.String(), Port: addr.Port}
	}
	first, second := serve("first"), serve("second")
	node := &oneNode{first}
	k, err := flags.config(node, &fakeAccounts{}).Kubelet("win")
	if err != nil {
		t.Fatal(err)
	}
	defer k.Close()
	for _, step := range []struct {
		at   nodes.Endpoint
		want string
	}{
		{first, "first Bearer rollcall-kubelet-reader-1"},
		{second, "second Bearer rollcall-kubelet-reader-1"},
		{nodes.Endpoint{Address: "not an address", Port: 1}, "neither an IP address nor a DNS name"},
		{first, "first Bearer"},
	} {
		node.at = step.at
		resp, err := k.Fetch(t.Context(), kubelet.Light)
		if got := fmt.Sprint(string(resp.Body), err); !strings.Contains(got, step.want) {
			t.Errorf("%v: %s, want %q", step.at, got, step.want)
		}
	}
}

func TestAccountToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		accounts := &fakeAccounts{}
		token, down := newAccountToken(accounts, "reader", "agentless.enabled", tokenLifetime), errors.New("down")
		for _, step := range []struct {
			name     string
			after    time.Duration
			err      error
			want     string // empty for an error
			requests int
		}{
			{"first", 0, nil, "reader-1", 1},
			{"cached", 4 * time.Minute, nil, "reader-1", 1},
			{"renewed", time.Minute, nil, "reader-2", 2},
			{"renewal fails", 5 * time.Minute, down, "reader-2", 3},
			{"expired", 5 * time.Minute, down, "", 4},
			{"no retry at once", time.Second, nil, "", 4},
			{"recovered", tokenRetry, nil, "reader-5", 5},
		} {
			time.Sleep(step.after)
			accounts.err = step.err
			got, err := token.get(t.Context())
			if got != step.want || errors.Is(err, down) != (got == "") || accounts.requests != step.requests {
				t.Errorf("%s: %q, %v after %d requests", step.name, got, err, accounts.requests)
			}
		}
	})
}

func TestAccountTokenAdvisesItsComponentOnlyIfRefused(t *testing.T) {
	account := schema.GroupResource{Resource: "serviceaccounts"}
	for cause, advises := range map[error]bool{
		apierrors.NewForbidden(account, "reader", errors.New("no right")): true,
		apierrors.NewNotFound(account, "reader"):                          true,
		errors.New("connection refused"):                                  false,
	} {
		_, err := newAccountToken(&fakeAccounts{err: cause}, "reader", "agentless.enabled", tokenLifetime).get(t.Context())
		if !errors.Is(err, cause) || strings.Contains(err.Error(), "Helm value agentless.enabled") != advises {
			t.Errorf("after %v: got %v", cause, err)
		}
	}
}
