package kubelet

import "strings"

// nameBlock is the size of the allocations that names share, in bytes. It is small, because one
// retained name retains its whole allocation.
const nameBlock = 1 << 10

// names copies names out of the document, many per allocation.
type names struct{ block strings.Builder }

func (n *names) keep(name []byte) string {
	if n.block.Cap()-n.block.Len() < len(name) {
		n.block = strings.Builder{}
		n.block.Grow(nameBlock)
	}
	start := n.block.Len()
	n.block.Write(name)
	return n.block.String()[start:]
}
