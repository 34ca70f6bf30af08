package block

import (
	"encoding/binary"
	"slices"
	"strings"
)

// maxCachedBytes limits a [keyCache]. Each key and each string counts as entryOverhead more than its text.
const maxCachedBytes, entryOverhead = 1 << 20, 100

// A keyCache holds the keys of the series that a [Scanner] has selected, for the following blocks. The positions of a
// block's symbols shift whenever a pod begins or ends, so the cache numbers the strings itself.
type keyCache struct {
	// numbers has the number of each string, from 1.
	numbers map[string]uint32
	// bySymbol has the numbers by position in the current symbols. It has 0 for a symbol that was not looked up.
	bySymbol []uint32
	// keys is indexed by the result of [keyCache.identify].
	keys  map[string]Key
	bytes uint64
	// uses counts the keys that were found or added since the symbols changed.
	uses int
	id   []byte // a buffer
}

func (c *keyCache) isFull() bool { return c.bytes >= maxCachedBytes }

// changeSymbols prepares the cache for a block with other symbols. It empties a full cache whose series have mostly ended.
func (c *keyCache) changeSymbols(symbols *symbolTable) {
	isOutdated := c.isFull() && c.uses <= len(c.keys)/2
	if c.keys == nil || isOutdated {
		c.numbers = map[string]uint32{}
		c.keys = map[string]Key{}
		c.bytes = 0
	}
	c.uses = 0
	c.bySymbol = slices.Grow(c.bySymbol[:0], symbols.len())[:symbols.len()]
	clear(c.bySymbol)
}

// identify returns an encoding of a series' labels that is equal in all blocks, and valid until the next call. It returns
// false if the cache has no room for a string.
func (c *keyCache) identify(series symbolLabels, symbols *symbolTable) (id []byte, ok bool) {
	id = c.id[:0]
	for _, symbol := range series {
		number := c.bySymbol[symbol]
		if number == 0 {
			number = c.numberOf(symbols.at(symbol))
			c.bySymbol[symbol] = number
		}
		if number == 0 {
			return nil, false
		}
		id = binary.AppendUvarint(id, uint64(number))
	}
	c.id = id
	return id, true
}

// numberOf returns the number of a string, or 0 if the string is new and the cache has no room for it.
func (c *keyCache) numberOf(text string) uint32 {
	number := c.numbers[text]
	hasRoom := !c.isFull() && len(text) <= MaxLabelBytes
	if number == 0 && hasRoom {
		number = uint32(len(c.numbers) + 1)
		c.numbers[strings.Clone(text)] = number // The text would keep all symbols of its block in memory.
		c.bytes += uint64(len(text)) + entryOverhead
	}
	return number
}

func (c *keyCache) get(id []byte) (Key, bool) {
	key, found := c.keys[string(id)]
	if found {
		c.uses++
	}
	return key, found
}

// add adds a key, unless the cache is full.
func (c *keyCache) add(id []byte, key Key) {
	if c.isFull() {
		return
	}
	c.keys[string(id)] = key
	c.bytes += key.Labels.ByteSize() + entryOverhead
	c.uses++
}
