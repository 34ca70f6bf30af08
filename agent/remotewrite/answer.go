package remotewrite

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"
)

const (
	// maxText is how much of an answer is read, for people; more is dropped with the
	// connection. A store's answer is never needed.
	maxText = 2 << 10
	// maxRetryAfter bounds what a store can ask for.
	maxRetryAfter = 10 * time.Minute
)

// errVersion says that the store does not know the message's version.
var errVersion = errors.New("the store knows neither version of remote write")

// An answer is one that is not a success.
type answer struct {
	status   int
	text     string
	location string // where a redirect leads
}

func (a *answer) Error() string {
	if a.text == "" {
		return fmt.Sprintf("the store answers with status %d", a.status)
	}
	return fmt.Sprintf("the store answers with status %d: %s", a.status, a.text)
}

// final reports whether the store would refuse the same samples again.
func (a *answer) final() bool {
	switch a.status {
	case http.StatusBadRequest, http.StatusConflict, http.StatusUnprocessableEntity: // 409 is Thanos'
		return true
	}
	return false
}

// judge returns an [answer] if a response is no success, and errVersion if the message has to be
// of the other version.
func judge(resp *http.Response, v version) error {
	text, _ := io.ReadAll(io.LimitReader(resp.Body, maxText))
	// Only stores that know 2.0 say how much they have written. Others take the message
	// for an empty one, or for a damaged one.
	known := v == v1 || resp.Header.Get("X-Prometheus-Remote-Write-Samples-Written") != ""
	if resp.StatusCode/100 == 2 && known {
		return nil
	}
	a := &answer{status: resp.StatusCode, text: oneLine(text), location: resp.Header.Get("Location")}
	if a.status == http.StatusUnsupportedMediaType || !known && (a.status/100 == 2 || a.final()) {
		return errVersion
	}
	return a
}

// oneLine is an answer's text as part of a sentence.
func oneLine(text []byte) string {
	const most = 300 // bytes
	s := strings.Join(strings.Fields(strings.ToValidUTF8(string(text), "")), " ")
	if len(s) > most {
		s = strings.ToValidUTF8(s[:most], "") + "…"
	}
	return s
}

// retryAfter returns the header of that name, which is seconds or a date, as seconds within bounds.
func retryAfter(text string) string {
	seconds, _ := strconv.Atoi(text)
	if t, err := http.ParseTime(text); err == nil {
		seconds = int(time.Until(t) / time.Second)
	}
	return strconv.Itoa(min(max(seconds, 0), int(maxRetryAfter/time.Second)))
}
