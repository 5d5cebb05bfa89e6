package bucketlog

import (
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"slices"
	"sort"

	"github.com/penstockio/penstock/broker/commitlog"
)

// objectID names an object with a commit. Later objects have higher ids. The zero value names none.
type objectID struct {
	epoch    uint32 // of the claim under which it was written
	sequence int64
}

const objectNameFormat = "log-%010d-%012d"

func (id objectID) name() string { return fmt.Sprintf(objectNameFormat, id.epoch, id.sequence) }

func parseObjectName(name string) (id objectID, ok bool) {
	_, err := fmt.Sscanf(name, objectNameFormat, &id.epoch, &id.sequence)
	return id, err == nil && id.name() == name
}

func (id objectID) compare(other objectID) int {
	return cmp.Or(cmp.Compare(id.epoch, other.epoch), cmp.Compare(id.sequence, other.sequence))
}

// segmentID names a segment of the main or the cold log.
type segmentID struct {
	store uint8
	first int64
}

// pack describes a stretch of a segment in the object store. Its object begins with the directory of its blocks, its
// outline and its blocks. A pack never changes.
type pack struct {
	object       objectID
	segment      segmentID
	segmentEpoch uint32
	from, to     int64

	directorySize, outlineSize, dataSize int64
	blocks                               int64
	indexCRC                             uint32 // of the directory and the outline
	dataCRC                              uint32

	compressedSize int64 // of those three parts together, or 0 if they are stored as they are; see compress.go
}

// maxPartSize bounds each part of an object, so that a damaged size can't take all memory.
const maxPartSize = 1 << 30

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func (p *pack) span() int64      { return p.to - p.from }
func (p *pack) indexSize() int64 { return p.directorySize + p.outlineSize }
func (p *pack) size() int64      { return p.indexSize() + p.dataSize }

// storedSize returns the bytes that the pack takes in its object.
func (p *pack) storedSize() int64 { return cmp.Or(p.compressedSize, p.size()) }

func comparePacks(a, b *pack) int {
	return cmp.Or(cmp.Compare(a.segment.store, b.segment.store), cmp.Compare(a.from, b.from))
}

func (p *pack) appendTo(b []byte) []byte {
	return appendNumbers(b,
		int64(p.object.epoch), p.object.sequence,
		int64(p.segment.store), p.segment.first, int64(p.segmentEpoch), p.from-p.segment.first, p.span(),
		p.directorySize, p.outlineSize, p.dataSize, p.blocks, int64(p.indexCRC), int64(p.dataCRC))
}

func (r *numberReader) pack() *pack {
	p := &pack{object: r.objectID()}
	p.segment = segmentID{store: uint8(r.next(commitlog.StoreCold)), first: r.next(maxPosition)}
	p.segmentEpoch = uint32(r.next(math.MaxUint32))
	p.from = p.segment.first + r.next(math.MaxUint32)
	p.to = p.from + r.next(math.MaxUint32)

	p.directorySize, p.outlineSize, p.dataSize = r.next(maxPartSize), r.next(maxPartSize), r.next(maxPartSize)
	p.blocks = r.next(p.directorySize)
	p.indexCRC, p.dataCRC = uint32(r.next(math.MaxUint32)), uint32(r.next(math.MaxUint32))
	r.isInvalid = r.isInvalid || p.span() == 0 || p.outlineSize == 0
	return p
}

// block is the unit of downloads: frames of a pack that follow each other in the order of queue and position. It holds
// frames of one queue, or all frames of several.
type block struct {
	firstQueue, lastQueue uint32
	firstPosition         int64
	offset, size          int64 // in the object
}

const (
	maxBlockBytes = 4 << 20 // unless it is a single frame

	// Queues with less than half of this in a pack share blocks of this size.
	sharedBlockBytes = 16 << 10
)

