package agents

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"

	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// A head holds the relevant parts of an HTTP/1.1 response header (RFC 9112).
type head struct {
	status      int
	contentType string
	length      int64 // of the body in bytes, or -1 if unknown
	chunked     bool
	last        bool // the connection is closed after the response
}

var (
	errHead   = errors.New("malformed HTTP response")
	errHeader = errors.New("the response header is too long")
)

// readHead parses the status line and the header fields that a [Transport] needs.
// It accepts fewer responses than net/http, but all that an agent sends.
func readHead(in *bufio.Reader) (head, error) {
	h := head{length: -1}
	line, err := readLine(in)
	if err != nil {
		return h, err
	}
	// "HTTP/1.1 200 OK"
	if len(line) < 13 || string(line[:9]) != "HTTP/1.1 " || line[12] != ' ' {
		return h, errHead
	}
	if h.status, err = strconv.Atoi(string(line[9:12])); err != nil || h.status < 200 {
		return h, errHead
	}
	for {
		if line, err = readLine(in); err != nil {
			return h, err
		}
		if len(line) == 0 {
			break
		}
		if err := h.field(line); err != nil {
			return h, err
		}
	}
	switch {
	case h.chunked && h.length >= 0:
		return h, fmt.Errorf("%w: its body has two lengths", errHead)
	case h.status == http.StatusNoContent || h.status == http.StatusNotModified:
		if h.chunked || h.length > 0 {
			return h, fmt.Errorf("%w: a body with status %d", errHead, h.status)
		}
		h.length = 0
	case !h.chunked && h.length < 0:
		h.last = true // the body ends when the connection closes
	}
	return h, nil
}

// readLine returns the next line without its terminator. The bytes are valid until the
// next read.
func readLine(in *bufio.Reader) ([]byte, error) {
	line, err := in.ReadSlice('\n')
	switch {
	case errors.Is(err, bufio.ErrBufferFull):
		return nil, errHeader
	case errors.Is(err, io.EOF):
		return nil, io.ErrUnexpectedEOF
	case err != nil:
		return nil, err
	}
	return bytes.TrimSuffix(line[:len(line)-1], []byte("\r")), nil
}

// field parses one header field and ignores unknown names.
func (h *head) field(line []byte) error {
	name, value, ok := bytes.Cut(line, []byte(":"))
	if !ok || len(name) == 0 || bytes.ContainsAny(name, " \t") {
		return fmt.Errorf("%w: %.50q in its header", errHead, line)
	}
	value = bytes.Trim(value, " \t")
	switch {
	case is(name, "Content-Type"):
		h.contentType = wire.ContentType
		if string(value) != wire.ContentType {
			h.contentType = string(value)
		}
	case is(name, "Content-Length"):
		n, err := strconv.ParseUint(string(value), 10, 63)
		if err != nil || (h.length >= 0 && h.length != int64(n)) {
			return fmt.Errorf("%w: a body of %.50q bytes", errHead, value)
		}
		h.length = int64(n)
	case is(name, "Transfer-Encoding"):
		if h.chunked || !is(value, "chunked") {
			return fmt.Errorf("%w: transfer encoding %.50q", errHead, value)
		}
		h.chunked = true
	case is(name, "Connection"):
		h.last = h.last || !is(value, "keep-alive")
	}
	return nil
}

// is reports whether b equals s, ignoring case.
func is(b []byte, s string) bool {
	return len(b) == len(s) && (string(b) == s || bytes.EqualFold(b, []byte(s)))
}
