package remotewrite

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
)

// remedy suggests a fix for an error, or returns "".
func remedy(err error) string {
	var (
		response    *responseError
		authority   x509.UnknownAuthorityError
		hostname    x509.HostnameError
		certificate x509.CertificateInvalidError
		dns         *net.DNSError
		network     *net.OpError
	)
	switch {
	case errors.As(err, &response):
		return response.remedy()
	case errors.Is(err, errToken):
		return "Check the settings that begin with REMOTE_WRITE_OAUTH2_."
	case errors.Is(err, errAWS):
		return "Give this pod's service account an IAM role, or set REMOTE_WRITE_SIGV4_ACCESS_KEY and REMOTE_WRITE_SIGV4_SECRET_KEY."
	case errors.Is(err, errVersion):
		return "Check --remote-write-url (REMOTE_WRITE_URL): it is not a remote write endpoint."
	case errors.As(err, &authority):
		return "Set --remote-write-ca-file (REMOTE_WRITE_CA) to the CA of the store's certificate."
	case errors.As(err, &hostname), errors.As(err, &certificate):
		return "Renew the store's certificate, for the name in --remote-write-url."
	case errors.As(err, &dns):
		return "Check --remote-write-url (REMOTE_WRITE_URL), and that a NetworkPolicy lets this pod query DNS."
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, os.ErrDeadlineExceeded):
		return "The store is slow, or a NetworkPolicy or firewall drops the requests."
	case errors.As(err, &network) && network.Op == "remote error": // a TLS alert
		return "If the store requires a client certificate, check --remote-write-cert-file (REMOTE_WRITE_CERT)."
	case errors.As(err, &network):
		return "See that the store runs, and that a NetworkPolicy lets this pod reach it."
	}
	return ""
}

func (e *responseError) remedy() string {
	switch {
	case e.tooLarge():
		return "Even one slot of one pod or metric is too large, so it is dropped. Let the store and its proxies accept requests of 1 MB."
	case e.needsTLS():
		return "Begin --remote-write-url (REMOTE_WRITE_URL) with https://."
	case e.isPage && (e.status/100 == 2 || e.status == http.StatusBadRequest):
		return "A proxy or a web page has responded in place of the store. Check --remote-write-url (REMOTE_WRITE_URL), and the client certificate if there is one."
	case e.atSeriesLimit():
		return "The store drops new series, and they are not sent again. Raise its limit of active series, or omit some with --remote-write-drop (REMOTE_WRITE_DROP)."
	case e.status/100 == 2:
		return "The other samples are not sent again. See the store's log for the reason."
	case e.final():
		return "The store rejects these samples, and they are not sent again. If it reports that they are out of order, too old or out of bounds, let it accept old samples (its out-of-order time window), or ignore this if it has them already. If it names a limit, raise that, or omit the series with --remote-write-drop (REMOTE_WRITE_DROP)."
	case e.status == http.StatusUnauthorized, e.status == http.StatusForbidden:
		return "Check the credentials in the Secret. If the store has tenants, set --remote-write-headers (REMOTE_WRITE_HEADERS) to X-Scope-OrgID=TENANT."
	case e.wrongPath():
		return "Check the path of --remote-write-url (REMOTE_WRITE_URL): /api/v1/write for Prometheus, which needs --web.enable-remote-write-receiver, and VictoriaMetrics, /api/v1/push for Mimir and Cortex, /api/v1/receive for Thanos."
	case e.status == http.StatusTooManyRequests:
		return "The store limits the rate. If this lasts, raise its limit, or lower --remote-write-backfill-rate (REMOTE_WRITE_BACKFILL_RATE)."
	case e.status/100 == 3:
		return fmt.Sprintf("Set --remote-write-url (REMOTE_WRITE_URL) to the redirect's target: %q.", e.location)
	case e.status/100 == 5:
		return "See the store's log."
	}
	return ""
}
