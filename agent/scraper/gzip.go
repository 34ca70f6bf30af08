package scraper

import (
	"compress/gzip"
	"fmt"
	"io"
	"time"
)

// A timedReader measures the time that its reads take.
type timedReader struct {
	in    io.Reader
	spent time.Duration
}

func (r *timedReader) Read(p []byte) (int, error) {
	began := time.Now()
	n, err := r.in.Read(p)
	r.spent += time.Since(began)
	return n, err
}

// A pacedGzip decompresses a response within its namespace's share of the CPU.
type pacedGzip struct {
	network *timedReader
	gzip    *gzip.Reader
	pace    func(spent time.Duration) error
}

// decompress returns the content of a body in gzip. It calls pace with the time that it takes, without the waits for the body.
func decompress(body io.Reader, pace func(spent time.Duration) error) (io.Reader, error) {
	network := &timedReader{in: body}
	content, err := gzip.NewReader(network)
	if err != nil {
		return nil, fmt.Errorf("the response has the encoding gzip, but cannot be decompressed: %w", err)
	}
	return &pacedGzip{network: network, gzip: content, pace: pace}, nil
}

func (r *pacedGzip) Read(p []byte) (int, error) {
	r.network.spent = 0
	began := time.Now()
	n, err := r.gzip.Read(p)
	if err := r.pace(time.Since(began) - r.network.spent); err != nil {
		return 0, err
	}
	return n, err
}
