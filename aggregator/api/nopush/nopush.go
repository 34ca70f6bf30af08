// Package nopush refuses OTLP and remote write, with an error that names the manual's page on pushed metrics.
package nopush

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protowire"
)

// message is one line of ASCII without a percent sign, so it needs no escaping in a status line or a header of gRPC.
// It is shorter than 256 bytes, after which some senders cut it.
const message = "Rollcall accepts neither OTLP nor remote write; it only scrapes metrics. " +
	"See https://github.com/rollcall-metrics/rollcall/blob/main/docs/opentelemetry.md"

const (
	// status is the only one after which all senders give up. vmagent retries 404, 405 and 501 forever.
	status = http.StatusBadRequest
	// unimplemented is the code of gRPC, which OTLP does not retry.
	unimplemented = 12
	// maxBody limits the part of a request that is read, in bytes. vmagent sends up to 8 MiB.
	maxBody = 16 << 20
	// timeout limits a slow client's upload, and its read of the response. It is the default of OTLP's exporters.
	timeout = 10 * time.Second
	// grpcPrefix begins the methods of all OTLP services.
	grpcPrefix = "/opentelemetry.proto.collector."
)

// The ends of the paths to which clients push. Each store has its own prefix, such as /api/v1/otlp.
var (
	otlpPaths        = []string{"/v1/metrics", "/v1/traces", "/v1/logs"}
	remoteWritePaths = []string{"/api/v1/write", "/api/v1/push", "/api/v1/receive"}
)

// Before returns a handler that refuses pushes, and passes all other requests to next.
// The response is the same for all callers, so it needs no authentication.
func Before(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		refuse := refusalOf(r)
		if refuse == nil {
			next.ServeHTTP(w, r)
			return
		}
		discardBody(w, r)
		refuse(w)
	})
}

// refusalOf returns the function that refuses a request in its protocol, or nil if the request is no push.
func refusalOf(r *http.Request) func(http.ResponseWriter) {
	isPath := func(suffix string) bool { return strings.HasSuffix(r.URL.Path, suffix) }
	switch {
	case r.Method != http.MethodPost:
		return nil
	case strings.HasPrefix(r.URL.Path, grpcPrefix):
		return refuseGRPC
	case slices.ContainsFunc(remoteWritePaths, isPath):
		return refuseRemoteWrite
	case !slices.ContainsFunc(otlpPaths, isPath):
		return nil
	case strings.HasPrefix(r.Header.Get("Content-Type"), "application/json"):
		return refuseJSON
	}
	return refuseProtobuf
}

// discardBody reads the request. A client whose connection is closed during its upload would see no response, and retry.
func discardBody(w http.ResponseWriter, r *http.Request) {
	_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(timeout)) // Only a test's writer has no deadline.
	_, _ = io.CopyN(io.Discard, r.Body, maxBody)                               // The request is refused in any case.
}

func refuseRemoteWrite(w http.ResponseWriter) { http.Error(w, message, status) }

// refuseProtobuf sends a google.rpc.Status. The Collector shows no other body.
func refuseProtobuf(w http.ResponseWriter) {
	const codeField, messageField = 1, 2
	body := protowire.AppendTag(nil, codeField, protowire.VarintType)
	body = protowire.AppendVarint(body, unimplemented)
	body = protowire.AppendTag(body, messageField, protowire.BytesType)
	body = protowire.AppendString(body, message)
	sendWithReason(w, "application/x-protobuf", body)
}

// refuseJSON sends a google.rpc.Status as JSON.
func refuseJSON(w http.ResponseWriter) {
	sendWithReason(w, "application/json", fmt.Appendf(nil, `{"code":%d,"message":%q}`, unimplemented, message))
}

// sendWithReason repeats the message in the status line, because the SDKs for Python and Node.js log nothing else.
// A handler can write that line only to the connection itself, which is then closed.
func sendWithReason(w http.ResponseWriter, contentType string, body []byte) {
	w.Header().Set("Content-Type", contentType)
	conn, _, err := http.NewResponseController(w).Hijack()
	if err != nil { // HTTP/2 has no status line.
		w.WriteHeader(status)
		_, _ = w.Write(body) // The client may have disconnected.
		return
	}
	defer conn.Close()
	resp := http.Response{
		StatusCode: status, Status: message, ProtoMajor: 1, ProtoMinor: 1, Close: true,
		Header: w.Header(), ContentLength: int64(len(body)), Body: io.NopCloser(bytes.NewReader(body)),
	}
	_ = conn.SetWriteDeadline(time.Now().Add(timeout)) // If that fails, so does the write.
	_ = resp.Write(conn)                               // The client may have disconnected.
}

// refuseGRPC sends a response without a body, whose headers also serve as its trailers.
func refuseGRPC(w http.ResponseWriter) {
	w.Header().Set("Content-Type", "application/grpc")
	w.Header().Set("Grpc-Status", strconv.Itoa(unimplemented))
	w.Header().Set("Grpc-Message", message)
	w.WriteHeader(http.StatusOK)
}
