package prometheus

import (
	"cmp"
	"context"
	"encoding/binary"
	"hash/crc32"
	"net/http"
	"slices"
	"strconv"

	"github.com/klauspost/compress/s2"
	"github.com/prometheus/prometheus/prompb"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb/chunkenc"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/rollcall-metrics/rollcall/aggregator/expression"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
)

// chunkSamples is the number of samples in a streamed chunk, as in Prometheus.
const chunkSamples = 120

const (
	// requestBytes is the memory per byte of a request: two bytes can stand for a struct.
	requestBytes = 64
	// sampleBytes is the memory per sample of the series that is being encoded.
	sampleBytes = 128
	// pieceBytes is the memory per encoded series, without its bytes.
	pieceBytes = 96
)

// read serves /api/v1/read, Prometheus' remote read. The protocol has no warnings, so they are
// sent in a header that Prometheus ignores. It shows
// an error, such as one from /strict, as a warning beside its own data.
func (c *call) read(ctx context.Context, s *promql.Session) error {
	c.count()
	req, streamed, err := readRequest(c.body, c.opts.Account)
	if err != nil {
		return err
	}
	found, longest, err := s.Read(ctx, req.Queries)
	if err == nil {
		err = c.opts.Account.Reserve(int64(longest) * sampleBytes)
	}
	if err != nil {
		return err
	}
	if text := s.Warning(); text != "" {
		c.w.Header().Set("Warning", "199 - "+strconv.QuoteToASCII(text))
	}
	if streamed {
		c.observe("success")
		writeChunks(c.w, req.Queries, found)
		return nil
	}
	message, err := encodeSamples(ctx, c.opts.Account, req.Queries, found)
	if err != nil {
		return err
	}
	c.observe("success")
	c.w.Header().Set("Content-Type", "application/x-protobuf")
	c.w.Header().Set("Content-Encoding", "snappy")
	_, _ = c.w.Write(message) // The client may have disconnected.
	return nil
}

// readRequest decodes a request, and reports whether the response is to be streamed.
func readRequest(packed []byte, memory *budget.Account) (req prompb.ReadRequest, streamed bool, err error) {
	size, err := s2.DecodedLen(packed)
	if err == nil && size > expression.MaxLength {
		return req, false, promql.Invalidf("the request is longer than %d bytes", expression.MaxLength)
	}
	if err := memory.Reserve(int64(size) * requestBytes); err != nil {
		return req, false, err
	}
	var plain []byte
	if err == nil {
		plain, err = s2.Decode(nil, packed)
	}
	if err == nil {
		err = req.Unmarshal(plain)
	}
	if err != nil {
		return req, false, promql.Invalidf("the request is not a snappy-compressed prometheus.ReadRequest: %w", err)
	}
	for _, kind := range req.AcceptedResponseTypes {
		switch kind {
		case prompb.ReadRequest_STREAMED_XOR_CHUNKS:
			return req, true, nil
		case prompb.ReadRequest_SAMPLES:
			return req, false, nil
		}
	}
	if len(req.AcceptedResponseTypes) > 0 {
		return req, false, promql.Invalidf("none of the accepted types of response is supported: %v", req.AcceptedResponseTypes)
	}
	return req, false, nil
}

// samplesOf appends the samples of a series that lie in the query's range.
func samplesOf(dst []prompb.Sample, s storage.Series, req *prompb.Query) []prompb.Sample {
	it := s.Iterator(nil)
	for kind := it.Seek(req.StartTimestampMs); kind != chunkenc.ValNone; kind = it.Next() {
		t, v := it.At()
		if t > req.EndTimestampMs {
			break
		}
		dst = append(dst, prompb.Sample{Timestamp: t, Value: v})
	}
	return dst
}

// encodeSamples returns a compressed prometheus.ReadResponse. It encodes one series at a time,
// because the structs of a whole response take several times the memory of its encoding.
func encodeSamples(ctx context.Context, memory *budget.Account, queries []*prompb.Query, found [][]storage.Series) ([]byte, error) {
	const field = 1 // ReadResponse.results and QueryResult.timeseries
	var pieces [][]byte
	var samples []prompb.Sample
	header := func(length int) []byte {
		return protowire.AppendVarint(protowire.AppendTag(nil, field, protowire.BytesType), uint64(length))
	}
	for i, series := range found {
		first, length := len(pieces), 0
		for _, s := range series {
			samples = samplesOf(samples[:0], s, queries[i])
			if len(samples) == 0 {
				continue
			}
			one, err := (&prompb.TimeSeries{Labels: prompb.FromLabels(s.Labels(), nil), Samples: samples}).Marshal()
			// The series exists as a piece, and in the joined message. Then the compressed
			// message replaces the pieces.
			if err = cmp.Or(err, ctx.Err(), memory.Reserve(int64(pieceBytes+len(one)+s2.MaxEncodedLen(len(one))))); err != nil {
				return nil, err
			}
			prefix := header(len(one))
			pieces, length = append(pieces, prefix, one), length+len(prefix)+len(one)
		}
		pieces = slices.Insert(pieces, first, header(length))
	}
	return s2.EncodeSnappy(nil, slices.Concat(pieces...)), nil
}

// writeChunks writes a message for each series, after its length and its checksum.
func writeChunks(w http.ResponseWriter, queries []*prompb.Query, found [][]storage.Series) {
	w.Header().Set("Content-Type", "application/x-streamed-protobuf; proto=prometheus.ChunkedReadResponse")
	out := &writer{w: w}
	var samples []prompb.Sample
	table := crc32.MakeTable(crc32.Castagnoli)
	for i, series := range found {
		for _, s := range series {
			if out.failed != nil {
				return
			}
			samples = samplesOf(samples[:0], s, queries[i])
			if len(samples) == 0 {
				continue
			}
			one := &prompb.ChunkedSeries{Labels: prompb.FromLabels(s.Labels(), nil)}
			for part := range slices.Chunk(samples, chunkSamples) {
				one.Chunks = append(one.Chunks, xor(part))
			}
			message, err := (&prompb.ChunkedReadResponse{ChunkedSeries: []*prompb.ChunkedSeries{one}, QueryIndex: int64(i)}).Marshal()
			if err != nil {
				panic(err) // Strings and numbers always encode.
			}
			out.buf = binary.AppendUvarint(out.buf, uint64(len(message)))
			out.buf = binary.BigEndian.AppendUint32(out.buf, crc32.Checksum(message, table))
			out.text(string(message))
		}
	}
	out.flush()
}

// xor encodes samples as a Prometheus chunk.
func xor(samples []prompb.Sample) prompb.Chunk {
	c := chunkenc.NewXORChunk()
	to, err := c.Appender()
	if err != nil {
		panic(err) // It fails only for a chunk that has samples.
	}
	for _, s := range samples {
		to.Append(0, s.Timestamp, s.Value)
	}
	return prompb.Chunk{MinTimeMs: samples[0].Timestamp, MaxTimeMs: samples[len(samples)-1].Timestamp, Type: prompb.Chunk_XOR, Data: c.Bytes()}
}
