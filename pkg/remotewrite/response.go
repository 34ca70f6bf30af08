package remotewrite

import (
	"errors"
	"fmt"
	"io"
	"net/http"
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
}

func (e *responseError) Error() string {
	if e.text == "" {
		return fmt.Sprintf("the store returned status %d", e.status)
	}
	return fmt.Sprintf("the store returned status %d: %s", e.status, e.text)
}

// final reports whether repeating the same request is useless.
func (e *responseError) final() bool {
	switch e.status {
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
	success := a.status/100 == 2
	// The count has no meaning in 1.0. A store without 2.0 omits it, and treats the message as
	// empty or damaged.
	written, err := strconv.Atoi(resp.Header.Get(writtenHeader))
	counted := r.version == v2 && err == nil
	switch {
	case a.status == http.StatusUnsupportedMediaType, r.version == v2 && !counted && a.final() && !a.tooLarge():
		return errVersion
	case success && (!counted || written >= r.samples):
		return nil
	case success:
		a.text = strings.TrimSpace(fmt.Sprintf("it wrote only %d of %d samples %s", written, r.samples, a.text))
	}
	if counted {
		a.written = min(max(written, 0), r.samples)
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
