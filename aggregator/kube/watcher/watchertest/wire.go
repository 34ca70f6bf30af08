package watchertest

import (
	"bytes"
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"syscall"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer/streaming"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
)

// Protobuf is the content type of a [Server]'s lists.
const Protobuf = "application/vnd.kubernetes.protobuf"

// Config starts the server and returns a configuration for typed clients, which use
// protobuf. The server stops when the test ends.
func (s *Server) Config() *rest.Config {
	listener := &pipes{accepted: make(chan net.Conn), closed: make(chan struct{})}
	server := httptest.NewUnstartedServer(s)
	_ = server.Listener.Close()
	server.Listener = listener
	server.Start()
	transport := &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		conn, err := listener.dial(ctx)
		if err != nil {
			return nil, err
		}
		if !s.admit(conn) {
			_ = conn.Close()
			return nil, &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}
		}
		return conn, nil
	}}
	s.t.Cleanup(func() {
		transport.CloseIdleConnections()
		s.Cut()
		server.Close()
	})
	return &rest.Config{Host: "http://api", Transport: transport, QPS: -1, ContentConfig: rest.ContentConfig{
		ContentType: Protobuf, AcceptContentTypes: Protobuf + ",application/json",
	}}
}

// admit records a new connection, unless the server is down.
func (s *Server) admit(conn net.Conn) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.down {
		s.conns = append(s.conns, conn)
	}
	return !s.down
}

// Watching reports whether r is a watch request rather than a list request.
func Watching(r *http.Request) bool { return r.URL.Query().Get("watch") != "" }

// Status returns an Interceptor that responds with err in the API server's format.
func Status(err *apierrors.StatusError) Interceptor {
	return func(w http.ResponseWriter, _ *http.Request) bool {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(int(err.ErrStatus.Code))
		status := err.ErrStatus
		status.TypeMeta = metav1.TypeMeta{Kind: "Status", APIVersion: "v1"}
		b, _ := runtime.Encode(scheme.Codecs.LegacyCodec(schema.GroupVersion{Version: "v1"}), &status)
		_, _ = w.Write(b)
		return true
	}
}

// Text returns an Interceptor that responds with status 200 and the given body.
func Text(contentType, body string) Interceptor {
	return func(w http.ResponseWriter, _ *http.Request) bool {
		w.Header().Set("Content-Type", contentType)
		_, _ = w.Write([]byte(body))
		return true
	}
}

// ToWatches restricts an Interceptor to watch requests.
func ToWatches(intercept Interceptor) Interceptor {
	return func(w http.ResponseWriter, r *http.Request) bool { return Watching(r) && intercept(w, r) }
}

func serveWatch(w http.ResponseWriter, r *http.Request, events <-chan watch.Event) {
	info := protobufInfo()
	w.Header().Set("Content-Type", Protobuf+";stream=watch")
	w.WriteHeader(http.StatusOK)
	flush := w.(http.Flusher).Flush
	flush()
	out := streaming.NewEncoder(info.StreamSerializer.NewFrameWriter(w), scheme.Codecs.EncoderForVersion(info.StreamSerializer.Serializer, schema.GroupVersion{Version: "v1"}))
	for {
		select {
		case <-r.Context().Done():
			return
		case e := <-events:
			var raw bytes.Buffer
			_ = encoder().Encode(e.Object.DeepCopyObject(), &raw) // Encoding sets its kind.
			if err := out.Encode(&metav1.WatchEvent{Type: string(e.Type), Object: runtime.RawExtension{Raw: raw.Bytes()}}); err != nil {
				return
			}
			flush()
		}
	}
}

func protobufInfo() runtime.SerializerInfo {
	info, _ := runtime.SerializerInfoForMediaType(scheme.Codecs.SupportedMediaTypes(), Protobuf)
	return info
}

func encoder() runtime.Encoder {
	return scheme.Codecs.EncoderForVersion(protobufInfo().Serializer, schema.GroupVersions(scheme.Scheme.PrioritizedVersionsAllGroups()))
}

// pipes is an in-memory net.Listener.
type pipes struct {
	accepted chan net.Conn
	closed   chan struct{}
	once     sync.Once
}

func (p *pipes) dial(ctx context.Context) (net.Conn, error) {
	client, server := net.Pipe()
	select {
	case p.accepted <- server:
		return client, nil
	case <-p.closed:
		return nil, net.ErrClosed
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (p *pipes) Accept() (net.Conn, error) {
	select {
	case c := <-p.accepted:
		return c, nil
	case <-p.closed:
		return nil, net.ErrClosed
	}
}

func (p *pipes) Close() error {
	p.once.Do(func() { close(p.closed) })
	return nil
}

func (p *pipes) Addr() net.Addr { return &net.UnixAddr{Name: "api", Net: "pipe"} }
