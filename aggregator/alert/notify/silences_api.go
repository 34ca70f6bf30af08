package notify

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/prometheus/model/labels"
)

// maxList limits a list of silences or alerts, in bytes.
const maxList = 64 << 20

// A storedSilence is a silence in Alertmanager's API.
type storedSilence struct {
	ID        string    `json:"id,omitempty"`
	Matchers  []matcher `json:"matchers"`
	StartsAt  time.Time `json:"startsAt"`
	EndsAt    time.Time `json:"endsAt"`
	CreatedBy string    `json:"createdBy"`
	Comment   string    `json:"comment"`
	Status    struct {
		State string `json:"state"`
	} `json:"status,omitzero"`
}

// A matcher requires a value of a label. An empty value requires its absence.
type matcher struct {
	Name    string `json:"name"`
	Value   string `json:"value"`
	IsRegex bool   `json:"isRegex"`
}

// matchersOf returns the matchers for the alerts that have some labels, and lack others.
func matchersOf(l labels.Labels, absent []string) (all []matcher) {
	l.Range(func(label labels.Label) { all = append(all, matcher{Name: label.Name, Value: label.Value}) })
	for _, name := range absent {
		all = append(all, matcher{Name: name})
	}
	return all
}

// sizeOf estimates the JSON of a silence with some matchers, in bytes.
func sizeOf(matchers []matcher) int {
	const ofSilence, ofMatcher = 600, 56
	size := ofSilence
	for _, m := range matchers {
		size += ofMatcher + len(m.Name) + len(m.Value)
	}
	return size
}

func (s *storedSilence) isExpired() bool { return s.Status.State == "expired" }

// alert returns the labels that the silence requires.
func (s *storedSilence) alert() labels.Labels {
	b := labels.NewBuilder(labels.EmptyLabels())
	for _, m := range s.Matchers {
		b.Set(m.Name, m.Value)
	}
	return b.Labels()
}

// excludes reports whether the silence requires the absence of each of some labels.
func (s *storedSilence) excludes(names []string) bool {
	for _, name := range names {
		if !slices.Contains(s.Matchers, matcher{Name: name}) {
			return false
		}
	}
	return true
}

// A silencesAPI manages the silences of one instance of Alertmanager.
type silencesAPI struct {
	client *http.Client
	header http.Header
	// alertsURL ends in [alertsPath]. The other routes are beside it.
	alertsURL *url.URL
}

// silences returns the silences of an author, including the expired ones.
func (a *silencesAPI) silences(ctx context.Context, author string) (all []storedSilence, _ error) {
	err := eachListed(ctx, a, a.alertsURL.JoinPath("../silences"), func(s storedSilence) {
		if s.CreatedBy != author {
			return
		}
		if s.isExpired() {
			s.Comment = "" // There may be thousands.
		}
		all = append(all, s)
	})
	return all, err
}

// eachAlert calls each with the labels of the current alerts that have one of some sorted names.
func (a *silencesAPI) eachAlert(ctx context.Context, names []string, each func(map[string]string)) error {
	u := *a.alertsURL
	if pattern := strings.Join(names, "|"); plainNames.MatchString(pattern) {
		query := u.Query()
		query.Set("filter", labels.AlertName+`=~"`+pattern+`"`)
		u.RawQuery = query.Encode()
	}
	return eachListed(ctx, a, &u, func(listed struct{ Labels map[string]string }) {
		if _, isNamed := slices.BinarySearch(names, listed.Labels[labels.AlertName]); isNamed {
			each(listed.Labels)
		}
	})
}

// plainNames matches a pattern that fits into a URL, and needs no quoting. Versions of Alertmanager differ in that.
var plainNames = regexp.MustCompile(`^[\w|]{1,1000}$`)

// put creates a silence, or changes the one with its ID.
func (a *silencesAPI) put(ctx context.Context, s storedSilence) error {
	s.Status.State = ""
	return postJSON(ctx, a.client, a.alertsURL.JoinPath("../silences"), a.header, s)
}

// expire ends a silence. If another aggregator has just done so, an Alertmanager before 0.24 responds with an error.
func (a *silencesAPI) expire(ctx context.Context, s storedSilence) error {
	return exchange(ctx, a.client, http.MethodDelete, a.alertsURL.JoinPath("../silence", url.PathEscape(s.ID)), a.header, nil)
}

// eachListed calls each with the elements of the JSON array at a URL.
func eachListed[T any](ctx context.Context, a *silencesAPI, u *url.URL, each func(T)) error {
	response, err := send(ctx, a.client, http.MethodGet, u, a.header, nil)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body := &io.LimitedReader{R: response.Body, N: maxList}
	err = decodeList(json.NewDecoder(body), each)
	switch {
	case err == nil:
		return nil
	case body.N == 0:
		return fmt.Errorf("the response exceeds %d MiB", maxList>>20)
	case ctx.Err() != nil:
		return errors.New("the response takes too long")
	}
	return errors.New("the response is no whole list in JSON") // The decoder's error could quote it.
}

func decodeList[T any](decoder *json.Decoder, each func(T)) error {
	if start, err := decoder.Token(); err != nil || start != json.Delim('[') {
		return cmp.Or(err, errors.New("no array"))
	}
	for decoder.More() {
		var element T
		if err := decoder.Decode(&element); err != nil {
			return err
		}
		each(element)
	}
	_, err := decoder.Token()
	return err
}
