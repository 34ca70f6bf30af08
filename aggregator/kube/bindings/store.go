// Package bindings watches RoleBindings, to find the namespaces in which RBAC can grant a
// user anything. It grants nothing itself: it only saves reviews of the other namespaces.
package bindings

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	rbac "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apiserver/pkg/authentication/serviceaccount"
	"k8s.io/apiserver/pkg/authentication/user"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher"
)

const (
	pageSize = 500
	// staleAfter is how long the bindings are used after their watch has failed: as long as
	// the result of a review is cached.
	staleAfter = time.Minute
)

// A subject is a user or a group. A service account is a user.
type subject struct {
	group bool
	name  string
}

// A Store holds the subjects of all RoleBindings. It is safe for concurrent use.
type Store struct {
	client  watcher.Client[*rbac.RoleBindingList]
	watcher *watcher.Watcher

	mu       sync.RWMutex
	subjects map[types.NamespacedName][]subject // nil: not listed yet
}

// New returns a Store, which is empty until Run. The client must cover all namespaces.
func New(client watcher.Client[*rbac.RoleBindingList], metrics *watcher.Metrics, log *slog.Logger) *Store {
	impact := func() string { return "a tenant's query about all namespaces takes a review for each" }
	return &Store{client: client, watcher: watcher.New("rolebindings", impact, log, metrics)}
}

// Run watches the RoleBindings until ctx ends.
func (s *Store) Run(ctx context.Context) {
	watcher.Run(ctx, s.watcher, watcher.Source[*rbac.RoleBindingList]{Client: s.client, PageSize: pageSize, Optional: true}, watchStore{s})
}

// Namespaces returns the namespaces with a RoleBinding that names the user or one of the
// user's groups. It reports false if the RoleBindings are unknown or stale.
func (s *Store) Namespaces(u user.Info) (map[string]bool, bool) {
	if _, failed := s.watcher.State(); failed != nil && time.Since(failed.Since) > staleAfter {
		return nil, false
	}
	identities := map[subject]bool{{name: u.GetName()}: true}
	for _, group := range u.GetGroups() {
		identities[subject{true, group}] = true
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	bound := map[string]bool{}
	for binding, subjects := range s.subjects {
		if slices.ContainsFunc(subjects, func(s subject) bool { return identities[s] }) {
			bound[binding.Namespace] = true
		}
	}
	return bound, s.subjects != nil
}

// An item is the name and the subjects of a RoleBinding.
type item struct {
	name     types.NamespacedName
	subjects []subject
}

// watchStore implements [watcher.Store].
type watchStore struct{ *Store }

func (watchStore) Convert(b *rbac.RoleBinding) (item, error) {
	subjects := make([]subject, len(b.Subjects))
	for i, s := range b.Subjects {
		subjects[i] = subject{s.Kind == rbac.GroupKind, s.Name}
		if s.Kind == rbac.ServiceAccountKind {
			subjects[i].name = serviceaccount.MakeUsername(cmp.Or(s.Namespace, b.Namespace), s.Name)
		}
	}
	return item{types.NamespacedName{Namespace: b.Namespace, Name: b.Name}, subjects}, nil
}

func (s watchStore) Set(b item) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.subjects[b.name] = b.subjects
}

func (s watchStore) Delete(b item) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.subjects, b.name)
}

func (s watchStore) Replace(list []item) {
	all := make(map[types.NamespacedName][]subject, len(list))
	for _, b := range list {
		all[b.name] = b.subjects
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.subjects = all
}
