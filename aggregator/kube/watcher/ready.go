package watcher

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/rest"
)

// CheckServer returns an error if the API server does not respond, or reports that it is not ready. A refusal is no
// error, because it shows that the server runs.
func CheckServer(ctx context.Context, client rest.Interface) error {
	err := client.Get().AbsPath("/readyz").MaxRetries(0).Do(ctx).Error()
	refusal, hasResponded := errors.AsType[*apierrors.StatusError](err)
	switch {
	case !hasResponded:
		return err
	case refusal.Status().Code >= http.StatusInternalServerError: // The body lists dozens of checks.
		return fmt.Errorf("its /readyz has the status %d", refusal.Status().Code)
	}
	return nil
}
