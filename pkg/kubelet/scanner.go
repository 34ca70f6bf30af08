package kubelet

import (
	"encoding/json"
	"fmt"
	"io"
	"strconv"
)

// maxDepth limits the nesting of objects and lists, as encoding/json does. The Summary API needs 8.
const maxDepth = 10_000

// A scanner reads JSON (RFC 8259) token by token, and accepts what
// encoding/json accepts. It allocates nothing but the values of strings with
// escapes.
//
// The first error is sticky: all later reads find nothing, so loops end
// by themselves and err is checked once, at the end. Objects and lists are
// read with
//
//	for more := s.begin('{'); more; more = s.next('}') {
//
// where each iteration reads a name and a value, or a value.
type scanner struct {
	data  []byte
	pos   int
	depth int
	err   error
}

// fail records a syntax error at pos.
func (s *scanner) fail(want string) {
	switch {
	case s.err != nil:
		return
	case s.pos >= len(s.data):
		s.err = fmt.Errorf("%w, want %s", io.ErrUnexpectedEOF, want)
	default:
		s.err = fmt.Errorf("invalid character %q at byte %d of %d, want %s", s.data[s.pos], s.pos, len(s.data), want)
	}
	s.data = s.data[:s.pos]
}

// peek advances to the next token and returns its first byte, or 0 at the end.
func (s *scanner) peek() byte {
	data := s.data // in a register: half of the document is white space
	for i := s.pos; i < len(data); i++ {
		if c := data[i]; c > ' ' || c != ' ' && c != '\n' && c != '\r' && c != '\t' {
			s.pos = i
			return c
		}
	}
	s.pos = len(data)
	return 0
}

// begin reads the opening bracket of an object or a list, and reports whether it has elements. If
// not, it also reads the closing bracket.
func (s *scanner) begin(open byte) (more bool) {
	if s.peek() != open {
		s.fail("an object or a list")
		return false
	}
	if s.depth >= maxDepth {
		s.fail(fmt.Sprintf("at most %d objects and lists in each other", maxDepth))
		return false
	}
	s.depth++
	s.pos++
	if s.peek() == closer(open) {
		s.depth--
		s.pos++
		return false
	}
	return s.err == nil
}

// next reads the token after a value: a comma, or the closing bracket.
func (s *scanner) next(closer byte) (more bool) {
	switch s.peek() {
	case ',':
		s.pos++
		return true
	case closer:
		s.depth--
		s.pos++
		return false
	}
	s.fail("a comma or a closing bracket")
	return false
}

// closer returns the closing bracket for open.
func closer(open byte) byte { return open + 2 } // holds for both pairs in ASCII

// accept reads token if the input continues with it.
func (s *scanner) accept(token string) bool {
	s.peek()
	if rest := s.data[s.pos:]; len(rest) < len(token) || string(rest[:len(token)]) != token {
		return false
	}
	s.pos += len(token)
	return true
}

// expect reads a colon, or a word like null.
func (s *scanner) expect(token string) {
	s.peek()
	for _, c := range []byte(token) {
		if !s.oneOf(c, c) {
			s.fail(token)
			return
		}
	}
}

// text reads a string and returns its value, as a slice of the data if possible.
func (s *scanner) text() []byte {
	quoted, plain := s.string()
	if plain {
		return quoted[1 : len(quoted)-1]
	}
	var value string
	_ = json.Unmarshal(quoted, &value) // fails only if string has recorded an error
	return []byte(value)
}

// ordinary marks the bytes that represent themselves in a string.
var ordinary = func() (t [256]bool) {
	for c := ' '; c < 0x80; c++ {
		t[c] = c != '"' && c != '\\'
	}
	return t
}()

// string reads a string and returns it with its quotes. plain is true if it is ASCII without
// escapes.
func (s *scanner) string() (quoted []byte, plain bool) {
	if s.peek() != '"' {
		s.fail("a string")
		return nil, false
	}
	data := s.data
	plain = true
	for i := s.pos + 1; i < len(data); i++ {
		switch c := data[i]; {
		case ordinary[c]:
			continue
		case c < ' ':
			s.pos = i
			s.fail("the rest of a string")
			return nil, false
		case c == '\\':
			i++
		case c == '"':
			quoted = data[s.pos : i+1]
			if !plain && !json.Valid(quoted) {
				s.fail("a string without invalid escapes")
				return nil, false
			}
			s.pos = i + 1
			return quoted, plain
		}
		plain = false
	}
	s.pos = len(data)
	s.fail("the rest of a string")
	return nil, false
}

// number reads a number. As in encoding/json, ok is true only for a uint64 without sign, fraction
// or exponent.
func (s *scanner) number() (v uint64, ok bool) {
	digits := s.skipNumber()
	if digits == nil {
		return 0, false
	}
	v, err := strconv.ParseUint(string(digits), 10, 64)
	return v, err == nil
}

// skipNumber reads a number. It returns the digits if there is no sign, fraction or exponent.
func (s *scanner) skipNumber() (digits []byte) {
	s.peek()
	negative := s.oneOf('-', '-')
	start := s.pos
	if !s.oneOf('0', '0') { // no digit may follow a leading 0
		s.digits("a value")
	}
	digits = s.data[start:s.pos]
	if s.oneOf('.', '.') {
		s.digits("a digit")
	}
	if s.oneOf('e', 'E') {
		s.oneOf('+', '-')
		s.digits("a digit")
	}
	if negative || s.pos > start+len(digits) {
		return nil
	}
	return digits
}

// oneOf reads the next byte if it is a or b.
func (s *scanner) oneOf(a, b byte) bool {
	if s.pos == len(s.data) || s.data[s.pos] != a && s.data[s.pos] != b {
		return false
	}
	s.pos++
	return true
}

// digits reads one or more digits. want describes them in the error.
func (s *scanner) digits(want string) {
	start := s.pos
	for s.pos < len(s.data) && isDigit(s.data[s.pos]) {
		s.pos++
	}
	if s.pos == start {
		s.fail(want)
	}
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

// skip reads and validates one value of any type. maxDepth bounds the recursion.
func (s *scanner) skip() {
	switch c := s.peek(); c {
	case '{', '[':
		for more := s.begin(c); more; more = s.next(closer(c)) {
			if c == '{' {
				s.string()
				s.expect(":")
			}
			s.skip()
		}
	case '"':
		s.string()
	case 't':
		s.expect("true")
	case 'f':
		s.expect("false")
	case 'n':
		s.expect("null")
	default:
		s.skipNumber()
	}
}
