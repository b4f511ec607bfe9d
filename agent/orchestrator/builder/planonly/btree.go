package planonly

import (
	"encoding/binary"
	"errors"
	"math"
)

// pageSize is PostgreSQL's default block size, which Apply verifies.
const pageSize = 8192

// Layout of pages and of the B-tree metapage (storage/bufpage.h, access/nbtree.h).
const (
	headerSize     = 24
	specialSize    = 16
	metaMagic      = 0x053162
	metaRoot       = headerSize + 8 // followed by level, fastroot and fastlevel
	flagLeaf       = 1
	flagRoot       = 2
	pivot          = 0x2000 // INDEX_ALT_TID_MASK: marks a pivot tuple
	pivotSize      = 8
	layoutVersion  = 4
	linePointerLen = 4
)

// emptyBTree returns the pages of an empty B-tree with the given height above its leaves. The planner charges for each
// level and may descend the tree to find the lowest and highest keys. meta is the metapage of an empty index.
func emptyBTree(meta []byte, height int, checksums bool) ([]byte, error) {
	if len(meta) < pageSize || binary.LittleEndian.Uint32(meta[headerSize:]) != metaMagic {
		return nil, errors.New("not a B-tree metapage")
	}
	pages := make([]byte, (height+2)*pageSize)
	copy(pages, meta[:pageSize])
	for i, v := range []uint32{1, uint32(height), 1, uint32(height)} {
		binary.LittleEndian.PutUint32(pages[metaRoot+4*i:], v)
	}
	for level := height; level >= 0; level-- {
		block := 1 + height - level
		treePage(pages[block*pageSize:(block+1)*pageSize], uint32(level), uint32(block+1), block == 1)
	}
	if checksums {
		for block := range height + 2 {
			page := pages[block*pageSize : (block+1)*pageSize]
			binary.LittleEndian.PutUint16(page[8:], checksum(page, uint32(block)))
		}
	}
	return pages, nil
}

// treePage fills in the only page of a level. An internal page has one downlink to child. Like the first downlink of
// any level, it has no key.
func treePage(page []byte, level, child uint32, root bool) {
	put16, put32 := binary.LittleEndian.PutUint16, binary.LittleEndian.PutUint32
	lower, upper := headerSize, pageSize-specialSize
	if level > 0 {
		lower += linePointerLen
		upper -= pivotSize
		put32(page[headerSize:], uint32(upper)|1<<15|pivotSize<<17) // offset, LP_NORMAL, length
		put16(page[upper:], uint16(child>>16))
		put16(page[upper+2:], uint16(child))
		put16(page[upper+6:], pivotSize|pivot)
	}

	put16(page[12:], uint16(lower))
	put16(page[14:], uint16(upper))
	put16(page[16:], pageSize-specialSize)
	put16(page[18:], pageSize|layoutVersion)
	special := page[pageSize-specialSize:]
	put32(special[8:], level)
	if level == 0 {
		special[12] |= flagLeaf
	}
	if root {
		special[12] |= flagRoot
	}
}

// seeds holds the initial values of the 32 partial page checksums (storage/checksum_impl.h).
var seeds = [32]uint32{
	0x5B1F36E9, 0xB8525960, 0x02AB50AA, 0x1DE66D2A, 0x79FF467A, 0x9BB9F8A3, 0x217E7CD2, 0x83E13D2C,
	0xF8D4474F, 0xE39EB970, 0x42C6AE16, 0x993216FA, 0x7B093B5D, 0x98DAFF3C, 0xF718902A, 0x0B1C9CDB,
	0xE58F764B, 0x187636BC, 0x5D7B3BB1, 0xE73DE7DE, 0x92BEC979, 0xCCA6C0B2, 0x304A0979, 0x85AA43D4,
	0x783125BB, 0x6CA8EAA2, 0xE407EAC6, 0x4B5CFC3E, 0x9FBF8C76, 0x15CA20BE, 0xF2CA9FD3, 0x959BD756,
}

// checksum computes PostgreSQL's page checksum: 32 interleaved FNV-1a hashes, with the checksum field treated as zero.
func checksum(page []byte, block uint32) uint16 {
	sums := seeds
	add := func(i int, v uint32) {
		x := sums[i%32] ^ v
		sums[i%32] = x*16777619 ^ x>>17
	}
	for i := range pageSize / 4 {
		v := binary.LittleEndian.Uint32(page[4*i:])
		if i == 2 {
			v &= 0xFFFF0000
		}
		add(i, v)
	}
	for i := range 64 {
		add(i, 0)
	}
	var all uint32
	for _, s := range sums {
		all ^= s
	}
	return uint16((all^block)%65535 + 1)
}

// leafBytes returns the leaf space per row, including the line pointer, for keys of width bytes that each occur
// duplicates times. Since PostgreSQL 13, deduplication stores equal keys once, with a posting list of up to 132 rows.
func leafBytes(width, duplicates float64, deduplicated bool) float64 {
	const rowsInList, rowID = 132, 6
	key := align(8+width) + linePointerLen
	if !deduplicated || duplicates < 2 {
		return key
	}
	return math.Min(key, key/math.Min(duplicates, rowsInList)+rowID)
}

func align(n float64) float64 { return math.Ceil(n/8) * 8 }

// height returns the number of levels above the leaves of a B-tree, or -1 if it has only a metapage.
func height(pages int64, width float64) int {
	if pages < 2 {
		return -1
	}
	fanout := math.Max(2, 0.7*(pageSize-headerSize-specialSize)/(align(8+width)+linePointerLen))
	levels := 0
	for n := float64(pages - 1); n > 1; n = math.Ceil(n / fanout) {
		levels++
	}
	return levels
}
