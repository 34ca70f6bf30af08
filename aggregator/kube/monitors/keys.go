package monitors

import (
	"context"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	typed "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/discovery"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/monitor"
)

// Keys reads the keys of Secrets and ConfigMaps. The aggregator may do so only where a namespace has granted it.
type Keys struct {
	Client interface {
		typed.SecretsGetter
		typed.ConfigMapsGetter
	}
	// Home is Rollcall's namespace. OwnSecrets are those in it that the aggregator reads for itself, which no monitor
	// may send to a target.
	Home       string
	OwnSecrets []string
}

// Read is a [discovery.KeyReader].
func (k Keys) Read(ctx context.Context, ref monitor.KeyRef) (string, error) {
	kind := "Secret"
	if ref.ConfigMap {
		kind = "ConfigMap"
	}
	switch {
	case len(validation.NameIsDNSSubdomain(ref.Name, false)) > 0:
		return "", fmt.Errorf("%.100q is not the name of a %s", ref.Name, kind)
	case !ref.ConfigMap && ref.Namespace == k.Home && slices.Contains(k.OwnSecrets, ref.Name):
		return "", fmt.Errorf("the Secret %s is Rollcall's own", ref.Name)
	}
	value, found, err := k.get(ctx, ref)
	switch {
	case apierrors.IsForbidden(err):
		return "", fmt.Errorf("Rollcall may not read the %s %s; grant the aggregators' service account get on it, with a Role in the namespace %s", kind, ref.Name, ref.Namespace) //nolint:staticcheck // It begins with a name.
	case apierrors.IsNotFound(err):
		return "", fmt.Errorf("the %s %s does not exist", kind, ref.Name)
	case err != nil:
		return "", fmt.Errorf("read the %s %s: %w: %w", kind, ref.Name, discovery.ErrTemporary, err)
	case !found:
		return "", fmt.Errorf("the %s %s has no key %.100q", kind, ref.Name, ref.Key)
	}
	return value, nil
}

func (k Keys) get(ctx context.Context, ref monitor.KeyRef) (value string, found bool, _ error) {
	if ref.ConfigMap {
		o, err := k.Client.ConfigMaps(ref.Namespace).Get(ctx, ref.Name, metav1.GetOptions{})
		if err != nil {
			return "", false, err
		}
		value, found = o.Data[ref.Key]
		return value, found, nil
	}
	o, err := k.Client.Secrets(ref.Namespace).Get(ctx, ref.Name, metav1.GetOptions{})
	if err != nil {
		return "", false, err
	}
	data, found := o.Data[ref.Key]
	return string(data), found, nil
}
