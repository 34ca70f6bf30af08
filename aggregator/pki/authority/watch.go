package authority

import (
	"context"
	"fmt"

	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher"
)

// A ListWatcher lists and watches a resource whose lists have the type L. Client-go's typed
// clients implement it.
type ListWatcher[L runtime.Object] interface {
	List(ctx context.Context, opts meta.ListOptions) (L, error)
	Watch(ctx context.Context, opts meta.ListOptions) (watch.Interface, error)
}

// oneObject returns the source of the object with the given name. of is an empty object of its type.
func oneObject[L runtime.Object](client ListWatcher[L], name string, of runtime.Object, optional bool) watcher.Source {
	only := fields.OneTermEqualSelector(meta.ObjectNameField, name).String()
	return watcher.Source{
		List: func(ctx context.Context, opts meta.ListOptions) (runtime.Object, error) {
			opts.FieldSelector = only
			return client.List(ctx, opts)
		},
		Watch: func(ctx context.Context, opts meta.ListOptions) (watch.Interface, error) {
			opts.FieldSelector = only
			return client.Watch(ctx, opts)
		},
		Of: of, PageSize: 1, Optional: optional,
	}
}

// An observer is the [watcher.Store] of one object. It is called with each state of the object,
// and with nil if the object does not exist.
type observer[T any] func(*T)

func (f observer[T]) Set(obj any) error {
	o, ok := obj.(*T)
	if !ok {
		return fmt.Errorf("%T is not a %T", obj, o)
	}
	f(o)
	return nil
}

func (f observer[T]) Delete(any) error {
	f(nil)
	return nil
}

func (f observer[T]) Replace(list []any) error {
	if len(list) == 0 {
		return f.Delete(nil)
	}
	return f.Set(list[0])
}
