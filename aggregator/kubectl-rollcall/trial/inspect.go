package trial

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/rest"
)

const (
	// inspectTimeout limits all requests before the start. It leaves time to log in with a credential plugin.
	inspectTimeout = 2 * time.Minute
	// proxyTimeout limits the test of the node proxy. The API server refuses at once, so a slower response
	// depends on the kubelet.
	proxyTimeout = time.Second
)

// A RightsError lists the required rights that the user lacks.
type RightsError struct {
	// Missing has the arguments of kubectl auth can-i for each right.
	Missing []string
}

func (e *RightsError) Error() string {
	return "you lack rights that a trial needs; each of these commands must print yes:"
}

// An inspection tests rights by using them, because an access review would be a POST request.
type inspection struct {
	objects metadata.Interface
	missing []string
	failed  error // the first error other than a refusal
}

// inspect checks the required rights, and returns the number of all nodes and of the selected ones.
func inspect(ctx context.Context, config *rest.Config, client *http.Client, selector labels.Selector) (nodes, selected int, err error) {
	ctx, cancel := context.WithTimeout(ctx, inspectTimeout)
	defer cancel()
	kube, err := kubernetes.NewForConfigAndClient(config, client)
	if err != nil {
		return 0, 0, err
	}
	var in inspection
	if in.objects, err = metadata.NewForConfigAndClient(config, client); err != nil {
		return 0, 0, err
	}
	// Version 0 lets the API server use its cache.
	all := in.listAndWatch(ctx, "nodes", "", metav1.ListOptions{ResourceVersion: "0"})
	in.listAndWatch(ctx, "pods", " -A", metav1.ListOptions{Limit: 1})
	var example string
	for _, node := range all {
		if selector.Matches(labels.Set(node.Labels)) {
			example = node.Name
			selected++
		}
	}
	if example != "" && in.failed == nil {
		ctx, cancel := context.WithTimeout(ctx, proxyTimeout)
		defer cancel()
		// A kubelet's own refusal is not a Status. Like its other failures, it concerns only that node.
		err := summary(kube, example).Param("only_cpu_and_memory", "true").MaxRetries(0).Do(ctx).Error()
		if apierrors.IsForbidden(err) && !apierrors.IsUnexpectedServerError(err) {
			in.missing = append(in.missing, "get nodes --subresource=proxy")
		}
	}
	switch {
	case in.failed != nil:
		err = in.failed
	case len(in.missing) > 0:
		err = &RightsError{in.missing}
	case len(all) == 0:
		err = errors.New("the cluster has no nodes")
	case selected == 0:
		err = fmt.Errorf("none of the %d nodes matches --selector %s; kubectl get nodes --show-labels lists their labels", len(all), selector)
	}
	return len(all), selected, err
}

// listAndWatch tests both verbs on a resource, and returns its list. scope ends the arguments of can-i.
func (in *inspection) listAndWatch(ctx context.Context, resource, scope string, opts metav1.ListOptions) []metav1.PartialObjectMetadata {
	if in.failed != nil {
		return nil
	}
	client := in.objects.Resource(corev1.SchemeGroupVersion.WithResource(resource))
	list, err := client.List(ctx, opts)
	in.record("list", resource, scope, err)
	if in.failed != nil {
		return nil
	}
	if err != nil {
		list = new(metav1.PartialObjectMetadataList)
	}
	events, err := client.Watch(ctx, metav1.ListOptions{ResourceVersion: list.ResourceVersion})
	in.record("watch", resource, scope, err)
	if err == nil {
		events.Stop()
	}
	return list.Items
}

func (in *inspection) record(verb, resource, scope string, err error) {
	switch {
	case apierrors.IsForbidden(err):
		in.missing = append(in.missing, verb+" "+resource+scope)
	case err != nil:
		// The cause is not wrapped, because the plugin would advise --server, which does not apply to a trial.
		in.failed = fmt.Errorf("%s %s: %s; check that kubectl get %[2]s works", verb, resource, err.Error())
	}
}
