package client

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
)

func TestErrorsOnWhichClientsAct(t *testing.T) {
	today := func(path string) *http.Response {
		w := httptest.NewRecorder()
		apiv1.New(apiv1.Config{Resolution: 15 * time.Second}, nil).ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, path, nil))
		return w.Result()
	}
	sending := func(fields string) *http.Response {
		w := httptest.NewRecorder()
		_, _ = w.WriteString(`{"error":{` + fields + `}}`)
		return w.Result()
	}
	for name, tc := range map[string]struct {
		response    *http.Response
		unsupported bool
		badStep     bool
	}{
		"unknown path":             {response: today("/api/v1/future"), unsupported: true},
		"unknown parameter":        {response: today("/api/v1/node?future=1"), unsupported: true},
		"invalid step":             {response: today("/api/v1/node?step=20s"), badStep: true},
		"invalid window":           {response: today("/api/v1/node?window=step")},
		"reason with another text": {response: sending(`"reason":"unknown_path","message":"gone"`), unsupported: true},
		"0.6: unknown path":        {response: sending(`"message":"no such path: /api/v1/future"`), unsupported: true},
		"0.6: unknown parameter":   {response: sending(`"message":"parameter \"name\" is not for events; known are window"`), unsupported: true},
		"0.6: invalid step":        {response: sending(`"message":"parameter \"step\": 20s is not a multiple"`), badStep: true},
		"0.6: unknown node":        {response: sending(`"message":"node \"no such path\" is not expected"`)},
	} {
		err := parseError(tc.response)
		_ = tc.response.Body.Close()
		e, _ := errors.AsType[*Error](err)
		if e.IsUnsupported() != tc.unsupported || IsInvalid(err, "step") != tc.badStep {
			t.Errorf("%s: got %#v", name, e)
		}
	}
}
