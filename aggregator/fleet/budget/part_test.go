package budget

import (
	"context"
	"errors"
	"testing"
)

func TestPartFailsAloneAndReleasesItsMemory(t *testing.T) {
	err := runQuery(t, NewMemory(8000, 1000), func(ctx context.Context, whole *Account) error {
		use := func(bytes int64) error {
			return whole.DoPart(ctx, 600, func(_ context.Context, part *Account) error { return part.Reserve(bytes) })
		}
		if _, ok := errors.AsType[*TooLargeError](use(5000)); !ok {
			t.Error("a part exceeds its limit")
		}
		if err := errors.Join(use(600), use(600), whole.Reserve(600), ctx.Err()); err != nil {
			t.Errorf("the query does not go on: %v", err)
		}
		return use(600)
	})
	if tooLarge, ok := errors.AsType[*TooLargeError](err); !ok || tooLarge.Limit != 1000 {
		t.Errorf("got %v, want the limit of the whole query", err)
	}
}
