package sharedstate

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"io"
)

// MaxContent limits the content of a store, in bytes. A ConfigMap holds 1 MiB.
const MaxContent = 768 << 10

// Compress returns the stored form of a document's JSON.
func Compress(text []byte) []byte {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	_, _ = w.Write(text) // A Buffer does not fail.
	_ = w.Close()
	return b.Bytes()
}

// Decode reads the stored form of a document whose JSON has at most limit bytes. If a field has an
// unexpected type, Decode still sets the others, so that the caller can recognize a later format.
func Decode[Document any](content []byte, limit int64, into *Document) error {
	r, err := gzip.NewReader(bytes.NewReader(content))
	if err != nil {
		return err
	}
	text, err := io.ReadAll(io.LimitReader(r, limit))
	if err != nil {
		return err
	}
	return json.Unmarshal(text, into)
}
