package obs

import (
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
)

// UseLocalhost is the remedy for [CheckHost] on a port that accepts no other names.
const UseLocalhost = "use localhost or an IP address in the URL"

// CheckHost returns a handler that protects next from DNS rebinding: a website points its own name to
// 127.0.0.1, and a browser then lets the site read the local port, or a port that is forwarded there.
//
// The handler responds with 403 if a request comes from loopback and its Host is a name other than
// localhost. The response ends with remedy. Requests from other addresses pass with any Host.
func CheckHost(next http.Handler, remedy string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if isFromLoopback(r) && isForeignHost(r.Host) {
			const cause = "a website could use that name to read this port (DNS rebinding)"
			http.Error(w, fmt.Sprintf("the Host %.100q is refused, because %s; %s", r.Host, cause, remedy), http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	})
}

func isFromLoopback(r *http.Request) bool {
	client, err := netip.ParseAddrPort(r.RemoteAddr)
	return err == nil && client.Addr().IsLoopback()
}

// isForeignHost reports whether a website could control the name in a Host header. An IP address has
// no DNS record, and browsers always send the header. The port is ignored, because forwarding changes it.
func isForeignHost(host string) bool {
	name := (&url.URL{Host: host}).Hostname()
	if name == "" || strings.EqualFold(name, "localhost") {
		return false
	}
	_, err := netip.ParseAddr(name)
	return err != nil
}
