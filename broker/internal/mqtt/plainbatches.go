package mqtt

import (
	"sync"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/internal/queue"
)

// maxPlainBytes is how large a batch may be to be kept. Producers' batches have 1 MiB at most by default.
const maxPlainBytes = 2 << 20

// plainBatches keeps the last few batches that were decompressed for sessions. One with a small window reads a batch in many
// pieces. It is safe for concurrent use.
type plainBatches struct {
	mu   sync.Mutex
	kept [8]plainBatch
	next int
}

type plainBatch struct {
	queue queue.ID
	batch batch.Batch // with the checksum of the original
}

// of returns a batch with the records of another, which is not compressed if that can be helped.
func (p *plainBatches) of(q queue.ID, b batch.Batch) batch.Batch {
	if b.Codec() == batch.None || b.Count() <= 1 {
		return b
	}
	if found := p.find(q, b); found != nil {
		return found
	}

	plain, err := b.Uncompressed(maxPlainBytes)
	if err != nil {
		return b
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.kept[p.next], p.next = plainBatch{q, plain}, (p.next+1)%len(p.kept)
	return plain
}

func (p *plainBatches) find(q queue.ID, b batch.Batch) batch.Batch {
	p.mu.Lock()
	defer p.mu.Unlock()

	for _, k := range p.kept {
		if k.batch != nil && k.queue == q && k.batch.BaseOffset() == b.BaseOffset() && k.batch.CRC() == b.CRC() {
			return k.batch
		}
	}
	return nil
}

func (p *plainBatches) forget() {
	p.mu.Lock()
	defer p.mu.Unlock()
	clear(p.kept[:])
}
