package roster

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
)

func TestMetaRoundTrip(t *testing.T) {
	start := time.Unix(1795230885, 0)
	tests := map[string]struct{ in, want meta }{
		"agent": {
			meta{role: identity.Agent, peerPort: 9810, start: start, version: "v1.2.3"},
			meta{role: identity.Agent, peerPort: 9810, start: start, version: "v1.2.3"},
		},
		"aggregator, leaving": {
			meta{role: identity.Aggregator, leaving: true, start: start},
			meta{role: identity.Aggregator, leaving: true, start: start},
		},
		"capabilities after the longest version": {
			meta{role: identity.Agent, peerPort: 1, start: start, version: strings.Repeat("v", 24), can: CanRecord | CanServeSeries},
			meta{role: identity.Agent, peerPort: 1, start: start, version: strings.Repeat("v", 24), can: CanRecord | CanServeSeries},
		},
		"all capabilities after the longest version": {
			meta{role: identity.Agent, peerPort: 1, start: start, version: strings.Repeat("v", 24), can: ^Capabilities(flagLeaving)},
			meta{role: identity.Agent, peerPort: 1, start: start, version: strings.Repeat("v", 24), can: ^Capabilities(flagLeaving)},
		},
		"long version": {
			meta{role: identity.Agent, peerPort: 65535, start: start, version: strings.Repeat("v", 1000)},
			meta{role: identity.Agent, peerPort: 65535, start: start, version: strings.Repeat("v", 24)},
		},
		"odd version": {
			meta{role: identity.Agent, peerPort: 1, start: start, version: "v1 ü\n"},
			meta{role: identity.Agent, peerPort: 1, start: start, version: "v1____"},
		},
		"fractions of a second": {
			meta{role: identity.Agent, peerPort: 1, start: start.Add(999 * time.Millisecond)},
			meta{role: identity.Agent, peerPort: 1, start: start},
		},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			b := tt.in.encode()
			if len(b) > metaMax {
				t.Errorf("%d bytes", len(b))
			}
			if got, err := decodeMeta(b); err != nil || got != tt.want {
				t.Errorf("got %+v, %v", got, err)
			}
		})
	}
}

// Members of the first release read ours, and we read theirs.
func TestReleasedMeta(t *testing.T) {
	released := []byte("\x01\x01\x01\x26\x52\x6b\x01\x2d\xe5\x06v1.2.3")
	m := meta{role: identity.Agent, leaving: true, peerPort: 9810, start: time.Unix(1795239397, 0), version: "v1.2.3"}
	if got := m.encode(); !bytes.Equal(got, released) {
		t.Errorf("%x, was %x", got, released)
	}
	if got, err := decodeMeta(append(released, "what came since"...)); err != nil || got != m {
		t.Errorf("got %+v, %v", got, err)
	}
}

// Releases read only bit 0 of the flags byte, so capabilities must change nothing else.
func TestReleasedMetaWithCapabilities(t *testing.T) {
	for can, bits := range map[Capabilities]byte{CanAggregate: 2, CanSumUsage: 4, CanSelectExtended: 8, CanFilter: 16, 0xfe: 0xfe} {
		for _, leaving := range []bool{false, true} {
			m := meta{role: identity.Agent, leaving: leaving, peerPort: 9810, start: time.Unix(1, 0), version: "v1"}
			want := m.encode()
			want[2] |= bits
			m.can = can
			if got := m.encode(); !bytes.Equal(got, want) {
				t.Errorf("%+v: got %x, want %x", m, got, want)
			}
			if got, err := decodeMeta(want); err != nil || got != m {
				t.Errorf("got %+v, %v; want %+v", got, err, m)
			}
		}
	}
}

// Releases ignore the bytes after the version.
func TestReleasedMetaWithMoreCapabilities(t *testing.T) {
	m := meta{role: identity.Agent, peerPort: 9810, start: time.Unix(1, 0), version: "v1"}
	want := append(m.encode(), 1, 1)
	if m.can = CanServeSeries; !bytes.Equal(m.encode(), want) {
		t.Errorf("got %x, want %x", m.encode(), want)
	}
}

// Releases up to 9bb9f453 read the first tag and ignore the rest, so higher bits may only add bytes at the end.
func TestReleasedMetaWithHighCapabilities(t *testing.T) {
	for _, low := range []Capabilities{0, CanHold, CanHold | CanScrapeRemote} {
		for high, added := range map[Capabilities][]byte{1 << 16: {2, 1, 1}, 1 << 31: {2, 2, 0, 0x80}} {
			m := meta{role: identity.Agent, peerPort: 9810, start: time.Unix(1, 0), version: "v1", can: low}
			want := append(m.encode(), added...)
			m.can |= high
			if got := m.encode(); !bytes.Equal(got, want) {
				t.Errorf("%b: got %x, want %x", m.can, got, want)
			}
			if got, err := decodeMeta(want); err != nil || got != m {
				t.Errorf("got %+v, %v; want %+v", got, err, m)
			}
		}
	}
}

