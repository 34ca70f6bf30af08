package secure

import (
	"cmp"
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"

	core "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/authentication/authenticatorfactory"
	"k8s.io/apiserver/pkg/authentication/request/headerrequest"
	"k8s.io/apiserver/pkg/server/dynamiccertificates"
	"k8s.io/client-go/kubernetes"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher"
)

// This ConfigMap holds the cluster's client CA, and the CA and headers with which the API server
// forwards requests.
const trustNamespace, trustConfigMap = "kube-system", "extension-apiserver-authentication"

// trusted has the contents of that ConfigMap. It is safe for concurrent use. The three controllers that k8s.io/apiserver has
// for it would each wake the process twice a second.
type trusted struct {
	clients, proxy caBundle
	forwarding     atomic.Pointer[forwarding]
}

// forwarding has the names of the headers of a forwarded request, and the names that the certificate of its proxy may have.
type forwarding struct {
	users, uids, groups, extraPrefixes, proxies []string
}

// readTrusted fails if it cannot read the ConfigMap, because every forwarded request would then be anonymous.
func readTrusted(ctx context.Context, client kubernetes.Interface) (*trusted, error) {
	t := &trusted{clients: caBundle{key: "client-ca-file"}, proxy: caBundle{key: "requestheader-client-ca-file"}}
	c, err := client.CoreV1().ConfigMaps(trustNamespace).Get(ctx, trustConfigMap, metav1.GetOptions{})
	if err == nil {
		err = t.set(c.Data)
	}
	if t.forwarding.Load() == nil { // The watch logs an invalid CA.
		return nil, fmt.Errorf("ConfigMap %s/%s: %w", trustNamespace, trustConfigMap, err)
	}
	return t, nil
}

// watch follows the ConfigMap until ctx ends.
func (t *trusted) watch(ctx context.Context, client kubernetes.Interface, metrics *watcher.Metrics, log *slog.Logger) {
	w := watcher.New("configmaps", func() string { return "changes of the cluster's client CAs are not noticed" }, log, metrics)
	from := watcher.Source[*core.ConfigMapList]{Client: client.CoreV1().ConfigMaps(trustNamespace)}
	watcher.RunOne(ctx, w, from, trustConfigMap, func(c *core.ConfigMap) {
		if c == nil { // The API server creates it again.
			return
		}
		if err := t.set(c.Data); err != nil {
			log.Warn("an invalid value is ignored", "namespace", trustNamespace, "configmap", trustConfigMap, "err", err)
		}
	})
}

// set takes the valid parts of the ConfigMap's data.
func (t *trusted) set(data map[string]string) error {
	return errors.Join(t.setForwarding(data), t.clients.set(data), t.proxy.set(data))
}

func (t *trusted) setForwarding(data map[string]string) error {
	var f forwarding
	for key, list := range map[string]*[]string{
		"requestheader-username-headers":     &f.users,
		"requestheader-uid-headers":          &f.uids,
		"requestheader-group-headers":        &f.groups,
		"requestheader-extra-headers-prefix": &f.extraPrefixes,
		"requestheader-allowed-names":        &f.proxies,
	} {
		if err := json.Unmarshal([]byte(cmp.Or(data[key], "null")), list); err != nil {
			return fmt.Errorf("%s: %w", key, err)
		}
	}
	t.forwarding.Store(&f)
	return nil
}

// requestHeaders returns a configuration that follows the ConfigMap.
func (t *trusted) requestHeaders() *authenticatorfactory.RequestHeaderConfig {
	type names = headerrequest.StringSliceProviderFunc
	return &authenticatorfactory.RequestHeaderConfig{
		CAContentProvider:   &t.proxy,
		UsernameHeaders:     names(func() []string { return t.forwarding.Load().users }),
		UIDHeaders:          names(func() []string { return t.forwarding.Load().uids }),
		GroupHeaders:        names(func() []string { return t.forwarding.Load().groups }),
		ExtraHeaderPrefixes: names(func() []string { return t.forwarding.Load().extraPrefixes }),
		AllowedClientNames:  names(func() []string { return t.forwarding.Load().proxies }),
	}
}

// pool returns the CAs of all clients.
func (t *trusted) pool() *x509.CertPool {
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(t.clients.CurrentCABundleContent())
	pool.AppendCertsFromPEM(t.proxy.CurrentCABundleContent())
	return pool
}

// A caBundle is the last valid value of one key. It implements [dynamiccertificates.CAContentProvider].
type caBundle struct {
	key string

	mu      sync.Mutex
	content dynamiccertificates.CAContentProvider // nil while the cluster has no such CA
}

func (b *caBundle) set(data map[string]string) error {
	if data[b.key] == "" {
		return nil
	}
	content, err := dynamiccertificates.NewStaticCAContent(b.key, []byte(data[b.key]))
	if err != nil {
		return err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.content = content
	return nil
}

func (b *caBundle) Name() string { return b.key }

// AddListener does nothing, because the authenticators read the bundle for each request.
func (*caBundle) AddListener(dynamiccertificates.Listener) {}

func (b *caBundle) CurrentCABundleContent() []byte {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.content == nil {
		return nil
	}
	return b.content.CurrentCABundleContent()
}

func (b *caBundle) VerifyOptions() (x509.VerifyOptions, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.content == nil {
		return x509.VerifyOptions{}, false
	}
	return b.content.VerifyOptions()
}
