package apiv1

import (
	"encoding/json"
	"net/http"

	"github.com/gin-gonic/gin"

	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// accept reports whether a query has succeeded, with the coverage that the request requires.
// Otherwise it writes the error. covered may be nil if err is not.
func (p *params) accept(c *gin.Context, covered *coverage.Coverage, err error) bool {
	if err != nil {
		writeError(c.Writer, err, nil)
		return false
	}
	if err := p.checkCoverage(covered); err != nil {
		writeError(c.Writer, err, covered)
		return false
	}
	return true
}

// begin sets the headers of a successful response that must not be cached. The caller must call
// done after it has written the body.
func (h *handler) begin(c *gin.Context, contentType string) (done func()) {
	done = h.compressing.Enter(c.Writer.Header(), c.Request)
	c.Header("Cache-Control", "no-store")
	c.Header("Content-Type", contentType)
	c.Status(http.StatusOK)
	return done
}

// writeJSON responds with the fields of a struct and the coverage.
func writeJSON[T any](h *handler, c *gin.Context, fields T, covered *coverage.Coverage) {
	defer h.begin(c, "application/json")()
	_, _ = c.Writer.Write(withCoverage(fields, covered)) // fails only if the client is gone
}

// withCoverage encodes a struct, with the coverage as a last field. The struct must encode at
// least one field.
func withCoverage[T any](fields T, covered *coverage.Coverage) []byte {
	b, _ := json.Marshal(fields) // cannot fail for the types of this API
	return append(covered.AppendJSON(append(b[:len(b)-1], `,"coverage":`...)), '}', '\n')
}