// newPack returns the description and the content of a pack, without its object and its segment.
func newPack(outline commitlog.Outline, frames []commitlog.BatchFrame) (*pack, [][]byte) {
	slices.SortFunc(frames, func(a, b commitlog.BatchFrame) int {
		return cmp.Or(cmp.Compare(a.Queue, b.Queue), cmp.Compare(a.Position, b.Position))
	})

	var directory []byte
	blocks, lastQueue := cutIntoBlocks(frames), uint32(0)
	for _, b := range blocks {
		directory = appendNumbers(directory,
			int64(b.firstQueue-lastQueue), int64(b.lastQueue-b.firstQueue), b.firstPosition-outline.From, b.size)
		lastQueue = b.lastQueue
	}

	p := &pack{
		from:          outline.From,
		to:            outline.To,
		directorySize: int64(len(directory)),
		outlineSize:   int64(len(outline.Frames)),
		blocks:        int64(len(blocks)),
		indexCRC:      crc32.Update(crc32.Checksum(directory, castagnoli), castagnoli, outline.Frames),
	}
	content := append(make([][]byte, 0, len(frames)+3), directory, outline.Frames)
	for _, f := range frames {
		content = append(content, f.Bytes)
		p.dataSize += int64(len(f.Bytes))
		p.dataCRC = crc32.Update(p.dataCRC, castagnoli, f.Bytes)
	}
	return p, content
}

// cutIntoBlocks returns the blocks of sorted frames, without their offsets.
func cutIntoBlocks(frames []commitlog.BatchFrame) (blocks []block) {
	isLastShared := false
	for len(frames) > 0 {
		q, count, size := frames[0].Queue, 0, int64(0)
		for ; count < len(frames) && frames[count].Queue == q; count++ {
			size += int64(len(frames[count].Bytes))
		}

		isShared := size < sharedBlockBytes/2
		fitsIntoLast := isShared && isLastShared && blocks[len(blocks)-1].size+size <= sharedBlockBytes
		for i, f := range frames[:count] {
			if i == 0 && !fitsIntoLast || blocks[len(blocks)-1].size+int64(len(f.Bytes)) > maxBlockBytes {
				blocks = append(blocks, block{firstQueue: q, firstPosition: f.Position})
			}
			last := &blocks[len(blocks)-1]
			last.lastQueue, last.size = q, last.size+int64(len(f.Bytes))
		}
		frames, isLastShared = frames[count:], isShared
	}
	return blocks
}

// locatedPack is a pack with its directory. An evicted segment keeps one as the locator of each outline.
type locatedPack struct {
	*pack
	directory []block
}

func decodeLocator(locator []byte) (locatedPack, error) {
	r := numberReader{rest: locator}
	p := locatedPack{pack: r.pack()}

	lastQueue, offset := uint32(0), p.indexSize()
	for len(r.rest) > 0 && !r.isInvalid {
		b := block{firstQueue: lastQueue + uint32(r.next(math.MaxUint32)), offset: offset}
		b.lastQueue = b.firstQueue + uint32(r.next(math.MaxUint32))
		b.firstPosition, b.size = p.from+r.next(p.span()), r.next(p.dataSize)
		r.isInvalid = r.isInvalid || b.size == 0

		p.directory = append(p.directory, b)
		lastQueue, offset = b.lastQueue, offset+b.size
	}
	if r.isInvalid || offset != p.size() {
		return locatedPack{}, errors.New("the directory of a pack makes no sense")
	}
	return p, nil
}

// blockOf returns the index of the only block that can hold a frame, -1 if there is none.
func (p locatedPack) blockOf(q uint32, position int64) int {
	return sort.Search(len(p.directory), func(i int) bool {
		b := &p.directory[i]
		return b.firstQueue > q || b.firstQueue == q && b.firstPosition > position
	}) - 1
}

// blocksOf returns the blocks that may hold frames of a queue.
func (p locatedPack) blocksOf(q uint32) []block {
	from := sort.Search(len(p.directory), func(i int) bool { return p.directory[i].lastQueue >= q })
	to := sort.Search(len(p.directory), func(i int) bool { return p.directory[i].firstQueue > q })
	return p.directory[from:max(from, to)]
}
