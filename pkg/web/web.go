// Package web serves the web UI, which displays the data of /api/v1 and the
// debug pages. An aggregator serves it for all nodes, and an agent for its own
// node.
//
// The UI consists of plain JavaScript modules, which are served unchanged from
// the directory page. Its URLs are relative and its state is in the URL
// fragment, so it works under any path prefix, such as that of the API server's
// proxy.
package web

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"html"
	"io/fs"
	"net/http"
	"path"
	"strings"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
)

//go:embed page
var page embed.FS

// prefix is the path of the page's scripts and styles.
const prefix = "/web/"

// policy is the Content-Security-Policy. The page may load only its own files,
// and other pages may not embed it.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

var contentTypes = map[string]string{
	".html": "text/html; charset=utf-8",
	".js":   "text/javascript; charset=utf-8",
	".json": "application/json",
	".css":  "text/css; charset=utf-8",
	".svg":  "image/svg+xml",
}

// A Config describes the server to the page's scripts.
type Config struct {
	// Resolution is the sampling interval.
	Resolution time.Duration
	// Timeout is that of the server's queries, if users can raise it. The page waits a little longer.
	Timeout time.Duration
	// Cluster is the name of the cluster, if it is known. Like the page's files, it is served without authentication.
	Cluster string
	// Node is the agent's node. It is empty for an aggregator.
	Node string
	// Debug reports whether the server also has debug pages.
	Debug bool
	// States reports whether the server has workloads and events, which need an
	// API server.
	States bool
	// Targets reports whether the server scrapes the targets of monitors.
	Targets bool
}

// A Page is the web UI of one server.
type Page struct {
	cfg Config
	// files returns the files by their path in the directory page. It
	// compresses them on first use, because that briefly needs megabytes of
	// memory.
	files func() map[string]*file
}

type file struct {
	contentType, tag string
	plain, zipped    []byte
}

// New returns the page of a server.
func New(cfg Config) *Page {
	p := &Page{cfg: cfg}
	p.files = sync.OnceValue(p.read)
	return p
}

func (p *Page) read() map[string]*file {
	files, modules := make(map[string]*file), ""
	err := fs.WalkDir(page, "page", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		content, err := page.ReadFile(name)
		name = strings.TrimPrefix(name, "page/")
		files[name] = newFile(name, content)
		if path.Ext(name) == ".js" {
			modules += "<link rel=\"modulepreload\" href=\"web/" + name + "\">\n"
		}
		return err
	})
	if err != nil {
		panic(err) // the files are in the binary
	}
	// Without the preload list, a browser would discover the modules one by
	// one.
	head := fmt.Sprintf("<meta name=\"resolution\" content=\"%d\">\n<meta name=\"node\" content=\"%s\">\n<meta name=\"debug\" content=\"%t\">\n"+
		"<meta name=\"states\" content=\"%t\">\n<meta name=\"targets\" content=\"%t\">\n<meta name=\"full\" content=\"%g\">\n"+
		"<meta name=\"timeout\" content=\"%d\">\n%s",
		p.cfg.Resolution/time.Second, html.EscapeString(p.cfg.Node), p.cfg.Debug, p.cfg.States, p.cfg.Targets, problems.Full,
		p.cfg.Timeout.Milliseconds(), modules)
	files["index.html"] = newFile("index.html", bytes.Replace(files["index.html"].plain, []byte("</head>"), []byte(head+"</head>"), 1))
	files[clusterFile] = newClusterFile(p.cfg.Cluster)
	return files
}

// clusterFile has the name of the cluster. It is not part of index.html, so that a proxy can replace it.
const clusterFile = "cluster.json"

func newClusterFile(name string) *file {
	content, _ := json.Marshal(map[string]string{"name": name}) // strings cannot fail
	return newFile(clusterFile, content)
}

// WithCluster wraps a handler or a proxy of the page, and replaces the name of the cluster unless name is empty.
func WithCluster(name string, next http.Handler) http.Handler {
	if name == "" {
		return next
	}
	named := newClusterFile(name)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == prefix+clusterFile {
			named.serve(w, r)
			return
		}
		next.ServeHTTP(w, r)
	})
}

func newFile(name string, content []byte) *file {
	var zipped bytes.Buffer
	w, _ := gzip.NewWriterLevel(&zipped, gzip.BestCompression) // the level is valid
	_, _ = w.Write(content)                                    // writing to a buffer cannot fail
	_ = w.Close()
	sum := sha256.Sum256(content)
	return &file{
		contentType: contentTypes[path.Ext(name)],
		// The tag is weak, because both encodings share it.
		tag:    `W/"` + base64.RawURLEncoding.EncodeToString(sum[:12]) + `"`,
		plain:  content,
		zipped: zipped.Bytes(),
	}
}

// AddTo registers the page at / and its files under /web/. Requests for / that
// do not come from a browser go to text.
func (p *Page) AddTo(mux obs.Mux, text http.Handler) {
	mux.Handle("GET /{$}", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Add("Vary", "Accept, Accept-Language")
		// Browsers send Accept with HTML, and Accept-Language. The Dashboard's
		// proxies forward only Accept, so only text is reachable through them.
		if strings.Contains(r.Header.Get("Accept"), "text/html") && r.Header.Get("Accept-Language") != "" {
			p.files()["index.html"].serve(w, r)
			return
		}
		text.ServeHTTP(w, r)
	}))
	mux.Handle("GET "+prefix, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		f := p.files()[strings.TrimPrefix(r.URL.Path, prefix)]
		if f == nil {
			http.NotFound(w, r)
			return
		}
		f.serve(w, r)
	}))
}

// Debug wraps pages, the handler of /debug/. It redirects browsers to the web
// UI's view of the requested debug page.
func Debug(pages http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Add("Vary", "Accept")
		if strings.Contains(r.URL.Path, "/pprof/") || !obs.Prefers(r, "html", "text/html") { // Go's profiler serves its own HTML
			pages.ServeHTTP(w, r)
			return
		}
		// The location is relative, so that it works under a path prefix.
		w.Header().Set("Location", strings.Repeat("../", strings.Count(r.URL.Path, "/")-1)+"#"+r.URL.EscapedPath())
		w.Header().Set("Cache-Control", "no-store")
		w.WriteHeader(http.StatusFound)
	})
}

func (f *file) serve(w http.ResponseWriter, r *http.Request) {
	head := w.Header()
	head.Set("Content-Type", f.contentType)
	head.Set("Content-Security-Policy", policy)
	head.Set("X-Content-Type-Options", "nosniff")
	head.Set("Referrer-Policy", "no-referrer")
	head.Set("Cache-Control", "no-cache") // always revalidate, so that upgrades apply at once
	head.Set("ETag", f.tag)
	head.Add("Vary", "Accept-Encoding")
	content := f.plain
	if strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
		head.Set("Content-Encoding", "gzip")
		content = f.zipped
	}
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(content))
}
