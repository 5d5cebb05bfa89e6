package commitlog

import (
	"encoding/binary"

	"github.com/penstockio/penstock/broker/batch"
)

// Placed is a frame in a sync batch. Its payload is valid until the batch is released.
type Placed struct {
	Frame
	More bool // more frames of the same append group follow
}

// SyncBatch is a run of append groups that become durable with one fdatasync.
type SyncBatch struct {
	Start, End int64
	Frames     []Placed // what was appended, without synced and pad frames
	Tag        any      // for the appender, who sets it between Begin and End

	segment     *segment
	pieces      []piece // what has to be written
	syncedFrame []byte  // the first frame, which is completed just before it is written; nil if there is none
	memory      int64
}

// piece is a run of bytes that are contiguous in memory.
type piece struct {
	position int64
	buf      []byte
}

// syncedFrameOption decides whether a sync batch begins with a frame that states how far the log was synced.
type syncedFrameOption bool

const (
	withSyncedFrame    syncedFrameOption = true
	withoutSyncedFrame syncedFrameOption = false
)

// openBatch returns the sync batch that takes frames. If there is none, it opens one.
func (l *Log) openBatch(option syncedFrameOption) *SyncBatch {
	if l.filling != nil {
		return l.filling
	}

	b := &SyncBatch{Start: l.nextPosition, End: l.nextPosition, segment: l.currentSegment}
	l.filling = b
	l.pending = append(l.pending, b)
	if option == withSyncedFrame {
		b.syncedFrame = l.extend(b, FrameSize(syncedSize))
		clear(b.syncedFrame)
		h := frameHeader{kind: KindSynced, payloadSize: syncedSize, epoch: l.epoch, position: b.Start, time: l.lastTime}
		h.encodeTo(b.syncedFrame, nil)
	}
	return b
}

// completeSyncedFrame fills in the position up to which the log is synced now, that is when everything before
// the batch is on disk.
func (b *SyncBatch) completeSyncedFrame(synced int64) {
	if b.syncedFrame == nil {
		return
	}

	payload := b.syncedFrame[HeaderSize:]
	binary.BigEndian.PutUint64(payload, uint64(synced))
	h, err := decodeHeader(b.syncedFrame, b.Start)
	if err != nil {
		panic(err) // openBatch has encoded it
	}
	h.payloadCRC = payloadCRC(payload)
	h.encodeTo(b.syncedFrame, payload)
}

// extend returns the next n bytes of the log in memory and adds them to a sync batch.
func (l *Log) extend(b *SyncBatch, n int64) []byte {
	buf := l.tail.extend(l.nextPosition, n)
	if !b.extendLastPiece(l.nextPosition, buf) {
		b.pieces = append(b.pieces, piece{l.nextPosition, buf})
	}

	l.nextPosition += n
	b.End = l.nextPosition
	b.memory += n
	l.unreleasedBytes += n
	return buf[:n:n]
}

// extendLastPiece makes the last piece longer if buf follows it in the log and in memory.
func (b *SyncBatch) extendLastPiece(position int64, buf []byte) bool {
	if len(b.pieces) == 0 {
		return false
	}

	last := &b.pieces[len(b.pieces)-1]
	followsInLog := last.position+int64(len(last.buf)) == position
	if !followsInLog || cap(last.buf)-len(last.buf) < len(buf) {
		return false
	}
	next := last.buf[:len(last.buf)+len(buf)]
	if &next[len(last.buf)] != &buf[0] {
		return false
	}
	last.buf = next
	return true
}

// Now returns the time of the current append group in Unix ms. It never goes back. Call it only between Begin
// and End.
func (l *Log) Now() int64 { return l.lastTime }

// Position returns where the next frame goes. Call it only between Begin and End.
func (l *Log) Position() int64 { return l.nextPosition }

// Current returns the sync batch that holds the frame which was placed last. Call it only after Put and before End.
func (l *Log) Current() *SyncBatch {
	if len(l.pending) == 0 {
		return nil
	}
	return l.pending[len(l.pending)-1]
}

// Seal ends the sync batch that takes frames: the next frame begins another one. Call it only between Begin and End.
func (l *Log) Seal() { l.filling = nil }

// Patch is what the broker writes into the stored copy of a record batch.
type Patch struct {
	BaseOffset  int64
	LeaderEpoch int32
	AppendTime  bool // set the timestamp of all records to the time of the append
}

// PutBatch places a record batch; see Put.
func (l *Log) PutBatch(queue uint32, b batch.Batch, p Patch, more bool) *Placed {
	return l.put(KindData, queue, b, more, &p)
}

// Put places one frame. If more is true, another frame of the same append group follows; if not, the group ends. Call
// it only between Begin and End, and place no more than Begin has reserved.
func (l *Log) Put(kind Kind, queue uint32, payload []byte, more bool) *Placed {
	return l.put(kind, queue, payload, more, nil)
}

func (l *Log) put(kind Kind, queue uint32, payload []byte, more bool, patch *Patch) *Placed {
	b := l.openBatch(withSyncedFrame)
	position := l.nextPosition
	frame := l.extend(b, FrameSize(len(payload)))
	stored := frame[HeaderSize:][:len(payload):len(payload)]
	copy(stored, payload)
	clear(frame[HeaderSize+len(payload):]) // the padding

	if patch != nil {
		records := batch.Batch(stored)
		records.SetBaseOffset(patch.BaseOffset)
		records.SetLeaderEpoch(patch.LeaderEpoch)
		if patch.AppendTime {
			records.SetAppendTime(l.Now())
		}
	}

	h := frameHeader{
		kind:        kind,
		payloadSize: len(payload),
		epoch:       l.epoch,
		position:    position,
		queue:       queue,
		time:        l.Now(),
	}
	if more {
		h.flags = FlagMore
	}
	if kind != KindData { // a record batch has a checksum of its own
		h.payloadCRC = payloadCRC(stored)
	}
	h.encodeTo(frame, stored)

	b.Frames = append(b.Frames, Placed{
		Frame: Frame{Kind: kind, Queue: queue, Position: position, Epoch: l.epoch, Time: h.time, Payload: stored},
		More:  more,
	})
	return &b.Frames[len(b.Frames)-1]
}
