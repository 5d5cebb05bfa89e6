package remoting

import (
	"errors"
	"slices"
	"sync"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/internal/aborted"
	"github.com/penstockio/penstock/broker/internal/message"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/records"
	"github.com/penstockio/penstock/broker/internal/remoting/wire"
	"github.com/penstockio/penstock/broker/internal/store"
)

const (
	// usualReadBytes is the memory that a pull reserves at first, and largeReadBytes is the most that it reserves.
	usualReadBytes = 1 << 20
	largeReadBytes = 32 << 20

	// maxMessageBytes is the largest record that fits into a frame with its properties in base64, and with the header.
	maxMessageBytes = maxFrameBytes - 64<<10
)

var (
	errFull       = errors.New("the response is full")
	errLargeBatch = errors.New("the batch needs more memory than was reserved")
)

// encoder turns records into the messages of one topic, for one client.
type encoder struct {
	view    message.ClassicView
	message wire.Message
}

func newEncoder(c *connection, topicName string) *encoder {
	return &encoder{message: wire.Message{Topic: topicName, StoreHost: c.storeHost}}
}

// append appends the message for the record at an offset.
func (e *encoder) append(b []byte, at partition, offset int64, r *batch.Raw) []byte {
	e.view.Read(r, placeOf(at, offset))
	return e.appendViewed(b, at, offset, r)
}

// appendViewed is like append for a record that the view has read already.
func (e *encoder) appendViewed(b []byte, at partition, offset int64, r *batch.Raw) []byte {
	v, m := &e.view, &e.message
	v.AddProperty(message.PropertyRegion, regionName) // without it, consumers of version 5 send no traces

	m.Queue, m.QueueOffset, m.Position = at.index, offset, positionOf(at.queue, offset)
	m.Flag, m.Retries, m.BornTime, m.BornHost = v.Flag, v.Retries, v.BornTime, v.BornHost
	m.StoreTime, m.Body, m.Properties = r.Time, r.Value, v.Properties
	if m.SysFlag = 0; v.IsTransactional && offset == noOffset {
		m.SysFlag = wire.TransactionPrepared
	} else if v.IsTransactional {
		m.SysFlag = wire.TransactionCommit
	}
	return m.AppendTo(b)
}

func placeOf(at partition, offset int64) message.Place {
	isFIFO := at.topic.Config.RocketMQMessageType == "FIFO"
	return message.Place{TopicID: at.topic.ID, IsFIFOTopic: isFIFO, Partition: at.index, Offset: offset}
}

// cursor returns what the pull reads. Without a filter, that is no further than its response can go.
func (p *pull) cursor() store.Cursor {
	c := store.Cursor{
		Queue:          p.from.queue,
		Offset:         p.offset,
		MaxBytes:       maxPulledBytes,
		ReadCommitted:  true,
		SkipsDownloads: true,
	}
	if p.filter == nil {
		c.Before = p.offset + int64(p.maxMessages)
	}
	return c
}

// read returns the encoded messages from the pull's offset on, and the offset after the last record that it has looked
// at. The body is from bodyBuffers, or nil.
func (p *pull) read() (body []byte, next int64, err error) {
	err = p.readWithin(readLimits, func(limit int) error {
		r := reading{pull: p, encoder: newEncoder(p.conn, p.topicName), limit: limit, next: p.offset}
		err := r.readBatches()
		if body, next = r.body, r.next; next > p.offset { // the next pull meets an error further on
			return nil
		}
		return err
	})
	return body, next, err
}

// readLimits are the sizes up to which a read takes a batch, when it is decompressed. They are tried in turn.
var readLimits = []int{usualReadBytes, lookupBytes, records.MaxDecompressed}

// readWithin reserves memory and calls read, with one limit after the other for as long as read returns errLargeBatch.
func (r *request) readWithin(limits []int, read func(limit int) error) (err error) {
	for _, limit := range limits {
		if err := r.reserve(min(limit, largeReadBytes)); err != nil {
			return err
		}
		if err = read(limit); !errors.Is(err, errLargeBatch) {
			break
		}
	}
	return err
}

// needsHigherLimit reports whether a batch could not be decompressed within a limit that is not the last one.
func needsHigherLimit(err error, limit int) bool {
	e, ok := errors.AsType[*batch.Error](err)
	return ok && e.Code == batch.CodeMessageTooLarge && limit < records.MaxDecompressed
}

// reading is the making of one response.
type reading struct {
	*pull
	encoder *encoder
	limit   int // one of readLimits

	body         []byte
	messages     int
	next         int64
	decompressed int // bytes
}

