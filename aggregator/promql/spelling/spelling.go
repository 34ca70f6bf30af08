// Package spelling finds the names that a user may have meant. Unlike an edit distance, its comparisons take linear time.
package spelling

import (
	"cmp"
	"slices"
	"strings"
	"unicode"
)

// minWord is the length in bytes from which a word with one edit counts as misspelt. Shorter ones are like GET and SET.
const minWord = 4

// Nearest returns the names that are like a wanted one, best first.
func Nearest(wanted string, names []string) []string {
	near := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return likeness(wanted, name) < 0.5 })
	slices.SortStableFunc(near, func(a, b string) int { return cmp.Compare(likeness(wanted, b), likeness(wanted, a)) })
	return near
}

// likeness returns the share of two names that lies in their common prefix and suffix.
func likeness(a, b string) float64 {
	restA, _ := trimCommon(a, b)
	return float64(2*(len(a)-len(restA))) / float64(len(a)+len(b))
}

// trimCommon returns two texts without their common prefix and suffix.
func trimCommon(a, b string) (restA, restB string) {
	for min(len(a), len(b)) > 0 && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	for min(len(a), len(b)) > 0 && a[len(a)-1] == b[len(b)-1] {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	return a, b
}

// IsTypo reports whether two texts differ only in case, in punctuation, or by one edit of a word. Numbers and short words
// distinguish values on purpose, as in 500 and 200, or zone-a and zone-b.
func IsTypo(a, b string) bool {
	wordsA, wordsB := words(a), words(b)
	if a == b || len(wordsA) == 0 {
		return false
	}
	if slices.Equal(wordsA, wordsB) {
		return true
	}
	if len(wordsA) != len(wordsB) {
		return false
	}
	edits := 0
	for i := range wordsA {
		if wordsA[i] == wordsB[i] {
			continue
		}
		if !isOneEdit(wordsA[i], wordsB[i]) {
			return false
		}
		edits++
	}
	return edits == 1
}

// words returns the runs of letters and digits in a text, in lower case.
func words(text string) []string {
	return strings.FieldsFunc(strings.ToLower(text), func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
}

// isOneEdit reports whether two long words without digits differ by one letter, or by the order of two.
func isOneEdit(a, b string) bool {
	if min(len(a), len(b)) < minWord || strings.ContainsFunc(a+b, unicode.IsDigit) {
		return false
	}
	a, b = trimCommon(a, b)
	if len(a) == 2 && len(b) == 2 {
		return a[0] == b[1] && a[1] == b[0]
	}
	return max(len(a), len(b)) == 1
}
