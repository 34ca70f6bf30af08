package web

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
)

type jsonObject = map[string]any

// enlarge turns responses into those of a large cluster: it adds 600 missing nodes without names, and
// makes the listed parts of a ranking a thousandth of its sum.
func enlarge(r *http.Response) error {
	isRanking := strings.Contains(r.Request.URL.Path, "/top/")
	if !isRanking && !strings.HasSuffix(r.Request.URL.Path, "/v1/node") {
		return nil
	}
	defer r.Body.Close()
	var body jsonObject
	if err := json.NewDecoder(r.Body).Decode(&body); err != nil {
		return err
	}
	covered := body["coverage"].(jsonObject)
	covered["expected"] = 603
	covered["complete"] = false
	covered["notListed"] = jsonObject{"timeout": 600}
	if sums, ok := body["sum"].(jsonObject); ok {
		body["total"] = 150_000
		for _, curve := range sums {
			points := curve.(jsonObject)["points"].([]any)
			for i, point := range points {
				if value, ok := point.(float64); ok {
					points[i] = 1000 * value
				}
			}
		}
	}
	text, err := json.Marshal(body)
	r.Header.Del("Content-Length")
	r.Header.Del("ETag")
	r.Body = io.NopCloser(bytes.NewReader(text))
	r.ContentLength = int64(len(text))
	return err
}

func testLargeCluster(b *tab, f *fleet) {
	proxy := f.proxy(enlarge)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Header.Del("Accept-Encoding")
		proxy.ServeHTTP(w, r)
	}))
	defer server.Close()
	defer b.open("about:blank")

	const mapLabel = `document.querySelector(".map canvas").ariaLabel`
	const drawsOthers = `document.querySelector(".breakdown canvas").ariaLabel.includes("others")`
	earlier, _, _ := past()
	for _, address := range []string{earlier, ""} {
		visit(b, server.URL+"/#/"+address)
		await(b, mapLabel, "CPU of 603 nodes, 600 missing, also in the table below")
		await(b, drawsOthers, true)
	}

	u := visit(b, server.URL+"/#/?of=pods")
	// The charts share eight colours, so each has four to six bands.
	bands := eval[int](b, `document.querySelector(".breakdown .legend").querySelectorAll("a").length`)
	if bands < 4 {
		b.t.Errorf("the chart has %d bands, want at least 4", bands)
	}
	b.shows(".breakdown h2", fmt.Sprintf("CPU of %d of 150,000 pods", bands))
	b.shows(".breakdown .legend", fmt.Sprintf("Not drawn: 149,%d others with", 1000-bands), "without 600 missing nodes")
	await(b, drawsOthers, false)
	u.click(".map canvas", "") // A node without a name has no view.
	b.shows("#pointed", "600 more nodes are missing")
	await(b, title, "Cluster")
	b.pictures("large")
}
