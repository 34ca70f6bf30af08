package watcher

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metainternal "k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/cache"

	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

const (
	// listTimeout bounds the request for one page, in seconds.
	listTimeout = 30
	// watchGrace is how long a watch may outlast the timeout that was sent to the API
	// server. Without it, a watch on an unresponsive server would never end.
	watchGrace = 30 * time.Second
)

// errListExpired means that the API server no longer has the list's later pages; it keeps
// them for 5 to 10 minutes. Client-go would then request the whole list at once. If paging
// took that long, such a response is too large for both sides.
var errListExpired = errors.New("the list expired before its last page")

// A Client lists and watches a resource whose list has the type L. Client-go's typed clients
// implement it. It must not have a timeout, which would end watches.
type Client[L runtime.Object] interface {
	List(ctx context.Context, opts metav1.ListOptions) (L, error)
	Watch(ctx context.Context, opts metav1.ListOptions) (watch.Interface, error)
}

// A Source describes how to list and watch a resource, or a subset of it.
type Source[L runtime.Object] struct {
	Client Client[L]
	// Fields and Labels are selectors. Empty ones select all objects.
	Fields, Labels string
	// PageSize is the number of objects in one list request. It must be positive.
	PageSize int64
	// Check, if not nil, receives the result of each list request, and returns the error that
	// counts as its result. first is set for the first page.
	Check func(page L, first bool, err error) error
	// Optional marks a resource that the RBAC rules of a release do not grant. [Run] waits for
	// the permission, and until then reports failures only to [Watcher.Notify].
	Optional bool
	// OftenAbsent marks an optional resource that most clusters lack. Its absence is logged only at debug level.
	OftenAbsent bool
}

// A Store receives objects of the type O, and holds them as items of the type T. Its methods
// are called one at a time, and Replace before Set and Delete.
//
// A panic in Convert, Set or Delete drops that event, so the object is outdated until its next event
// or list. In a list, a panic in Convert omits the object, so the store takes it for deleted. A panic in
// Replace fails the list, which is repeated. Replace should therefore recover from the panics of single
// items. A method that panics must release its locks, and leave the store usable.
type Store[O, T any] interface {
	// Convert returns the item of an object. It should drop unused fields, because the items
	// of all pages stay in memory until the last page arrives. An error fails a list request.
	// For an event, it is logged at debug level, and the event is dropped.
	Convert(*O) (T, error)
	// Set adds or updates an item.
	Set(T)
	// Delete removes an item, which has the last state of its object.
	Delete(T)
	// Replace replaces all items. The list is in page order, and the store owns it.
	Replace([]T)
}

// Run keeps a store in sync with a source until ctx ends. It must be called only once for
// w. While the API server is down, the store keeps its contents and Run retries: first after
// about a second, then less often, but at least every 10 s. If it responds with errors, Run waits up to a minute.
func Run[L runtime.Object, O, T any](ctx context.Context, w *Watcher, from Source[L], into Store[O, T]) {
	if from.Optional {
		w.awaitPermission(ctx, from.OftenAbsent, func(ctx context.Context) error {
			_, err := list(ctx, w, from, into, metav1.ListOptions{Limit: 1})
			return err
		})
	}
	requests := pagedLists{&cache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, opts metav1.ListOptions) (runtime.Object, error) {
			return request(ctx, w, verbList, func() (runtime.Object, error) { return list(ctx, w, from, into, opts) })
		},
		WatchFuncWithContext: func(ctx context.Context, opts metav1.ListOptions) (watch.Interface, error) {
			return request(ctx, w, verbWatch, func() (watch.Interface, error) { return startWatch(ctx, from, opts) })
		},
	}}
	r := cache.NewReflectorWithOptions(requests, new(O), reflectorStore[O, T]{w, into}, cache.ReflectorOptions{Name: w.resource})
	r.WatchListPageSize = from.PageSize
	r.RunWithContext(withQuietLog(ctx, w.log))
}

// RunOne is like [Run] for the object with the given name. It calls set with each state of
// the object, or with nil if the object does not exist.
func RunOne[L runtime.Object, O any](ctx context.Context, w *Watcher, from Source[L], name string, set func(*O)) {
	from.Fields, from.PageSize = fields.OneTermEqualSelector(metav1.ObjectNameField, name).String(), 1
	Run(ctx, w, from, one[O](set))
}

// one is the [Store] of a single object.
type one[O any] func(*O)

func (one[O]) Convert(o *O) (*O, error) { return o, nil }

func (set one[O]) Set(o *O) { set(o) }

func (set one[O]) Delete(*O) { set(nil) }

func (set one[O]) Replace(list []*O) { set(cmp.Or(list...)) }

