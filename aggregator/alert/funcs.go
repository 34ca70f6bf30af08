package alert

import (
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"text/template"

	"github.com/rollcall-metrics/rollcall/aggregator/expression"
)

const (
	// maxResult limits the size that the result of a template function could have, in bytes. The actual
	// result is limited by the [meter], but only once it has been allocated.
	maxResult = 4 << 20
	// maxMatchWork limits the product of the lengths of a text and a regular expression. Matching cannot be
	// interrupted. maxReplaceWork also counts the matches.
	maxMatchWork, maxReplaceWork = 4 << 20, 32 << 20
)

var errResult = fmt.Errorf("the result could be longer than %d MiB", maxResult>>20)

var (
	// verbs matches a literal percent sign, or a verb without its last character. Any character can end a
	// verb, so one match includes all percent signs that follow directly, each of which may start another.
	verbs = regexp.MustCompile(`%%|%(?:\[[^\]]*\]|[-+# \d.*\[\]%])*`)
	// numbers matches a width, a precision or an index in a verb. A star takes it from an argument.
	numbers = regexp.MustCompile(`\d+|\*`)
)

// boundedFuncs replaces the template functions whose result or time can grow faster than their arguments.
var boundedFuncs = sync.OnceValue(func() template.FuncMap {
	funcs := template.FuncMap{"printf": boundedPrintf, "args": boundedArgs, "match": boundedMatch, "reReplaceAll": boundedReplace}
	for name, f := range map[string]func(...any) string{
		"print": fmt.Sprint, "println": fmt.Sprintln, "html": template.HTMLEscaper, "js": template.JSEscaper, "urlquery": template.URLQueryEscaper,
	} {
		funcs[name] = func(args ...any) (string, error) {
			if printedSize(args) > maxResult {
				return "", errResult
			}
			return f(args...), nil
		}
	}
	return funcs
})

// printedSize returns the length of all values as text. It stops counting beyond maxResult.
func printedSize(values []any) (size int) {
	for _, v := range values {
		size += len(fmt.Sprintf("%s", v)) // Unlike %v, it follows the pointers in the result of a query.
		if size > maxResult {
			break
		}
	}
	return size
}

// boundedPrintf assumes that each verb prints all arguments, and pads each of their elements.
func boundedPrintf(format string, args ...any) (string, error) {
	size, elements := printedSize(args), 1
	if size > maxResult { // Arguments without a verb are printed too.
		return "", errResult
	}
	if slices.ContainsFunc(args, isComposite) {
		elements += size
	}
	total := 0
	for _, verb := range verbs.FindAllString(format, -1) {
		if verb == "%%" {
			continue
		}
		total += size * strings.Count(verb, "%")
		for _, number := range numbers.FindAllString(verb, -1) {
			width, _ := strconv.Atoi(number) // A number that overflows yields the largest one.
			if number == "*" {
				width = largestInt(args)
			}
			total += elements * min(width, maxResult)
		}
		if total > maxResult {
			return "", errResult
		}
	}
	return fmt.Sprintf(format, args...), nil
}

func isComposite(v any) bool {
	return slices.Contains([]reflect.Kind{reflect.Map, reflect.Slice, reflect.Struct, reflect.Pointer}, reflect.ValueOf(v).Kind())
}

// largestInt returns the largest magnitude of the values that printf accepts as a width.
func largestInt(values []any) (largest int) {
	for _, v := range values {
		switch r := reflect.ValueOf(v); {
		case r.CanInt():
			largest = max(largest, int(r.Int()), -int(r.Int()))
		case r.CanUint():
			largest = max(largest, int(r.Uint()))
		}
	}
	return largest
}

func boundedArgs(args ...any) (map[string]any, error) {
	if printedSize(args) > maxResult {
		return nil, errResult
	}
	named := make(map[string]any, len(args))
	for i, arg := range args {
		named["arg"+strconv.Itoa(i)] = arg
	}
	return named, nil
}

// compileFor compiles a regular expression that is within the limits of a query, and quick to match with text.
// It also returns the work of one search, in the unit of maxMatchWork.
func compileFor(pattern, text string) (_ *regexp.Regexp, work int, _ error) {
	if err := new(expression.Size).AddPattern(pattern); err != nil {
		return nil, 0, err
	}
	work = (len(pattern) + expression.RepeatedIn(pattern)) * len(text)
	if work > maxMatchWork {
		return nil, 0, fmt.Errorf("the regular expression is too large for a text of %d bytes", len(text))
	}
	re, err := regexp.Compile(pattern)
	return re, work, err
}

func boundedMatch(pattern, text string) (bool, error) {
	re, _, err := compileFor(pattern, text)
	if err != nil {
		return false, err
	}
	return re.MatchString(text), nil
}

func boundedReplace(pattern, replacement, text string) (string, error) {
	re, work, err := compileFor(pattern, text)
	if err != nil {
		return "", err
	}
	if (len(text)+1)*len(replacement) > maxResult {
		return "", errResult
	}
	// A search may read the whole text, and there is one for each match.
	searches := maxReplaceWork / (work + 1)
	if len(re.FindAllStringIndex(text, searches+1)) > searches {
		return "", fmt.Errorf("the regular expression has more than %d matches", searches)
	}
	return re.ReplaceAllString(text, replacement), nil
}
