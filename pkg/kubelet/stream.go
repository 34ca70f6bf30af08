package kubelet

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
)

// These limit a part of a document: a pod, or a member of the node. The kubelet's types take up to 136
// bytes for a list element of 2 bytes, so the limit of the body does not bound their memory.
const (
	// maxPartValues allows 9 MB of decoded values. A pod with maxContainers has about 39,000 values.
	maxPartValues = 1 << 16
	// maxPartBytes bounds the decoded strings. A pod with maxContainers has about 1.3 MB.
	maxPartBytes = 2 << 20
)

// A stream reads a JSON document with encoding/json, one part at a time.
//
// The first syntax error is stored in err, and ends all loops.
type stream struct {
	data []byte
	json *json.Decoder
	// isSmall is true if the whole document is within the limits of one part.
	isSmall bool
	err     error
}

func newStream(data []byte) *stream {
	return &stream{data: data, json: json.NewDecoder(bytes.NewReader(data)), isSmall: checkPartSize(data) == nil}
}

// rest returns the input that has not been read.
func (s *stream) rest() []byte {
	return bytes.TrimLeft(s.data[s.json.InputOffset():], " \t\r\n")
}

// nextIs reports whether the value of the current member starts with prefix.
func (s *stream) nextIs(prefix string) bool {
	return bytes.HasPrefix(bytes.TrimLeft(s.rest(), ": \t\r\n"), []byte(prefix))
}

// members yields the member names of the next value, which must be an object. The caller must read
// the value of each member.
func (s *stream) members(yield func(name string) bool) {
	for range s.elements {
		name, _ := s.token().(string)
		if s.err != nil || !yield(name) {
			return
		}
	}
}

// elements yields the indexes of the next value, which must be a list. The caller must read each
// element.
func (s *stream) elements(yield func(index int) bool) {
	s.token()
	for i := 0; s.err == nil && s.json.More(); i++ {
		if !yield(i) {
			return
		}
	}
	s.token()
}

// token reads a bracket or a member's name.
func (s *stream) token() json.Token {
	if s.err != nil {
		return nil
	}
	token, err := s.json.Token()
	s.recordSyntaxError(err)
	return token
}

// decode reads the next value into part. It fails if the value does not fit the type of part, or is
// too large. The stream can then continue, but part may hold wrong values.
func (s *stream) decode(part any) error {
	// The check of a part's size scans the part twice more, which adds half to the CPU time.
	if !s.isSmall {
		part = &limited{part}
	}
	err := s.json.Decode(part)
	s.recordSyntaxError(err)
	return err
}

// skip reads the next value and discards it.
func (s *stream) skip() {
	s.recordSyntaxError(s.json.Decode(&discarded{}))
}

// recordSyntaxError stores err if the document cannot be read any further.
func (s *stream) recordSyntaxError(err error) {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		s.err = io.ErrUnexpectedEOF
	} else if _, ok := errors.AsType[*json.SyntaxError](err); ok {
		s.err = fmt.Errorf("%w, after byte %d of %d", err, s.json.InputOffset(), len(s.data))
	}
}

// A limited decodes a value into part, unless the value is too large.
type limited struct{ part any }

func (l *limited) UnmarshalJSON(data []byte) error {
	if err := checkPartSize(data); err != nil {
		return err
	}
	return json.Unmarshal(data, l.part)
}

// A discarded accepts any value.
type discarded struct{}

func (*discarded) UnmarshalJSON([]byte) error { return nil }

// checkPartSize fails if data exceeds the limits of a part. Commas and braces count the list
// elements and the objects, which are what decoding allocates.
func checkPartSize(data []byte) error {
	if len(data) > maxPartBytes {
		return fmt.Errorf("%d bytes, at most %d are read", len(data), maxPartBytes)
	}
	if n := bytes.Count(data, []byte{','}) + bytes.Count(data, []byte{'{'}); n > maxPartValues {
		return fmt.Errorf("%d values, at most %d are read", n, maxPartValues)
	}
	return nil
}
