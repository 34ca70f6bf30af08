package configmap

import (
	"context"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rollcall-metrics/rollcall/aggregator/sharedstate"
)

// probedAt is the annotation that a [Probe] writes. The API server does not store an update that changes nothing.
const probedAt = "rollcall/write-checked"

// A Probe finds out whether the API server accepts writes. It uses the ConfigMap of the register, which every
// installation may update. It is not safe for concurrent use.
type Probe struct {
	ConfigMaps ConfigMaps
	// version is the resource version after the last call.
	version string
}

// Write updates the ConfigMap, unless it has changed since the last call. The error wraps [sharedstate.ErrNoStore] if
// a right or a policy forbids the update, which shows nothing about other writes.
func (p *Probe) Write(ctx context.Context) error {
	err := p.write(ctx)
	switch {
	case apierrors.IsConflict(err): // Another write has just succeeded.
		return nil
	case apierrors.IsNotFound(err), apierrors.IsForbidden(err), apierrors.IsInvalid(err), apierrors.IsBadRequest(err):
		return fmt.Errorf("%w: Rollcall may not update the ConfigMap %s: %w", sharedstate.ErrNoStore, ConfigMap, err)
	}
	return err
}

func (p *Probe) write(ctx context.Context) error {
	c, err := p.ConfigMaps.Get(ctx, ConfigMap, meta.GetOptions{})
	if err != nil {
		return err
	}
	hasChanged := p.version != "" && p.version != c.ResourceVersion
	p.version = c.ResourceVersion
	if hasChanged {
		return nil
	}
	meta.SetMetaDataAnnotation(&c.ObjectMeta, probedAt, time.Now().UTC().Format(time.RFC3339Nano))
	updated, err := p.ConfigMaps.Update(ctx, c, meta.UpdateOptions{})
	if err != nil {
		return err
	}
	p.version = updated.ResourceVersion
	return nil
}
