package web

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
)

// boundPeaks gives each peak of a ranking a bound of about ten times its value, which only large clusters need.
func boundPeaks(r *http.Response) error {
	if !strings.Contains(r.Request.URL.Path, "/top/") {
		return nil
	}
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	text = regexp.MustCompile(`"peak":([1-9]\d*)`).ReplaceAll(text, []byte(`"peakAtMost":${1}9,$0`))
	r.Header.Del("Content-Length")
	r.Header.Del("ETag")
	r.Body = io.NopCloser(bytes.NewReader(text))
	r.ContentLength = int64(len(text))
	return err
}

// testPeakBounds checks that a ranking with bounds fits on a phone.
func testPeakBounds(b *tab, f *fleet) {
	proxy := f.proxy(boundPeaks)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Header.Del("Accept-Encoding")
		proxy.ServeHTTP(w, r)
	}))
	defer server.Close()
	defer b.open("about:blank")
	defer b.show(desktop, "light")
	b.open(server.URL + "/#/")
	b.show(phone, "light")
	const table = `document.querySelector(".table:has(.bound)")`
	await(b, table+` !== null`, true)
	await(b, table+`.scrollWidth - `+table+`.clientWidth`, 0)
}
