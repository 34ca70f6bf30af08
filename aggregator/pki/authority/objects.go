package authority

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"maps"

	core "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/retry"
)

// The names of the objects, and of their data keys.
const (
	AuthoritySecret = "rollcall-authority"
	authoritiesKey  = "authorities.pem"
	anchorsKey      = "anchors.v1.pem" // encoded like authoritiesKey; another format needs another key
	TrustConfigMap  = "rollcall-trust"
	bundleKey       = "ca.crt"     // members trust all of it, so it must never contain an anchor
	anchorBundleKey = "anchor.crt" // for clients that keep a copy
	GossipSecret    = "rollcall-gossip"
	gossipKey       = "gossip.keys"
)

// Secrets reads and updates the Secrets of one namespace. Client-go's typed client
// implements it.
type Secrets interface {
	Get(ctx context.Context, name string, opts meta.GetOptions) (*core.Secret, error)
	Update(ctx context.Context, secret *core.Secret, opts meta.UpdateOptions) (*core.Secret, error)
}

// ConfigMaps reads and updates the ConfigMaps of one namespace. Client-go's typed client
// implements it.
type ConfigMaps interface {
	Get(ctx context.Context, name string, opts meta.GetOptions) (*core.ConfigMap, error)
	Update(ctx context.Context, configMap *core.ConfigMap, opts meta.UpdateOptions) (*core.ConfigMap, error)
}

// update replaces the value of one key of a Secret with the result of change, which receives
// the current value. It retries on a conflict.
func update(ctx context.Context, secrets Secrets, name, key string, change func(content []byte) ([]byte, error), log *slog.Logger) error {
	return updateData(ctx, secrets, name, func(data map[string][]byte) (err error) {
		data[key], err = change(data[key])
		return err
	}, log)
}

// updateData lets change modify a copy of a Secret's data, and stores all changes in one request. It retries on a conflict.
func updateData(ctx context.Context, secrets Secrets, name string, change func(data map[string][]byte) error, log *slog.Logger) error {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	return retryOnConflict(func() error {
		s, err := secrets.Get(ctx, name, meta.GetOptions{})
		if err != nil {
			return withManifestHint(err)
		}
		next := s.DeepCopy()
		if next.Data == nil {
			next.Data = map[string][]byte{}
		}
		if err := change(next.Data); err != nil {
			return err
		}
		if maps.EqualFunc(next.Data, s.Data, bytes.Equal) {
			return nil
		}
		if _, err = secrets.Update(ctx, next, meta.UpdateOptions{}); err == nil {
			log.Info("secret changed", "secret", name)
		}
		return err
	})
}

// publish writes the CA certificates to the ConfigMap that agents mount. It retries on a
// conflict.
func (k *Keeper) publish(ctx context.Context, all cas) error {
	want := map[string]string{bundleKey: bundle(all.authorities)}
	if len(all.anchors) > 0 {
		// With the yearly CAs, a copy also verifies aggregators of 9bb9f453, which send no intermediate certificate.
		want[anchorBundleKey] = bundle(all.anchors) + want[bundleKey]
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	return retryOnConflict(func() error {
		c, err := k.cfg.ConfigMaps.Get(ctx, TrustConfigMap, meta.GetOptions{})
		if err != nil {
			return withManifestHint(err)
		}
		next := c.DeepCopy()
		if next.Data == nil {
			next.Data = map[string]string{}
		}
		maps.Copy(next.Data, want)
		if maps.Equal(next.Data, c.Data) {
			return nil
		}
		if _, err = k.cfg.ConfigMaps.Update(ctx, next, meta.UpdateOptions{}); err == nil {
			k.log.Info("CAs published", "configmap", TrustConfigMap)
		}
		return err
	})
}

// retryOnConflict repeats an attempt a few times while it has a conflict, and returns the error of the last one.
func retryOnConflict(attempt func() error) (err error) {
	// Client-go's own result is nil if the attempt has timed out.
	_ = retry.RetryOnConflict(retry.DefaultRetry, func() error {
		err = attempt()
		return err
	})
	return err
}

func withManifestHint(err error) error {
	if apierrors.IsNotFound(err) {
		return fmt.Errorf("%w; the manifests create it empty: apply them again", err)
	}
	return err
}
