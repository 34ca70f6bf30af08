// Package configmap keeps what aggregators share in ConfigMaps: the register of nodes, the
// state of alerts and notifications, and the position of the export.
package configmap

import (
	"context"
	"fmt"
	"sync/atomic"

	core "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rollcall-metrics/rollcall/aggregator/sharedstate"
)

// The names of the ConfigMaps. The manifests create them empty, because the right to create
// ConfigMaps cannot be limited to one name.
const (
	ConfigMap     = "rollcall-register"
	Alerts        = "rollcall-alerts"
	Notifications = "rollcall-notifications"
	Export        = "rollcall-export"
)

// key is the key of the register in the ConfigMap's binaryData.
const key = "register.json.gz"

// stateKey is the same for the other ConfigMaps.
const stateKey = "state"

// ConfigMaps reads and updates the ConfigMaps of one namespace. Client-go's typed client
// implements it.
type ConfigMaps interface {
	Get(ctx context.Context, name string, opts meta.GetOptions) (*core.ConfigMap, error)
	Update(ctx context.Context, configMap *core.ConfigMap, opts meta.UpdateOptions) (*core.ConfigMap, error)
}

// A Store implements [sharedstate.Store].
type Store struct {
	configMaps ConfigMaps
	name, key  string
	// last is the ConfigMap as it was last read. An update must keep its labels and annotations.
	last atomic.Pointer[core.ConfigMap]
}

// New returns the Store of the register, in the namespace of configMaps.
func New(configMaps ConfigMaps) *Store {
	return &Store{configMaps: configMaps, name: ConfigMap, key: key}
}

// NewState returns the Store of [Alerts], [Notifications] or [Export].
func NewState(configMaps ConfigMaps, name string) *Store {
	return &Store{configMaps: configMaps, name: name, key: stateKey}
}

// Load implements [sharedstate.Store].
func (s *Store) Load(ctx context.Context) (content []byte, version string, err error) {
	c, err := s.configMaps.Get(ctx, s.name, meta.GetOptions{})
	if err != nil {
		return nil, "", s.classify(err)
	}
	s.last.Store(c)
	return c.BinaryData[s.key], c.ResourceVersion, nil
}

// Save implements [sharedstate.Store].
func (s *Store) Save(ctx context.Context, content []byte, version string) error {
	c := s.last.Load().DeepCopy()
	if c == nil || c.ResourceVersion != version {
		return sharedstate.ErrConflict
	}
	if c.BinaryData == nil {
		c.BinaryData = map[string][]byte{}
	}
	c.BinaryData[s.key] = content
	_, err := s.configMaps.Update(ctx, c, meta.UpdateOptions{})
	return s.classify(err)
}

func (s *Store) classify(err error) error {
	switch {
	case apierrors.IsConflict(err):
		return sharedstate.ErrConflict
	case apierrors.IsNotFound(err), apierrors.IsForbidden(err):
		return fmt.Errorf("%w: %w; apply the manifests of this version, which create the ConfigMap %s and the right to update it", sharedstate.ErrNoStore, err, s.name)
	}
	return err
}