func (r *reading) readBatches() error {
	if b := r.server.batches.take(r.from.queue, r.offset); b != nil {
		return r.addRecords(b, true)
	}

	cursor := r.cursor()
	if r.limit < records.MaxDecompressed {
		cursor.MaxFirstBatch = r.limit
	}
	result, err := r.server.Store.Read(r.conn.ctx, cursor.MaxBytes, cursor)
	if err != nil {
		return err
	}
	defer result.Release()

	part := &result.Parts[0]
	switch {
	case errors.As(part.Err, new(*store.OffsetError)): // the records were deleted just now, which the pull then finds
		return nil
	case part.Err != nil:
		return part.Err
	case part.IsHeldBack:
		return errLargeBatch
	case len(part.Batches) == 0 && part.Downloaded == nil && r.conn.ctx.Err() == nil: // compaction has left nothing
		r.next = max(r.next, part.LastStable)
	}

	hidden := aborted.NewFilter(part.Aborted)
	for rest := part.Batches; len(rest) > 0; {
		b := batch.Batch(rest[:batch.Batch(rest).Size()])
		if rest = rest[len(b):]; hidden.Hides(b) {
			r.next = b.LastOffset() + 1
		} else if err := r.addBatch(b); err != nil {
			return err
		}
	}
	return nil
}

// addBatch adds the records of a batch as it is stored.
func (r *reading) addBatch(b batch.Batch) error {
	if b.Codec() == batch.None {
		return r.addRecords(b, false)
	}
	if r.messages == r.maxMessages {
		return errFull
	}

	plain, err := b.Uncompressed(int64(r.limit))
	if needsHigherLimit(err, r.limit) {
		return errLargeBatch
	}
	if err != nil {
		return refuse(wire.SystemError, "the records from offset %d on can't be read: %v", b.BaseOffset(), err)
	}
	r.decompressed += len(plain)
	if err := r.addRecords(plain, true); err != nil || r.decompressed < maxFilteredBytes {
		return err
	}
	return errFull
}

// maxFilteredBytes ends a pull whose filter takes nothing from compressed batches, each of which can be large.
const maxFilteredBytes = 4 << 20

// addRecords adds the records of an uncompressed batch until the response is full. isOwn says that the batch shares no
// memory with the store.
func (r *reading) addRecords(b batch.Batch, isOwn bool) error {
	err := b.EachRaw(int64(len(b)), func(record batch.Raw) error {
		if offset := b.BaseOffset() + int64(record.Delta); offset >= r.next {
			return r.add(offset, record)
		}
		return nil
	})

	switch {
	case err == nil:
		r.next = b.LastOffset() + 1
	case !errors.Is(err, errFull):
	case isOwn:
		r.server.batches.put(r.from.queue, r.next, b)
	case len(b) > 2*maxSharedBatchBytes && b.Count() > 1:
		r.server.batches.put(r.from.queue, r.next, slices.Clone(b))
	}
	return err
}

func (r *reading) add(offset int64, record batch.Raw) error {
	if r.messages == r.maxMessages || r.messages > 0 && len(r.body)+record.Size() > r.maxBytes {
		return errFull
	}

	if r.filter == nil || r.filter(&record) {
		if len(record.Value) > maxMessageBytes {
			return refuse(wire.SystemError,
				"the message at offset %d has %d bytes, which classic clients can't receive",
				offset, len(record.Value))
		}
		if r.body == nil {
			const overheadOfMessage = 256
			r.body = bodyBuffers.Take(min(r.maxMessages*(record.Size()+overheadOfMessage), r.maxBytes))
		}
		r.body = r.encoder.append(r.body, r.from, offset, &record)
		r.messages++
	}
	r.next = offset + 1
	return nil
}

// maxCachedBytes limits the batches in the cache, besides the newest one.
const maxCachedBytes = 16 << 20

// batchCache keeps the batches in the middle of which pulls have stopped. A batch of a Kafka producer can have
// thousands of records, and a pull takes 32, so each pull would otherwise read and decompress the whole batch again. It
// is safe for concurrent use.
type batchCache struct {
	mu    sync.Mutex
	all   map[cachedPlace]batch.Batch
	bytes int
}

// cachedPlace is where the next pull begins.
type cachedPlace struct {
	queue  queue.ID
	offset int64
}

// put adds an uncompressed batch. To make room it drops others at random.
func (c *batchCache) put(q queue.ID, offset int64, b batch.Batch) {
	c.mu.Lock()
	defer c.mu.Unlock()

	place := cachedPlace{q, offset}
	c.removeLocked(place)
	for other := range c.all {
		if c.bytes+cap(b) <= maxCachedBytes {
			break
		}
		c.removeLocked(other)
	}

	if c.all == nil {
		c.all = map[cachedPlace]batch.Batch{}
	}
	c.all[place] = b
	c.bytes += cap(b)
}

// take removes the batch for a pull from an offset, and returns it, or nil.
func (c *batchCache) take(q queue.ID, offset int64) batch.Batch {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.removeLocked(cachedPlace{q, offset})
}

func (c *batchCache) removeLocked(place cachedPlace) batch.Batch {
	b := c.all[place]
	delete(c.all, place)
	c.bytes -= cap(b)
	return b
}
