package remotewrite

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/process/cli"
)

const (
	// maxText limits the bytes read from a response body, which serves only for error messages. The
	// rest is dropped with the connection.
	maxText = 2 << 10
	// maxRetryAfter caps the delay that a store can request.
	maxRetryAfter = 10 * time.Minute
	// minSecret is the length of the shortest secret that is removed from a response's text.
	// Shorter ones, such as a tenant's name, would match parts of ordinary words.
	minSecret = 6
	// writtenHeader has the number of samples that a store of version 2.0 has written.
	writtenHeader = "X-Prometheus-Remote-Write-Samples-Written"
)

// errVersion means that the store does not support the message's version.
var errVersion = errors.New("the store supports neither version of remote write")

// A responseError is a response that does not confirm all samples.
type responseError struct {
	status   int
	text     string
	location string // the target of a redirect
	written  int    // samples that the store confirms nevertheless
	isPage   bool   // the body is HTML, which proxies and sign-on pages return, but no store
}

func (e *responseError) Error() string {
	if e.text == "" {
		return fmt.Sprintf("the store returned status %d", e.status)
	}
	return fmt.Sprintf("the store returned status %d: %s", e.status, e.text)
}

// final reports whether repeating the same request is useless.
func (e *responseError) final() bool {
	if e.isPage || e.needsTLS() {
		return e.tooLarge()
	}
	switch e.status {
	case http.StatusTooManyRequests:
		return e.atSeriesLimit()
	case http.StatusBadRequest, http.StatusConflict, http.StatusUnprocessableEntity: // 409 is Thanos'
		return !e.wrongPath()
	case http.StatusInternalServerError:
		// Prometheus 2.42 returns this for a sample before its out-of-order window. The whole text must match:
		// a store with replicas may list such a rejection beside an error that is worth retrying.
		return e.text == "too old sample"
	}
	return e.tooLarge() || e.status/100 == 2
}

// wrongPath reports whether the store has no such route. VictoriaMetrics responds to that with status 400.
func (e *responseError) wrongPath() bool {
	return e.status == http.StatusNotFound || e.status == http.StatusMethodNotAllowed || strings.Contains(e.text, "unsupported path requested")
}

// needsTLS reports whether a server of Go has received plain HTTP on its port for HTTPS.
func (e *responseError) needsTLS() bool {
	return strings.Contains(e.text, "HTTP request to an HTTPS server")
}

// atSeriesLimit reports whether the store has written the series that it knows, and dropped only the new series. Mimir and
// Amazon's service do that. Thanos rejects the whole request at its limit, so repeating that request loses nothing.
func (e *responseError) atSeriesLimit() bool {
	return e.status == http.StatusTooManyRequests && (seriesLimit.MatchString(e.text) || e.written > 0)
}

var seriesLimit = regexp.MustCompile(`err-mimir-max-active-series|exceeded the active series limit|per-(user|metric|labelset) series limit`)

func (e *responseError) tooLarge() bool { return e.status == http.StatusRequestEntityTooLarge }

// tooOld reports whether the store rejected samples for their age. The protocol has no status for
// that, so this matches the words of Prometheus' storage and of Mimir.
func (e *responseError) tooOld() bool {
	return strings.Contains(e.text, "out of bounds") || strings.Contains(e.text, "too old")
}

// checkResponse returns nil if a response confirms all samples of a request, errVersion if the store needs
// the other version, and otherwise a [responseError]. The error contains none of the secrets.
func checkResponse(resp *http.Response, r *Request, secrets []string) error {
	body, _ := io.ReadAll(io.LimitReader(resp.Body, maxText))
	text := string(body)
	for _, secret := range secrets {
		if len(secret) >= minSecret {
			text = strings.ReplaceAll(text, secret, "xxxxx")
		}
	}
	a := &responseError{status: resp.StatusCode, text: oneLine(text), location: cli.Redact(resp.Header.Get("Location"))}
	a.isPage = strings.HasPrefix(http.DetectContentType(body), "text/html")
	success := a.status/100 == 2 && !a.isPage
	// The count has no meaning in 1.0. A store without 2.0 omits it, and treats the message as
	// empty or damaged.
	written, err := strconv.Atoi(resp.Header.Get(writtenHeader))
	counted := r.version == v2 && err == nil
	if counted {
		a.written = min(max(written, 0), r.samples)
	}
	mayBeUnparsed := a.final() && !a.tooLarge() && !a.atSeriesLimit()
	switch {
	case a.status == http.StatusUnsupportedMediaType, r.version == v2 && !counted && mayBeUnparsed:
		return errVersion
	case success && (!counted || written >= r.samples):
		return nil
	case success:
		a.text = strings.TrimSpace(fmt.Sprintf("it wrote only %d of %d samples %s", written, r.samples, a.text))
	}
	return a
}

// oneLine shortens a response's text to one line, for use in a sentence.
func oneLine(text string) string {
	const maxLength = 300 // bytes
	s := strings.Join(strings.Fields(strings.ToValidUTF8(text, "")), " ")
	if len(s) > maxLength {
		s = strings.ToValidUTF8(s[:maxLength], "") + "…"
	}
	return s
}

// retryAfter converts a Retry-After header, which holds seconds or a date, to seconds between 0 and
// maxRetryAfter.
func retryAfter(text string) string {
	seconds, _ := strconv.Atoi(text)
	if t, err := http.ParseTime(text); err == nil {
		seconds = int(time.Until(t) / time.Second)
	}
	return strconv.Itoa(min(max(seconds, 0), int(maxRetryAfter/time.Second)))
}