func TestMetaOfLaterVersions(t *testing.T) {
	for name, c := range map[string]struct {
		tagged []byte
		want   Capabilities
	}{
		"more than 32 capabilities": {[]byte{1, 1, 2, 6, 1, 0, 0xff, 0xff, 0xff, 0xff}, CanServeSeries | 1<<16},
		"a third tag":               {[]byte{1, 1, 2, 1, 1, 3, 0xff, 0xff}, CanServeSeries | 1<<16},
		"only a third tag":          {[]byte{3, 1, 0xff}, 0},
		"cut off":                   {[]byte{1, 1, 2, 2, 0xff}, CanServeSeries},
	} {
		t.Run(name, func(t *testing.T) {
			b := meta{role: identity.Agent, peerPort: 9810, start: time.Unix(1, 0), version: "v1"}.encode()
			got, err := decodeMeta(append(b, c.tagged...))
			if err != nil || got.can != c.want {
				t.Errorf("got the capabilities %b, %v; want %b", got.can, err, c.want)
			}
		})
	}
}

// Agents of 52dc209 announce ten capabilities, whose bits must keep their meaning.
func TestReleasedCapabilities(t *testing.T) {
	bits := []Capabilities{CanAggregate, CanSumUsage, CanSelectExtended, CanFilter, CanBatch, CanHold, CanRecord, CanServeSeries, CanBundle, CanCompare}
	for i, want := range bits {
		bit := uint16(2) << i
		released := []byte{1, 1, byte(bit), 0x26, 0x52, 0, 0, 0, 1, 2, 'v', '1', 1, byte(bit >> 8)}
		if got, err := decodeMeta(released); err != nil || got.can != want {
			t.Errorf("%x has the capabilities %b, %v; want %b", released, got.can, err, want)
		}
	}
}

func TestDecodeMetaRefuses(t *testing.T) {
	good := meta{role: identity.Agent, peerPort: 9810, start: time.Unix(1, 0), version: "v1"}.encode()
	changed := func(i int, c byte) []byte {
		b := bytes.Clone(good)
		b[i] = c
		return b
	}
	tests := map[string]struct {
		meta []byte
		err  string
	}{
		"good":             {good, ""},
		"more to come":     {append(bytes.Clone(good), make([]byte, metaMax-len(good))...), ""},
		"unknown flags":    {changed(2, 0xfe), ""},
		"empty":            {nil, "at least 10"},
		"short":            {good[:9], "at least 10"},
		"65 bytes":         {append(bytes.Clone(good), make([]byte, metaMax+1-len(good))...), "at most 64"},
		"512 bytes":        {make([]byte, 512), "at most 64"},
		"another format":   {changed(0, 2), "format 2"},
		"role 0":           {changed(1, 0), "role 0"},
		"role 3":           {changed(1, 3), "role 3"},
		"no port":          {append(bytes.Clone(good[:3]), make([]byte, 10)...), "without a peer port"},
		"version too long": {changed(9, 3), "version of 3"},
		"version of 255":   {changed(9, 255), "version of 255"},
		"version beyond 24": {
			append(changed(9, 25), bytes.Repeat([]byte{'v'}, 30)...), "version of 25",
		},
		"control character": {changed(10, 0x1b), "printable"},
		"not ASCII":         {changed(10, 0xff), "printable"},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			_, err := decodeMeta(tt.meta)
			if tt.err == "" && err != nil || tt.err != "" && (err == nil || !strings.Contains(err.Error(), tt.err)) {
				t.Errorf("got %v, want %q", err, tt.err)
			}
		})
	}
}

func FuzzDecodeMeta(f *testing.F) {
	f.Add([]byte(nil))
	f.Add(meta{role: identity.Agent, peerPort: 9810, start: time.Unix(1, 0), version: "v1"}.encode())
	f.Add(meta{role: identity.Aggregator, leaving: true, start: time.Unix(1<<32-1, 0)}.encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		m, err := decodeMeta(b)
		if err != nil {
			return
		}
		if _, err := m.start.MarshalJSON(); err != nil {
			t.Errorf("start cannot be shown: %v", err)
		}
		if again, err := decodeMeta(m.encode()); err != nil || again != m {
			t.Errorf("%+v became %+v, %v", m, again, err)
		}
	})
}
