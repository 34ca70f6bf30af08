package rule

import "fmt"

// entryBytes is the memory that a group, a rule or a label needs beyond its text, roughly.
const entryBytes = 64

// A size is an amount of rules, or a limit of it.
type size struct{ rules, bytes int }

// trustedLimit applies to each file, and to all objects of a trusted namespace together.
func trustedLimit() size { return size{5000, 8 << 20} }

// tenantLimit applies to all objects of any other namespace together.
func tenantLimit() size { return size{200, 512 << 10} }

// totalLimit applies to all files together, and to the objects of all untrusted namespaces together.
func totalLimit() size { return size{10_000, 16 << 20} }

func (s size) plus(other size) size { return size{s.rules + other.rules, s.bytes + other.bytes} }

func (s size) exceeds(limit size) bool { return s.rules > limit.rules || s.bytes > limit.bytes }

func (s size) String() string { return fmt.Sprintf("%d rules or %d KiB", s.rules, s.bytes>>10) }

func (r Rule) size() size {
	return size{1, entryBytes + len(r.Name()) + len(r.Expr) + bytesOf(r.Labels) + bytesOf(r.Annotations)}
}

func sizeOf(groups []Group) (total size) {
	for _, g := range groups {
		total.bytes += entryBytes + len(g.Name)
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
