package roster

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
)

// meta is the metadata that a member gossips besides its name and address. It is small,
// because every member stores it for all members and every join transfers it all.
//
//	byte 0     format, 1
//	byte 1     role: 1 agent, 2 aggregator
//	byte 2     flags: bit 0 leaving, bits 1-7 capabilities
//	bytes 3-4  peer port, big endian
//	bytes 5-8  start, Unix seconds, big endian
//	byte 9     length of the version
//	bytes 10-  version
//	then       optionally the byte 1, and capability bits 8-15
//	then       optionally the byte 2, a length, and that many bytes of capabilities from bit 16 on, lowest first
//
// A member ignores the capabilities that it does not know, and all bytes from the first unknown tag on.
// A wider [Capabilities] therefore needs no new tag.
type meta struct {
	role     identity.Role
	leaving  bool
	peerPort uint16
	start    time.Time // whole seconds, to the year 2106
	version  string
	can      Capabilities
}

const (
	metaFormat = 1
	metaFixed  = 10
	// metaMax limits the metadata, in bytes. At this size it is a third of a join's data.
	metaMax = 64
	// versionMax is enough for v1.22.333-rc.1+abcdef0.
	versionMax = 24

	flagLeaving = 1 << 0
	// tagSecondByte precedes the second byte of capabilities, and tagHighBytes the length of the higher bytes.
	tagSecondByte, tagHighBytes = 1, 2
	// maxHighBytes is the size of [Capabilities] without its first two bytes.
	maxHighBytes = 2
	// maxTagged limits the bytes after the version: two tags, the second byte, the length and the higher bytes.
	maxTagged = 4 + maxHighBytes
)

// This fails to compile if the metadata can exceed metaMax. Otherwise members would
// reject it at run time, and memberlist panics beyond 512 bytes.
const _ = uint(metaMax - metaFixed - versionMax - maxTagged)

// encode shortens the version to 24 bytes of printable ASCII.
func (m meta) encode() []byte {
	b := make([]byte, metaFixed, metaFixed+versionMax+maxTagged)
	b[0] = metaFormat
	switch m.role {
	case identity.Agent:
		b[1] = 1
	case identity.Aggregator:
		b[1] = 2
	}
	b[2] = byte(m.can &^ flagLeaving)
	if m.leaving {
		b[2] |= flagLeaving
	}
	binary.BigEndian.PutUint16(b[3:], m.peerPort)
	binary.BigEndian.PutUint32(b[5:], uint32(m.start.Unix()))
	for i := 0; i < len(m.version) && i < versionMax; i++ {
		c := m.version[i]
		if !printable(c) {
			c = '_'
		}
		b = append(b, c)
	}
	b[9] = byte(len(b) - metaFixed)
	return appendTagged(b, m.can)
}

// appendTagged appends the capabilities that do not fit into the flags.
func appendTagged(b []byte, can Capabilities) []byte {
	if second := byte(can >> 8); second != 0 {
		b = append(b, tagSecondByte, second)
	}
	var high []byte
	for rest := can >> 16; rest != 0; rest >>= 8 {
		high = append(high, byte(rest))
	}
	if len(high) > 0 {
		b = append(b, tagHighBytes, byte(len(high)))
		b = append(b, high...)
	}
	return b
}

// decodeTagged returns the capabilities in the bytes after the version. It ignores a tag whose bytes are cut off.
func decodeTagged(b []byte) (can Capabilities) {
	if len(b) >= 2 && b[0] == tagSecondByte {
		can = Capabilities(b[1]) << 8
		b = b[2:]
	}
	if len(b) < 2 || b[0] != tagHighBytes {
		return can
	}
	length, high := int(b[1]), b[2:]
	if length > len(high) {
		return can
	}
	for i, bits := range high[:min(length, maxHighBytes)] {
		can |= Capabilities(bits) << (16 + 8*i)
	}
	return can
}

// decodeMeta parses untrusted metadata, which any holder of the gossip key can write. It
// does not retain b.
func decodeMeta(b []byte) (meta, error) {
	switch {
	case len(b) < metaFixed:
		return meta{}, fmt.Errorf("meta of %d bytes, at least %d", len(b), metaFixed)
	case len(b) > metaMax:
		return meta{}, fmt.Errorf("meta of %d bytes, at most %d", len(b), metaMax)
	case b[0] != metaFormat:
		return meta{}, fmt.Errorf("meta of format %d, known is %d", b[0], metaFormat)
	}
	m := meta{
		leaving:  b[2]&flagLeaving != 0,
		can:      Capabilities(b[2] &^ flagLeaving),
		peerPort: binary.BigEndian.Uint16(b[3:]),
		start:    time.Unix(int64(binary.BigEndian.Uint32(b[5:])), 0),
	}
	switch b[1] {
	case 1:
		m.role = identity.Agent
	case 2:
		m.role = identity.Aggregator
	default:
		return meta{}, fmt.Errorf("meta of unknown role %d", b[1])
	}
	if m.role == identity.Agent && m.peerPort == 0 {
		return meta{}, errors.New("meta of an agent without a peer port")
	}
	n := int(b[9])
	if n > versionMax || n > len(b)-metaFixed {
		return meta{}, fmt.Errorf("meta with a version of %d bytes", n)
	}
	version := b[metaFixed : metaFixed+n]
	for _, c := range version {
		if !printable(c) {
			return meta{}, errors.New("meta with a version that is not printable ASCII")
		}
	}
	m.version = string(version)
	m.can |= decodeTagged(b[metaFixed+n:])
	return m, nil
}

// printable reports whether c is safe in logs, labels and pages.
func printable(c byte) bool { return '!' <= c && c <= '~' }
