package textformat

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"sync"
)

const (
	// pieceSize is the number of bytes that are collected before they are parsed.
	pieceSize = 16 << 10
	// maxHelp limits the help text that is kept, in bytes.
	maxHelp = 512

	endOfOpenMetrics = "# EOF\n"
)

// ErrLongLine is wrapped by the error for a line that exceeds [Buffers.MaxLine].
var ErrLongLine = errors.New("a line exceeds")

// Buffers holds the buffers that no response uses at present. It is safe for concurrent use.
type Buffers struct {
	// MaxLine limits a line that is not a comment, in bytes. It must be at least 1 KiB.
	MaxLine int
	pool    sync.Pool
}

// An input divides a response into pieces of whole lines.
type input struct {
	Response
	reader *bufio.Reader
	piece  []byte
	// unparsed has the lines that wait for Prometheus' parser.
	unparsed []byte
}

func (b *Buffers) open(r Response) *input {
	in, ok := b.pool.Get().(*input)
	if !ok {
		in = &input{reader: bufio.NewReaderSize(nil, b.MaxLine)}
	}
	in.Response = r
	in.reader.Reset(r.Body)
	in.unparsed = in.unparsed[:0]
	return in
}

func (b *Buffers) close(in *input) {
	in.Response = Response{}
	in.reader.Reset(nil)
	b.pool.Put(in)
}

// readPiece sets the piece to the next lines. It omits the end of OpenMetrics.
func (in *input) readPiece() (last bool, _ error) {
	in.piece = in.piece[:0]
	for len(in.piece) < pieceSize {
		start := len(in.piece)
		err := in.appendLine()
		switch {
		case in.OpenMetrics && string(in.piece[start:]) == endOfOpenMetrics:
			in.piece = in.piece[:start]
			return true, nil
		case err == nil:
		case !errors.Is(err, io.EOF):
			return true, err
		case in.OpenMetrics:
			return true, errors.New("the response in OpenMetrics does not end with # EOF")
		default:
			return true, nil
		}
	}
	return false, nil
}

// appendLine appends the next line to the piece, with a newline.
func (in *input) appendLine() error {
	line, err := in.readLine()
	if in.Filter != nil {
		line = in.Filter(line)
	}
	if bytes.HasPrefix(bytes.TrimLeft(line, " \t"), []byte{0}) { // The parser would skip the following lines.
		return errors.New("the response is not in Prometheus' text format: a line begins with a zero byte")
	}
	in.piece = append(in.piece, line...)
	if len(line) > 0 && line[len(line)-1] != '\n' {
		in.piece = append(in.piece, '\n')
	}
	return err
}

// readLine returns the next line, which may be the rest of the response. It shortens a long comment, and omits a long
// line of an ignored metric.
func (in *input) readLine() ([]byte, error) {
	line, err := in.reader.ReadSlice('\n')
	if !errors.Is(err, bufio.ErrBufferFull) {
		return line, err
	}
	if line[0] == '#' {
		start := bytes.ToValidUTF8(line[:2*maxHelp], nil) // a copy
		return bytes.TrimRight(start, `\`), in.skipLine()
	}
	name, _, found := bytes.Cut(line, []byte("{"))
	name = bytes.TrimSpace(name)
	hasName := found && len(name) > 0
	if hasName && in.Ignores != nil && in.Ignores(string(name)) {
		return nil, in.skipLine()
	}
	return nil, fmt.Errorf("%w %d KiB: %.64q", ErrLongLine, in.reader.Size()>>10, line)
}

// skipLine discards the rest of a line.
func (in *input) skipLine() error {
	for {
		_, err := in.reader.ReadSlice('\n')
		if !errors.Is(err, bufio.ErrBufferFull) {
			return err
		}
	}
}
