package rule

import (
	"errors"
	"regexp"
	"slices"

	"go.yaml.in/yaml/v3"
)

const (
	// maxDecodingCost limits the work of decoding a file or an object, in YAML nodes after aliases are
	// expanded.
	maxDecodingCost = 4 << 20
	// comparisonsPerNode converts comparisons to that unit. The decoder compares each pair of a mapping's keys.
	comparisonsPerNode = 64
	// bytesPerNode converts text to that unit. The decoder examines a scalar again for each alias.
	bytesPerNode = 4
	// errorBytes is the size of the decoder's error about a repeated key, without the key.
	errorBytes = 64
)

var (
	errDecodingCost = errors.New("the YAML is too large: it has too many aliases, or a mapping with too many keys or repeated ones")
	errTagDirective = errors.New("the YAML has a %TAG directive, which is not supported")
)

// tagDirective matches %TAG after a line break in UTF-8, and anywhere in UTF-16. The parser copies its prefix for each
// use, before the cost is known.
var tagDirective = regexp.MustCompile(`(?:^|[\r\n\x{85}\x{2028}\x{2029}\x{FEFF}])%TAG[ \t]|%\x00T\x00A\x00G`)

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
	text := len(node.Value)
	if node.Style&yaml.TaggedStyle != 0 { // An error about the node has a copy of its tag.
		text += len(node.Tag)
	}
	cost := 1 + text/bytesPerNode
	if node.Kind != yaml.MappingNode {
		return cost
	}
	keys := len(node.Content) / 2
	cost += keys * keys / comparisonsPerNode
	seen := map[string]int{}
	for pair := range slices.Chunk(node.Content, 2) {
		key := pair[0].Value
		cost += seen[key] * (errorBytes + len(key)) / bytesPerNode // There is an error for each equal pair.
		seen[key]++
	}
	return cost
}
