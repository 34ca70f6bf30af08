package rule

import (
	"errors"
	"slices"

	"go.yaml.in/yaml/v3"
)

const (
	// maxDecodingCost limits the work of decoding a file or an object, in YAML nodes after aliases are
	// expanded.
	maxDecodingCost = 4 << 20
	// comparisonsPerNode converts comparisons to that unit. The decoder compares each pair of a mapping's keys.
	comparisonsPerNode = 64
	// maxRepeatedKeys limits the repeated keys of a mapping. The decoder makes an error for each pair.
	maxRepeatedKeys = 10
)

var errDecodingCost = errors.New("the YAML is too large: it has too many aliases, or a mapping with too many keys or repeated ones")

// decodingCost returns the work of decoding a node, or some value above maxDecodingCost. anchors caches the
// results for the nodes that aliases refer to.
func decodingCost(node *yaml.Node, anchors map[*yaml.Node]int) int {
	if node.Alias != nil {
		node = node.Alias
	}
	if cost, ok := anchors[node]; ok {
		return cost
	}
	if node.Anchor != "" {
		anchors[node] = maxDecodingCost + 1 // for a node that contains itself
	}
	cost := ownCost(node)
	for _, child := range node.Content {
		cost = min(cost+decodingCost(child, anchors), maxDecodingCost+1)
	}
	if node.Anchor != "" {
		anchors[node] = cost
	}
	return cost
}

// ownCost returns the work of decoding a node without its children.
func ownCost(node *yaml.Node) int {
	if node.Tag == "!!binary" { // Unlike other strings, it is copied for each alias.
		return 1 + len(node.Value)
	}
	if node.Kind != yaml.MappingNode {
		return 1
	}
	distinct := map[string]bool{}
	for pair := range slices.Chunk(node.Content, 2) {
		distinct[pair[0].Value] = true
	}
	keys := len(node.Content) / 2
	if keys-len(distinct) > maxRepeatedKeys {
		return maxDecodingCost + 1
	}
	return 1 + keys*keys/comparisonsPerNode
}
