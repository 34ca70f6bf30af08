package alert

import (
	"context"
	"errors"
	"io"
	"testing"
	"text/template"
)

func TestRegularExpressionsStopInTime(t *testing.T) {
	for _, text := range []string{`{{match "a" "a"}}`, `{{reReplaceAll "a" "b" "a"}}`} {
		ctx, cancel := context.WithCancelCause(t.Context())
		parsed := template.Must(template.New("").Funcs(confinedFuncs(ctx)).Parse(text))
		if err := parsed.Execute(io.Discard, nil); err != nil {
			t.Errorf("%s: %v", text, err)
		}
		cancel(errExpandTime)
		if err := parsed.Execute(io.Discard, nil); !errors.Is(err, errExpandTime) {
			t.Errorf("%s after its time: error = %v, want %v", text, err, errExpandTime)
		}
	}
}
