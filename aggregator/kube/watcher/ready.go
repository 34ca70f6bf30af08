package watcher

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	corev1 "k8s.io/client-go/kubernetes/typed/core/v1"
)

// CheckServer returns an error if the API server does not respond, or is not ready and cannot be read either. A refusal of
// /readyz is no error, because it shows that the server runs.
func CheckServer(ctx context.Context, client corev1.CoreV1Interface) error {
	// One of several servers may take minutes to shut down, and serves normally meanwhile.
	err := client.RESTClient().Get().AbsPath("/readyz").Param("exclude", "shutdown").MaxRetries(0).Do(ctx).Error()
	refusal, hasResponded := errors.AsType[*apierrors.StatusError](err)
	if !hasResponded {
		return err
	}
	status := refusal.Status().Code
	if status < http.StatusInternalServerError {
		return nil
	}
	if _, err := client.Nodes().List(ctx, metav1.ListOptions{Limit: 1}); err != nil {
		return fmt.Errorf("its /readyz has the status %d, and listing a node fails: %w", status, err)
	}
	return nil
}
