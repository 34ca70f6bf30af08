package remotewrite

import (
	"encoding/csv"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Pairs is a flag's value: a list of NAME=VALUE or NAME: VALUE, separated by commas or line
// breaks. An entry that contains a comma is quoted as in CSV.
type Pairs struct {
	Values map[string]string

	hidden bool  // the values may be secrets
	set    bool  // a flag has replaced the values from the environment
	err    error // of parsing; it never quotes the text
}

// Set implements [pflag.Value]. It leaves errors to [Config.Validate], because pflag would
// print the text and stop the process.
func (p *Pairs) Set(text string) error {
	if !p.set {
		p.Values, p.err, p.set = nil, nil, true
	}
	p.parse(text)
	return nil
}

// parse adds the entries of a list.
func (p *Pairs) parse(text string) {
	r := csv.NewReader(strings.NewReader(text))
	r.FieldsPerRecord, r.TrimLeadingSpace = -1, true
	lines, err := r.ReadAll()
	if err != nil {
		p.err = errors.New(`has a misplaced quote: quote whole entries only, as in "NAME=A,B"`)
		return
	}
	if p.Values == nil {
		p.Values = map[string]string{}
	}
	for i, entry := range slices.Concat(lines...) {
		entry = strings.TrimSpace(entry)
		if entry == "" {
			continue
		}
		end := strings.IndexAny(entry, "=:")
		if end <= 0 {
			p.err = fmt.Errorf("is not a list of NAME=VALUE: see entry %d", i+1)
			return
		}
		p.Values[strings.TrimSpace(entry[:end])] = strings.TrimSpace(entry[end+1:])
	}
}

// validate returns the error of parsing, with the setting's name.
func (p *Pairs) validate(setting string) error {
	if p.err != nil {
		return invalid(setting, "%w", p.err)
	}
	return nil
}

// String implements [pflag.Value].
func (p *Pairs) String() string {
	var all []string
	for _, name := range slices.Sorted(maps.Keys(p.Values)) {
		value := p.Values[name]
		if p.hidden {
			name, _, _ = strings.Cut(name, " ") // a value follows if the separator is missing
			value = "…"
		}
		all = append(all, name+"="+value)
	}
	return strings.Join(all, ",")
}

// Type implements [pflag.Value].
func (p *Pairs) Type() string { return "NAME=VALUE" }
