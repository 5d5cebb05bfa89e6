package datadir

import (
	"cmp"
	"fmt"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/penstockio/penstock/broker/disk"
)

// Options of a data directory. Zero values mean the defaults stated.
type Options struct {
	NodeID          int32 // of a new directory, as clients see it; default 1
	MaxMessageBytes int   // size of the largest record batch in topics that don't set it; default 16 MiB

	// SegmentBytes is the file size of log segments; on a small disk they are smaller. No topic can have record batches
	// of more than a quarter of it, so it must be at least four times MaxMessageBytes. The default is 256 MiB.
	SegmentBytes int64

	// MaxFileBytes bounds the file size of segments without bounding that of batches; default: SegmentBytes.
	MaxFileBytes int64

	TailBytes     int64 // memory for the newest part of the log; default 16 MiB
	ZeroFillAfter int64 // bytes written since the start after which zeros are written ahead; -1: never; default 1 MiB
	ZeroFillAhead int64 // how far ahead of the log's end zeros are written; default 8 MiB

	MemTableBytes int   // of the index; default 16 MiB
	CacheBytes    int64 // of the index; default 32 MiB

	ReserveBytes int64 // disk space kept for the time when the disk is full; -1: none; default four memtables

	Disk    disk.FS          // default: the operating system's
	IndexFS vfs.FS           // the index's file system; default: the operating system's
	Now     func() time.Time // default: time.Now
}

// reserveMemTables is how many memtables of the index the default reserve has room for: all that it may have to write
// at once.
const reserveMemTables = 4

// Complete fills in the defaults and refuses what cannot work.
func (o *Options) Complete() error {
	o.setDefaults()

	if o.SegmentBytes < 4*int64(o.MaxMessageBytes) {
		return fmt.Errorf(
			"log segments of %d bytes are too small: they must hold four messages of message.max.bytes=%d",
			o.SegmentBytes, o.MaxMessageBytes)
	}
	if o.CacheBytes < 0 {
		return fmt.Errorf("the cache of the index can't have %d bytes", o.CacheBytes)
	}
	if o.TailBytes < 1<<20 || o.MemTableBytes < 1<<20 {
		return fmt.Errorf(
			"the broker needs at least 1 MiB of memory for the log's end (%d given) and for the index (%d given)",
			o.TailBytes, o.MemTableBytes)
	}
	return nil
}

func (o *Options) setDefaults() {
	o.NodeID = cmp.Or(o.NodeID, 1)
	o.MaxMessageBytes = cmp.Or(o.MaxMessageBytes, 16<<20)

	o.SegmentBytes = cmp.Or(o.SegmentBytes, 256<<20)
	o.MaxFileBytes = cmp.Or(o.MaxFileBytes, o.SegmentBytes)
	o.TailBytes = cmp.Or(o.TailBytes, 16<<20)
	o.ZeroFillAfter = cmp.Or(o.ZeroFillAfter, 1<<20)
	o.ZeroFillAhead = cmp.Or(o.ZeroFillAhead, 8<<20)

	o.MemTableBytes = cmp.Or(o.MemTableBytes, 16<<20)
	o.CacheBytes = cmp.Or(o.CacheBytes, 32<<20)
	o.ReserveBytes = cmp.Or(o.ReserveBytes, reserveMemTables*int64(o.MemTableBytes))

	if o.Disk == nil {
		o.Disk = disk.OS{}
	}
	if o.IndexFS == nil {
		o.IndexFS = vfs.Default
	}
	if o.Now == nil {
		o.Now = time.Now
	}
}

// coldSegmentBytes returns the upper bound for a segment of the cold log; coldFileBytes is the usual size.
//
// A log takes at most a quarter of this bound in one append. The bound is above that of the main log because the main
// log's largest batch must fit, with the frames around it, even if compaction has made it a little longer.
func (o *Options) coldSegmentBytes() int64 {
	return o.SegmentBytes + o.SegmentBytes/8 + 4096
}

// coldFileBytes returns the usual file size of the cold log's segments. One that begins with a large batch is larger.
func (o *Options) coldFileBytes() int64 {
	return max(o.SegmentBytes/2, 8*int64(o.MaxMessageBytes))
}

// zeroFillAhead returns how far ahead of the writer segments are filled with zeros, 0 for not at all.
func (o *Options) zeroFillAhead() int64 {
	if o.ZeroFillAfter < 0 {
		return 0
	}
	return o.ZeroFillAhead
}
