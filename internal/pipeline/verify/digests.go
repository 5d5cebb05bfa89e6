package verify

import (
	"encoding/binary"
	"fmt"
	"hash/maphash"
	"os"
	"sync"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablescan"
)

// A key belongs to one bucket, and a bucket to one partition. Equal sums prove a partition or a bucket equal. A scan keeps only the
// sums of partitions, which fit into the CPU's cache. The digests of the partitions that differ are read again from their blocks,
// so no table is scanned twice.
const (
	partitions = 256
	maxBuckets = 1 << 16 // of a partition, which otherwise has one for each row
	blockBytes = 8 << 10

	maxKeysInMemory = 200_000
)

// digests has the key and the hash of each row of one side.
type digests struct {
	seed maphash.Seed
	rows int64
	sums [partitions]bucket

	pending *pendingBlocks
	blocks  [partitions][]int64 // the offsets of the others; each begins with its length
	file    *os.File            // nil until a block is full
	size    int64
}

type bucket struct {
	sum  uint64
	rows int64
}

func (b *bucket) add(hash uint64) { b.sum, b.rows = b.sum+hash, b.rows+1 }

const lengthBytes = 4

// pendingBlocks has the last block of each partition.
type pendingBlocks [partitions][]byte

// emptyBlocks are reused, since each range would otherwise allocate megabytes.
var emptyBlocks = sync.Pool{New: func() any { return new(pendingBlocks) }}

// newDigests returns those of the source and of the target.
func newDigests() (source, target *digests) {
	seed := maphash.MakeSeed()
	source = &digests{seed: seed, pending: emptyBlocks.Get().(*pendingBlocks)}
	return source, &digests{seed: seed, pending: emptyBlocks.Get().(*pendingBlocks)}
}

func (d *digests) close() {
	for i, block := range d.pending {
		d.pending[i] = block[:0]
	}
	emptyBlocks.Put(d.pending)
	d.pending = nil

	if d.file != nil {
		_ = d.file.Close() // it has no name, and is not read again
	}
}

func (d *digests) add(key []byte, hash uint64) error {
	partition := int(maphash.Bytes(d.seed, key) % partitions)
	d.sums[partition].add(hash)
	d.rows++

	block := d.pending[partition]
	if len(block) == 0 {
		block = append(block, make([]byte, lengthBytes)...)
	}
	block = binary.LittleEndian.AppendUint64(connectapi.AppendBytes(block, key), hash)
	if d.pending[partition] = block; len(block) < blockBytes {
		return nil
	}

	if err := d.spill(partition); err != nil {
		return fmt.Errorf("storing the hashes of rows: %w. Make room there, or set TMPDIR to another folder", err)
	}
	return nil
}

func (d *digests) spill(partition int) (err error) {
	if d.file == nil {
		if d.file, err = os.CreateTemp("", "penstock-verify-"); err != nil {
			return err
		}
		if err := os.Remove(d.file.Name()); err != nil { // so that a kill leaves nothing
			return err
		}
	}

	block := d.pending[partition]
	binary.LittleEndian.PutUint32(block, uint32(len(block)))
	_, err = d.file.Write(block)
	d.blocks[partition], d.pending[partition] = append(d.blocks[partition], d.size), block[:0]
	d.size += int64(len(block))
	return err
}

// visit calls each with the digests of a partition.
func (d *digests) visit(partition int, each func(key []byte, hash uint64)) error {
	visitBlock := func(block []byte) {
		in := connectapi.NewReader(block[min(lengthBytes, len(block)):])
		for ; in.Len() > 0; in.Advance(8) {
			key := in.Bytes()
			each(key, binary.LittleEndian.Uint64(in.Rest()))
		}
	}

	block := make([]byte, lengthBytes)
	for _, offset := range d.blocks[partition] {
		_, err := d.file.ReadAt(block[:lengthBytes], offset)
		if err == nil {
			block = append(block[:0], make([]byte, binary.LittleEndian.Uint32(block))...)
			_, err = d.file.ReadAt(block, offset)
		}
		if err != nil {
			return fmt.Errorf("reading the hashes of rows: %w", err)
		}
		visitBlock(block)
	}
	visitBlock(d.pending[partition])
	return nil
}

// suspect is a key whose digests differ, with how many rows each scan has found of it.
type suspect struct {
	key                    tablescan.Tuple
	sourceRows, targetRows int64
}

func findSuspects(source, target *digests, each func(suspect) error) error {
	for partition := range partitions {
		if source.sums[partition] == target.sums[partition] {
			continue
		}
		if err := comparePartition(source, target, partition, each); err != nil {
			return err
		}
	}
	return nil
}

// comparePartition compares the keys of the buckets that differ, in groups that fit into memory.
func comparePartition(source, target *digests, partition int, each func(suspect) error) error {
	sums := make([][2]bucket, min(max(source.sums[partition].rows, target.sums[partition].rows), maxBuckets))
	bucketOf := func(key []byte) uint32 { return uint32(maphash.Bytes(source.seed, key)>>32) % uint32(len(sums)) }
	for i, side := range []*digests{source, target} {
		if err := side.visit(partition, func(key []byte, hash uint64) { sums[bucketOf(key)][i].add(hash) }); err != nil {
			return err
		}
	}

	differs, rows := make([]bool, len(sums)), int64(0)
	for b, both := range sums {
		if both[0] != both[1] {
			differs[b], rows = true, rows+both[0].rows+both[1].rows
		}
		if isLast := b == len(sums)-1; rows == 0 || rows < maxKeysInMemory && !isLast {
			continue
		}

		isWanted := func(key []byte) bool { return differs[bucketOf(key)] }
		if err := compareDigests(source, target, partition, isWanted, each); err != nil {
			return err
		}
		clear(differs)
		rows = 0
	}
	return nil
}

// compareDigests finds the suspects among some keys of a partition.
func compareDigests(source, target *digests, partition int, isWanted func(key []byte) bool, each func(suspect) error) error {
	byKey := map[tablescan.Tuple][2]bucket{}
	for i, side := range []*digests{source, target} {
		err := side.visit(partition, func(key []byte, hash uint64) {
			if isWanted(key) {
				sums := byKey[tablescan.Tuple(key)]
				sums[i].add(hash)
				byKey[tablescan.Tuple(key)] = sums
			}
		})
		if err != nil {
			return err
		}
	}

	for key, sums := range byKey {
		if sums[0] != sums[1] {
			if err := each(suspect{key, sums[0].rows, sums[1].rows}); err != nil {
				return err
			}
		}
	}
	return nil
}
