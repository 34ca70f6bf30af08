package wire

import (
	"errors"
	"fmt"

	"google.golang.org/protobuf/encoding/protowire"
)

// BundlePath accepts a POST whose body is a bundle: several queries, each encoded by [AppendPart]. The
// response has one group for each, in order, which holds the whole response to that query. An empty
// group means that the query failed or exceeded a limit, and has to be sent on its own.
const BundlePath = "/peer/v1/bundle"

// The limits of a bundle. An aggregator holds the responses of hundreds of nodes at a time, so they
// must be small.
const (
	// MaxParts limits the queries.
	MaxParts = 1024
	// MaxBundle limits the bytes of the request's body, and those of all groups of the response.
	MaxBundle = 512 << 10
	// MaxPart limits the bytes of one encoded query, and those of its response.
	MaxPart = 64 << 10
)

// A Part is a request within a bundle. Its method is POST if it has a body, and otherwise GET.
type Part struct{ Path, RawQuery, Body string }

// AppendPart appends the fields of p to b, each preceded by its length as a varint.
func AppendPart(b []byte, p Part) []byte {
	return protowire.AppendString(protowire.AppendString(protowire.AppendString(b, p.Path), p.RawQuery), p.Body)
}

// ParseBundle returns the parts of a request's body.
func ParseBundle(b []byte) (parts []Part, _ error) {
	for len(b) > 0 {
		if len(parts) == MaxParts {
			return nil, fmt.Errorf("it has more than %d parts", MaxParts)
		}
		var p Part
		for _, field := range []*string{&p.Path, &p.RawQuery, &p.Body} {
			var n int
			*field, n = protowire.ConsumeString(b)
			if n < 0 {
				return nil, errors.New("its last part is truncated")
			}
			b = b[n:]
		}
		parts = append(parts, p)
	}
	return parts, nil
}
