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

// A key belongs to one bucket, and a bucket to one partition. Equal sums prove a bucket equal. The digests of the other buckets
// are read again from the blocks of their partitions, so no table is scanned twice.
const (
	partitions          = 256
	bucketsPerPartition = 512
	blockBytes          = 8 << 10

	maxKeysInMemory = 200_000
)

// digests has the key and the hash of each row of one side.
type digests struct {
	seed    maphash.Seed
	rows    int64
	buckets *bucketArray

	pending [partitions][]byte  // the last block of each
	blocks  [partitions][]int64 // the offsets of the others; each begins with its length
	file    *os.File            // nil until a block is full
	size    int64
}

type bucket struct {
	sum  uint64
	rows int64
}

const lengthBytes = 4

type bucketArray [partitions * bucketsPerPartition]bucket

// emptyBuckets are reused, since allocating them costs more than verifying a small table.
var emptyBuckets = sync.Pool{New: func() any { return new(bucketArray) }}

// newDigests returns those of the source and of the target.
func newDigests() (source, target *digests) {
	seed := maphash.MakeSeed()
	return &digests{seed: seed, buckets: emptyBuckets.Get().(*bucketArray)}, &digests{seed: seed, buckets: emptyBuckets.Get().(*bucketArray)}
}

func (d *digests) close() {
	clear(d.buckets[:])
	emptyBuckets.Put(d.buckets)
	d.buckets = nil

	if d.file != nil {
		_ = d.file.Close() // it has no name, and is not read again
	}
}

func (d *digests) bucketOf(key []byte) int {
	return int(maphash.Bytes(d.seed, key) % (partitions * bucketsPerPartition))
}

func (d *digests) add(key []byte, hash uint64) error {
	i := d.bucketOf(key)
	d.buckets[i].sum += hash
	d.buckets[i].rows++
	d.rows++

	partition := i / bucketsPerPartition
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
		for in := connectapi.NewReader(block[min(lengthBytes, len(block)):]); in.Len() > 0; in.Advance(8) {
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
		differing, rows := map[int]bool{}, int64(0)
		for i, end := partition*bucketsPerPartition, (partition+1)*bucketsPerPartition; i < end; i++ {
			if source.buckets[i] != target.buckets[i] {
				differing[i], rows = true, rows+source.buckets[i].rows+target.buckets[i].rows
			}
			if isLast := i == end-1; len(differing) == 0 || rows < maxKeysInMemory && !isLast {
				continue
			}

			if err := compareBuckets(source, target, partition, differing, each); err != nil {
				return err
			}
			differing, rows = map[int]bool{}, 0
		}
	}
	return nil
}

func compareBuckets(source, target *digests, partition int, buckets map[int]bool, each func(suspect) error) error {
	byKey := map[tablescan.Tuple][2]bucket{}
	for i, side := range []*digests{source, target} {
		err := side.visit(partition, func(key []byte, hash uint64) {
			if buckets[side.bucketOf(key)] {
				sums := byKey[tablescan.Tuple(key)]
				sums[i] = bucket{sums[i].sum + hash, sums[i].rows + 1}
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
