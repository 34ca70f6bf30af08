package model

import "regexp/syntax"

// PatternSize returns the characters and operators of an expression with its repetitions expanded.
func PatternSize(re *syntax.Regexp) int {
	size := max(1, len(re.Rune))
	for _, sub := range re.Sub {
		size += PatternSize(sub)
	}
	if re.Op == syntax.OpRepeat {
		size *= max(1, re.Min, re.Max)
	}
	return size
}
