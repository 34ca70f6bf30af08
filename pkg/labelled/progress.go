package labelled

import "context"

type progressKey struct{}

// WithProgress returns a context in which a [Reader] calls progress before each block that it reads. Over a
// long period, it reads thousands before it has the first series.
func WithProgress(ctx context.Context, progress func()) context.Context {
	return context.WithValue(ctx, progressKey{}, progress)
}

// ReportProgress calls the function of [WithProgress], if ctx has one.
func ReportProgress(ctx context.Context) {
	if progress, ok := ctx.Value(progressKey{}).(func()); ok {
		progress()
	}
}
