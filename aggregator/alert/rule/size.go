package rule

import (
	"fmt"

	"github.com/rollcall-metrics/rollcall/aggregator/expression"
)

// entryBytes is the memory that a group, a rule or a label needs beyond its text, roughly.
const entryBytes = 64

// The limits of rules: their number, their bytes, and the bytes of their compiled regular expressions.
const (
	maxTrustedRules       = 15_000
	maxTrustedBytes       = 24 << 20
	maxTrustedCompilation = 256 << 20

	maxTenantRules       = 1500
	maxTenantBytes       = 2 << 20
	maxTenantCompilation = 32 << 20

	maxTotalRules       = 15_000
	maxTotalBytes       = 24 << 20
	maxTotalCompilation = 512 << 20
)

// A size is an amount of rules, or a limit of it.
type size struct {
	rules, bytes int
	// compilation is the sum of [expression.Size.Compilation] over all rules, in bytes.
	compilation int64
}

// trustedLimit applies to each file, and to all objects of a trusted namespace together.
func trustedLimit() size { return size{maxTrustedRules, maxTrustedBytes, maxTrustedCompilation} }

// tenantLimit applies to all objects of any other namespace together. Sloth and Pyrra write up to about 20 rules
// and 25 KiB for an SLO. A namespace may have 50 of those besides its other rules, and a cluster 500.
func tenantLimit() size { return size{maxTenantRules, maxTenantBytes, maxTenantCompilation} }

// totalLimit applies to all files together, and to the objects of all untrusted namespaces together.
func totalLimit() size { return size{maxTotalRules, maxTotalBytes, maxTotalCompilation} }

func (s size) plus(other size) size {
	return size{s.rules + other.rules, s.bytes + other.bytes, s.compilation + other.compilation}
}

func (s size) exceeds(limit size) bool {
	return s.rules > limit.rules || s.bytes > limit.bytes || s.compilation > limit.compilation
}

func (s size) String() string {
	return fmt.Sprintf("%d rules, %d KiB of text or %d MiB for regular expressions", s.rules, s.bytes>>10, s.compilation>>20)
}

func (r Rule) size() size {
	var text expression.Size
	if len(r.Expr) <= maxExprBytes {
		_ = text.AddText(r.Expr) // Beyond a limit, only the part before it is ever compiled.
	}
	return size{1, entryBytes + len(r.Name()) + len(r.Expr) + bytesOf(r.Labels) + bytesOf(r.Annotations), text.Compilation}
}

func sizeOf(groups []Group) (total size) {
	for _, g := range groups {
		total.bytes += entryBytes + len(g.Name)
		total.bytes += len(g.Rules) * (len(g.Origin) + len(g.Name)) // They are part of each rule's identity.
		for _, r := range g.Rules {
			total = total.plus(r.size())
		}
	}
	return total
}

func bytesOf(pairs map[string]string) (total int) {
	for name, value := range pairs {
		total += entryBytes + len(name) + len(value)
	}
	return total
}
