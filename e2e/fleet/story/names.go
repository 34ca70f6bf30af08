package story

import (
	"fmt"
	"hash/fnv"
)

// hash returns the same number for the same words, so that every demo has the same names.
func hash(words ...string) uint64 {
	h := fnv.New64a()
	for _, w := range words {
		fmt.Fprint(h, w, "/")
	}
	return mix(h.Sum64())
}

// mix is the finalizer of SplitMix64 (Steele, Lea, Flood 2014).
func mix(z uint64) uint64 {
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return z ^ z>>31
}

// suffix returns n characters, at most 13, from the alphabet of Kubernetes' generated names.
func suffix(n int, words ...string) string {
	const alphabet = "bcdfghjklmnpqrstvwxz2456789"
	text, h := make([]byte, n), hash(words...)
	for i := range text {
		text[i], h = alphabet[h%uint64(len(alphabet))], h/uint64(len(alphabet))
	}
	return string(text)
}

// uid returns a UID in the form of a UUID.
func uid(words ...string) string {
	high := hash(words...)
	low := mix(high)
	return fmt.Sprintf("%08x-%04x-4%03x-8%03x-%012x", high>>32, high>>16&0xffff, high&0xfff, low>>52, low&(1<<48-1))
}
