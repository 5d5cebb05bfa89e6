package keyindex

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/queue"
)

// docs/internals/formats/index.md describes the keys and values.
const formatVersion = 1

// chunkTerms is how many terms a chunk has. It takes more to keep equal hashes together.
const chunkTerms = 512

// progress says how far a queue is indexed.
type progress struct {
	hasAllRecords bool  // and not only those of the broker's own batches
	next          int64 // the first offset that is not indexed
	bytes         int64 // of all batches that were read
}

func progressKey(q queue.ID) []byte {
	from, _ := index.QueueRange(index.PrefixKeys, uint32(q))
	return from
}

func (p progress) encode() []byte {
	b := []byte{formatVersion, 0}
	if p.hasAllRecords {
		b[1] = 1
	}
	return binary.AppendVarint(binary.AppendVarint(b, p.next), p.bytes)
}

func decodeProgress(value []byte) (p progress, err error) {
	if len(value) < 2 || value[0] != formatVersion {
		return p, malformed(value)
	}
	p.hasAllRecords = value[1] == 1
	_, err = decodeVarints(value[2:], &p.next, &p.bytes)
	return p, err
}

func malformed(value []byte) error {
	return fmt.Errorf("the key index has the value %.32x; `penstock log reindex` rebuilds it", value)
}

func decodeVarints(b []byte, numbers ...*int64) (rest []byte, err error) {
	for _, number := range numbers {
		n, size := binary.Varint(b)
		if size <= 0 {
			return nil, malformed(b)
		}
		*number, b = n, b[size:]
	}
	return b, nil
}

// posting is an entry of the index: the hash of a term, and the offset of a record that has it.
type posting struct {
	hash   uint32
	offset int64
}

// blockHeader is in each chunk of a block.
type blockHeader struct {
	first, end       int64 // offsets; end is exclusive
	minTime, maxTime int64 // of the records
	terms            int64
}

// block has the terms of a range of offsets.
type block struct {
	blockHeader
	postings []posting
}

func (b *block) add(hash uint32, offset, time int64) {
	if len(b.postings) == 0 {
		b.first, b.minTime, b.maxTime = offset, time, time
	}
	b.end, b.minTime, b.maxTime = offset+1, min(b.minTime, time), max(b.maxTime, time)
	b.postings = append(b.postings, posting{hash, offset})
}

// chunkKey returns the key of a block's chunk whose highest hash is given. A seek to it finds the chunk that would have the
// hash, since the last chunk of a block has the highest one possible.
func chunkKey(q queue.ID, end int64, hash uint32) []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(progressKey(q), uint64(end)), hash)
}

// write adds the chunks of a block that is not empty to a batch.
func (b *block) write(to *index.Batch, q queue.ID) error {
	slices.SortFunc(b.postings, func(x, y posting) int {
		if x.hash != y.hash {
			return cmp.Compare(x.hash, y.hash)
		}
		return cmp.Compare(x.offset, y.offset)
	})
	b.postings = slices.Compact(b.postings)

	value := []byte{formatVersion}
	for _, n := range []int64{b.first, b.end, b.minTime, b.maxTime, int64(len(b.postings))} {
		value = binary.AppendVarint(value, n)
	}
	headerSize, count := len(value), 0
	for i, p := range b.postings {
		value = binary.AppendUvarint(binary.BigEndian.AppendUint32(value, p.hash), uint64(p.offset-b.first))
		count++

		bound := p.hash
		if i == len(b.postings)-1 {
			bound = math.MaxUint32
		} else if count < chunkTerms || b.postings[i+1].hash == p.hash {
			continue
		}
		if err := to.Set(chunkKey(q, b.end, bound), value); err != nil {
			return err
		}
		value, count = value[:headerSize], 0
	}
	return nil
}

// decodeChunk returns the header of a chunk, and calls f for its postings unless that is nil.
func decodeChunk(value []byte, f func(posting)) (h blockHeader, err error) {
	if len(value) == 0 || value[0] != formatVersion {
		return h, malformed(value)
	}
	rest, err := decodeVarints(value[1:], &h.first, &h.end, &h.minTime, &h.maxTime, &h.terms)

	for f != nil && len(rest) > 0 {
		distance, size := binary.Uvarint(rest[min(4, len(rest)):])
		if size <= 0 {
			return h, malformed(rest)
		}
		f(posting{binary.BigEndian.Uint32(rest), h.first + int64(distance)})
		rest = rest[4+size:]
	}
	return h, err
}

// chunks returns an iterator over the chunks of a queue's blocks that have an offset from one on.
func (x *Index) chunks(q queue.ID, from int64) (*index.Iterator, error) {
	return x.db.Iter(chunkKey(q, from+1, 0), chunkKey(q, math.MaxInt64, 0))
}

// The terms of a block. A queue's new block takes in those before it that are not much larger, until it has fullTerms.
const (
	fullTerms = 32 << 10
	maxGrowth = 2
)

// mergeEarlier moves the postings of small blocks into the one that follows them, and removes their chunks in a batch.
func (x *Index) mergeEarlier(b *block, q queue.ID, logStart int64, changes *index.Batch) error {
	it, err := x.chunks(q, logStart)
	if err != nil {
		return err
	}

	merging := int64(-1) // the end of the block whose chunks are being moved
	for ok := it.Last(); ok && err == nil; ok = it.Prev() {
		var h blockHeader
		if h, err = decodeChunk(it.Value(), nil); err != nil {
			break
		}
		if h.end != merging {
			own := int64(len(b.postings))
			if own >= fullTerms || h.terms >= fullTerms || h.terms > max(maxGrowth*own, chunkTerms) {
				break
			}
			merging = h.end
			b.first, b.minTime, b.maxTime = h.first, min(b.minTime, h.minTime), max(b.maxTime, h.maxTime)
		}

		_, err = decodeChunk(it.Value(), func(p posting) {
			if p.offset >= logStart {
				b.postings = append(b.postings, p)
			}
		})
		err = errors.Join(err, changes.Delete(it.Key()))
	}
	return errors.Join(err, it.Close())
}