// startWatch begins a watch that ends soon after its timeout.
func startWatch[L runtime.Object](ctx context.Context, from Source[L], opts metav1.ListOptions) (watch.Interface, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Duration(*opts.TimeoutSeconds)*time.Second+watchGrace)
	opts.FieldSelector = from.Fields
	opts.LabelSelector = from.Labels
	events, err := from.Client.Watch(ctx, opts)
	if err != nil {
		cancel()
		return nil, err
	}
	return limitedWatch{events, cancel}, nil
}

// list requests one page, and converts its objects.
func list[L runtime.Object, O, T any](ctx context.Context, w *Watcher, from Source[L], into Store[O, T], opts metav1.ListOptions) (runtime.Object, error) {
	if opts.Limit == 0 {
		return nil, errListExpired // client-go omits the limit only in this case
	}
	// Request the current state. The API server would send the older state that the
	// reflector accepts in one response, however large.
	opts.ResourceVersion, opts.ResourceVersionMatch = "", ""
	opts.TimeoutSeconds = new(int64(listTimeout))
	opts.FieldSelector = from.Fields
	opts.LabelSelector = from.Labels
	page, err := from.Client.List(ctx, opts)
	if from.Check != nil {
		err = from.Check(page, opts.Continue == "", err)
	}
	if err != nil {
		return nil, err
	}
	header := any(page).(metav1.ListInterface)
	items := &metainternal.List{ListMeta: metav1.ListMeta{ResourceVersion: header.GetResourceVersion(), Continue: header.GetContinue()}}
	err = meta.EachListItem(page, func(o runtime.Object) error {
		item, err := convert(w, into, any(o).(*O))
		if errors.Is(err, obs.ErrPanic) {
			return nil
		}
		items.Items = append(items.Items, &listed[T]{item})
		return err
	})
	return items, err
}

// convert calls the store's Convert, and returns a panic as an error.
func convert[O, T any](w *Watcher, into Store[O, T], o *O) (item T, err error) {
	err = w.guard(o, func() (err error) {
		item, err = into.Convert(o)
		return err
	})
	return item, err
}

// guard calls f, which processes the object o, and returns a panic as an error.
func (w *Watcher) guard(o any, f func() error) error {
	var namespace, name string
	if named, ok := o.(metav1.Object); ok {
		namespace, name = named.GetNamespace(), named.GetName()
	}
	return obs.Guard(w.log, f, slog.String("resource", w.resource), slog.String("namespace", namespace), slog.String("name", name))
}

// listed makes an item a [runtime.Object], which client-go requires of the items of a list.
type listed[T any] struct{ item T }

func (*listed[T]) GetObjectKind() schema.ObjectKind { return schema.EmptyObjectKind }

// DeepCopyObject returns l itself, which is immutable.
func (l *listed[T]) DeepCopyObject() runtime.Object { return l }

// pagedLists makes the reflector list page by page, which every API server supports. With
// the alternative, a streaming list, client-go can take a minute to stop.
type pagedLists struct{ *cache.ListWatch }

// IsWatchListSemanticsUnSupported turns off the reflector's streaming list.
func (pagedLists) IsWatchListSemanticsUnSupported() bool { return true }

// limitedWatch is a watch that cancels its context when it is stopped.
type limitedWatch struct {
	watch.Interface
	cancel context.CancelFunc
}

func (w limitedWatch) Stop() {
	w.Interface.Stop()
	w.cancel()
}

// reflectorStore adapts a Store to cache.ReflectorStore. The reflector drops events whose
// object is not an *O.
type reflectorStore[O, T any] struct {
	watcher *Watcher
	into    Store[O, T]
}

// event converts the object of an event, and passes its item to apply.
func (r reflectorStore[O, T]) event(obj any, apply func(T)) error {
	r.watcher.recordContact()
	return r.watcher.guard(obj, func() error {
		item, err := r.into.Convert(obj.(*O))
		if err == nil {
			apply(item)
		}
		return err
	})
}

func (r reflectorStore[O, T]) Add(obj any) error { return r.event(obj, r.into.Set) }

func (r reflectorStore[O, T]) Update(obj any) error { return r.Add(obj) }

func (r reflectorStore[O, T]) Delete(obj any) error { return r.event(obj, r.into.Delete) }

func (r reflectorStore[O, T]) Replace(list []any, _ string) error {
	items := make([]T, len(list))
	for i, l := range list {
		items[i] = l.(*listed[T]).item
	}
	err := obs.Guard(r.watcher.log, func() error {
		r.into.Replace(items)
		return nil
	}, slog.String("resource", r.watcher.resource))
	r.watcher.recordResult(verbStore, err)
	return err
}

func (reflectorStore[O, T]) Resync() error { return nil }

// Bookmark is called about once a minute, even if no object changes.
func (r reflectorStore[O, T]) Bookmark(string) error {
	r.watcher.recordContact()
	return nil
}
