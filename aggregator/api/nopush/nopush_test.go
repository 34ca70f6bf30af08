package nopush

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
)

const protobuf = "application/x-protobuf"

// send returns the response to a request, which has the status 418 if the request was passed on, and the unread bytes of its body.
func send(t *testing.T, method, path, contentType string) (w *httptest.ResponseRecorder, unread int) {
	t.Helper()
	body := strings.NewReader(strings.Repeat("x", 1<<20))
	r := httptest.NewRequestWithContext(t.Context(), method, path, body)
	r.Header.Set("Content-Type", contentType)
	w = httptest.NewRecorder()
	next := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusTeapot) })
	Before(next).ServeHTTP(w, r)
	return w, body.Len()
}

// A reader returns the error that the clients of a protocol find in a response.
type reader func(w *httptest.ResponseRecorder) string

func firstLine(w *httptest.ResponseRecorder) string {
	line, _, _ := strings.Cut(w.Body.String(), "\n")
	return line
}

func protobufMessage(w *httptest.ResponseRecorder) string {
	const codeAndTag = "\x08\x0c\x12"
	rest, _ := strings.CutPrefix(w.Body.String(), codeAndTag)
	text, _ := protowire.ConsumeString([]byte(rest))
	return text
}

func jsonMessage(w *httptest.ResponseRecorder) string {
	var s struct{ Message string }
	if err := json.Unmarshal(w.Body.Bytes(), &s); err != nil {
		return err.Error()
	}
	return s.Message
}

func grpcMessage(w *httptest.ResponseRecorder) string {
	if w.Header().Get("Grpc-Status") != "12" {
		return ""
	}
	return w.Header().Get("Grpc-Message")
}

func TestPushesAreRefused(t *testing.T) {
	const grpcMethod = "/opentelemetry.proto.collector.metrics.v1.MetricsService/Export"
	for _, test := range []struct {
		path, contentType string
		status            int
		read              reader
	}{
		{"/v1/metrics", protobuf, http.StatusBadRequest, protobufMessage},
		{"/v1/traces", protobuf, http.StatusBadRequest, protobufMessage},
		{"/otlp/v1/metrics", protobuf, http.StatusBadRequest, protobufMessage},
		{"/api/v1/otlp/v1/metrics", protobuf, http.StatusBadRequest, protobufMessage},
		{"/v1/logs", "application/json; charset=utf-8", http.StatusBadRequest, jsonMessage},
		{grpcMethod, "application/grpc", http.StatusOK, grpcMessage},
		{"/api/v1/write", protobuf, http.StatusBadRequest, firstLine},
		{"/prometheus/api/v1/write", protobuf, http.StatusBadRequest, firstLine},
		{"/api/v1/push", protobuf, http.StatusBadRequest, firstLine},
		{"/api/v1/receive", protobuf, http.StatusBadRequest, firstLine},
	} {
		w, unread := send(t, http.MethodPost, test.path, test.contentType)
		if got := test.read(w); w.Code != test.status || got != message {
			t.Errorf("%s: got %d %q", test.path, w.Code, got)
		}
		if unread > 0 {
			t.Errorf("%s: %d bytes of the request are unread", test.path, unread)
		}
	}
}

func TestStatusLineHasMessage(t *testing.T) {
	server := httptest.NewServer(Before(http.NotFoundHandler()))
	defer server.Close()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, server.URL+"/v1/metrics", bytes.NewReader(make([]byte, 4<<20)))
	if err != nil {
		t.Fatal(err)
	}
	resp, err := server.Client().Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil || resp.Status != "400 "+message || !bytes.HasSuffix(body, []byte(message)) {
		t.Errorf("got %s, %q, %v", resp.Status, body, err)
	}
}

func TestOtherRequestsPass(t *testing.T) {
	for path, method := range map[string]string{
		"/api/v1/pod/v1/logs": http.MethodGet, // the pod logs in the namespace v1
		"/api/v1/query":       http.MethodPost,
		"/api/v1/read":        http.MethodPost,
	} {
		w, unread := send(t, method, path, protobuf)
		if w.Code != http.StatusTeapot || unread == 0 {
			t.Errorf("%s %s: got %d, with %d bytes unread", method, path, w.Code, unread)
		}
	}
}

func TestMessageNamesPage(t *testing.T) {
	_, page, _ := strings.Cut(message, "/blob/main/")
	text, err := os.ReadFile("../../../" + page)
	if err != nil {
		t.Fatal(err)
	}
	if reason, _, _ := strings.Cut(message, ";"); !strings.Contains(string(text), reason) {
		t.Errorf("%s lacks %q", page, reason)
	}
}
