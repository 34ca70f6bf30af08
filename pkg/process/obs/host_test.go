package obs

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestCheckHost(t *testing.T) {
	const loopback = "127.0.0.1:40000"
	for name, test := range map[string]struct {
		client, host string
		refused      bool
	}{
		"localhost":              {loopback, "localhost", false},
		"localhost at any port":  {loopback, "LocalHost:18000", false},
		"IPv4 loopback":          {loopback, "127.0.0.1:8000", false},
		"IPv6 loopback":          {"[::1]:40000", "[::1]:8000", false},
		"IPv6 without a port":    {"[::1]:40000", "[::1]", false},
		"another IP address":     {loopback, "192.0.2.7:8000", false},
		"a probe by a sidecar":   {"127.0.0.6:40000", "[2001:db8::7]:8000", false},
		"a name from a pod":      {"192.0.2.9:40000", "rollcall-aggregator.rollcall:8000", false},
		"a name":                 {loopback, "other.example", true},
		"a name with a port":     {loopback, "other.example:8000", true},
		"a name over IPv6":       {"[::1]:40000", "other.example", true},
		"a name over mapped IP":  {"[::ffff:127.0.0.1]:40000", "other.example", true},
		"a name from a sidecar":  {"127.0.0.6:40000", "rollcall-aggregator", true},
		"starts like localhost":  {loopback, "localhost.example", true},
		"starts like an address": {loopback, "127.0.0.1.example:8000", true},
	} {
		t.Run(name, func(t *testing.T) {
			served := false
			h := CheckHost(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { served = true }), "the remedy")
			r := httptest.NewRequest(http.MethodGet, "/", nil)
			r.RemoteAddr = test.client
			r.Host = test.host
			w := httptest.NewRecorder()
			h.ServeHTTP(w, r)
			if served == test.refused || (w.Code == http.StatusForbidden) != test.refused {
				t.Fatalf("served: %v, status %d", served, w.Code)
			}
			for _, want := range []string{test.host, "DNS rebinding", "the remedy"} {
				if test.refused && !strings.Contains(w.Body.String(), want) {
					t.Errorf("%q lacks %q", w.Body, want)
				}
			}
		})
	}
}

func TestCheckHostOnConnection(t *testing.T) {
	server := httptest.NewServer(CheckHost(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}), UseLocalhost))
	defer server.Close()
	for request, want := range map[string]int{
		"GET / HTTP/1.0":                        http.StatusOK,
		"GET / HTTP/1.1\r\nHost: localhost":     http.StatusOK,
		"GET / HTTP/1.1\r\nHost: other.example": http.StatusForbidden,
	} {
		conn, err := net.Dial("tcp", server.Listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		if _, err := io.WriteString(conn, request+"\r\n\r\n"); err != nil {
			t.Fatal(err)
		}
		resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
		if err != nil || resp.StatusCode != want {
			t.Errorf("%q: got %v, %v; want status %d", request, resp, err, want)
		}
	}
}
