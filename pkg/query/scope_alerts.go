package query

import "context"

// Alerts returns a function that reports whether the request may see the alerts and rules of a
// namespace. The empty namespace stands for those of nodes and of the whole cluster. They may contain
// any data, and so require the rights to see nodes and all pods.
func (s Scope) Alerts(ctx context.Context) (func(namespace string) bool, error) {
	pods, err := s.Objects(ctx, Subject{Pods: true})
	if err != nil {
		return nil, err
	}
	nodes, err := s.Objects(ctx, Subject{})
	if err != nil {
		return nil, err
	}
	whole := pods.visible.All && !nodes.Empty()
	return func(namespace string) bool { return whole || namespace != "" && pods.Has(namespace) }, nil
}
