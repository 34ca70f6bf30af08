package web_test

import (
	"compress/gzip"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/web"
)

// firefox is its Accept header.
const firefox = "text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8"

func get(h http.Handler, path string, header ...string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(http.MethodGet, path, nil)
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w
}

func TestHome(t *testing.T) {
	text := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "text") })
	h := http.NewServeMux()
	web.New(web.Config{Resolution: 30 * time.Second, Timeout: 55 * time.Second, Node: `"<b>`}).AddTo(h, text)
	for who, header := range map[string][]string{
		"a probe":                       nil,
		"curl":                          {"Accept", "*/*"},
		"a script":                      {"Accept", "application/json", "Accept-Language", "*"},
		"a browser through a forwarder": {"Accept", firefox, "Accept-Encoding", "gzip", "User-Agent", "Firefox"},
	} {
		if got := get(h, "/", header...).Body.String(); got != "text" {
			t.Errorf("%s gets %.40q", who, got)
		}
	}
	w := get(h, "/", "Accept", firefox, "Accept-Language", "en")
	if got := w.Body.String(); !strings.HasPrefix(got, "<!doctype html>") || !strings.Contains(got, `name="resolution" content="30"`) ||
		!strings.Contains(got, `name="node" content="&#34;&lt;b&gt;"`) || !strings.Contains(got, `name="debug" content="false"`) ||
		!strings.Contains(got, `name="states" content="false"`) || !strings.Contains(got, `name="timeout" content="55000"`) ||
		!strings.Contains(got, `<link rel="modulepreload" href="web/views/node.js">`) {
		t.Errorf("browsers get %.400q", got)
	}
	if got := w.Header().Get("Content-Security-Policy"); !strings.HasPrefix(got, "default-src 'none'; script-src 'self';") {
		t.Errorf("policy: %q", got)
	}
	if got := w.Header().Get("Vary"); got != "Accept, Accept-Language" {
		t.Errorf("Vary: %q", got)
	}
}

// Debug pages are JSON, and browsers are led to where the page shows them, under any path.
func TestDebug(t *testing.T) {
	pages := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _, _ = io.WriteString(w, r.URL.Path) })
	h := web.Debug(pages)
	for target, want := range map[string]string{
		"/debug/": "/#/debug/", "/debug/ring": "/#/debug/ring", "/debug/nodes/a%20b/ring": "/#/debug/nodes/a%20b/ring", "/debug/nodes/a/": "/#/debug/nodes/a/",
		"/debug/ring?format=json": "", "/debug/pprof/": "", "/debug/nodes/a/pprof/heap": "",
	} {
		w := get(h, target, "Accept", firefox, "Accept-Language", "en")
		if want == "" {
			if w.Code != http.StatusOK {
				t.Errorf("%s: %d", target, w.Code)
			}
			continue
		}
		base, _ := url.Parse("http://host/proxy" + target)
		to, err := base.Parse(w.Header().Get("Location"))
		if err != nil || w.Code != http.StatusFound || to.String() != "http://host/proxy"+want {
			t.Errorf("%s: %d to %v, %v", target, w.Code, to, err)
		}
	}
	if w := get(h, "/debug/ring", "Accept", "*/*"); w.Body.String() != "/debug/ring" {
		t.Errorf("curl gets %d %q", w.Code, w.Body)
	}
	if w := get(h, "/debug/ring?format=html"); w.Code != http.StatusFound {
		t.Errorf("whoever wants HTML gets %d", w.Code)
	}
}

func TestFiles(t *testing.T) {
	p := http.NewServeMux()
	web.New(web.Config{Resolution: 15 * time.Second}).AddTo(p, http.NotFoundHandler())
	w := get(p, "/web/main.js", "Accept-Encoding", "gzip, deflate")
	zipped, err := gzip.NewReader(w.Body)
	if err != nil {
		t.Fatal(err)
	}
	got, err := io.ReadAll(zipped)
	if err != nil {
		t.Fatal(err)
	}
	if plain := get(p, "/web/main.js").Body.String(); plain != string(got) || plain == "" {
		t.Errorf("gzip has %d bytes, plain %d", len(got), len(plain))
	}
	if got := w.Header().Get("Content-Type"); got != "text/javascript; charset=utf-8" {
		t.Errorf("Content-Type: %q", got)
	}
	if w := get(p, "/web/main.js", "If-None-Match", w.Header().Get("ETag")); w.Code != http.StatusNotModified {
		t.Errorf("status %d for a file that the browser has", w.Code)
	}
	if w := get(p, "/web/other.js"); w.Code != http.StatusNotFound {
		t.Errorf("status %d for a file that does not exist", w.Code)
	}
}

// Under a path prefix, a URL that begins with a slash leads elsewhere.
func TestRelativeURLs(t *testing.T) {
	absolute := regexp.MustCompile("(?:href|src|fetch|from|import)[=( ]+[\"'`]/")
	err := fs.WalkDir(os.DirFS("page"), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		content, err := os.ReadFile("page/" + name)
		if found := absolute.Find(content); found != nil {
			t.Errorf("%s: %s", name, found)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestClusterName(t *testing.T) {
	mux := http.NewServeMux()
	web.New(web.Config{Cluster: "prod"}).AddTo(mux, http.NotFoundHandler())
	for context, want := range map[string]string{"": `{"name":"prod"}`, `my "lab"`: `{"name":"my \"lab\""}`} {
		if got := get(web.WithCluster(context, mux), "/web/cluster.json").Body.String(); got != want {
			t.Errorf("with the context %q, got %s, want %s", context, got, want)
		}
	}
}
