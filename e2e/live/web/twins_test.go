package web

import (
	"fmt"
	"net/http"
	"net/http/httptest"
)

func testTwins(b *tab, s *story) {
	mux := http.NewServeMux()
	mux.Handle("/", s.proxy(func(*http.Response) error { return nil }))
	mux.HandleFunc("/api/v1/rules", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, `{"status":"success","data":{"enabled":true,"groups":[{"name":"jobs","file":"builtin","rules":[
			{"type":"alerting","name":"JobFailed","query":"a","state":"inactive","health":"ok","replacedBy":["KubeJobFailed"]},
			{"type":"alerting","name":"KubeJobFailed","query":"b","state":"inactive","health":"ok"}]}]}}`)
	})
	server := httptest.NewServer(mux)
	defer server.Close()
	defer b.open("about:blank")

	u := visit(b, server.URL+"/#/alerts")
	b.shows("#coverage", "1 of 2 rules evaluated, 1 replaced by twins")
	u.click("#alerts summary", "All 2 rules")
	u.find("#alerts li.quiet", "alerts.twins chooses KubeJobFailed instead")
}
