package queue

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/penstockio/penstock/broker/batch"
)

// Window is how many batches of a producer are remembered. A client has no more in flight.
const Window = 5

// Sequence is a batch of a producer, as it was appended.
type Sequence struct {
	First, Last int32 // sequence numbers
	Base        int64 // offset of the first record
	Time        int64 // append time that the producer was told, -1 if the queue keeps the producer's timestamps
}

// Producer is the state of an idempotent producer in a queue. The zero value accepts any batch.
type Producer struct {
	Epoch   int16
	Known   bool  // false for the zero value: the producer has not appended to the queue, or was forgotten
	Updated int64 // time of its last append in Unix ms
	N       uint8 // how many Batches are remembered
	Batches [Window]Sequence

	openTxn int64 // first offset of its open transaction plus 1; 0 without one
}

// Open returns the first offset of the producer's open transaction in the queue, and whether it has one.
func (p *Producer) Open() (first int64, open bool) { return p.openTxn - 1, p.openTxn > 0 }

// IdleSince reports whether the producer can be forgotten: it has no open transaction and has not appended
// since a time.
func (p *Producer) IdleSince(ms int64) bool { return p.Known && p.openTxn == 0 && p.Updated < ms }

// Kind says why a batch does not follow its producer's last one.
type Kind uint8

// The kinds of a SequenceError, with Kafka's error codes.
const (
	OutOfOrder    Kind = iota + 1 // OUT_OF_ORDER_SEQUENCE_NUMBER
	FencedEpoch                   // INVALID_PRODUCER_EPOCH
	InTransaction                 // INVALID_TXN_STATE
)

// SequenceError is returned for a batch that does not follow its producer's last one.
type SequenceError struct {
	Kind       Kind
	Queue      ID
	ProducerID int64
	Epoch      int16 // of the batch
	Current    int16 // epoch of the producer
	First      int32 // first sequence number of the batch
	Want       int32 // the expected one
}

func (e *SequenceError) Error() string {
	switch e.Kind {
	case FencedEpoch:
		return fmt.Sprintf("producer %d in queue %d has epoch %d, the batch came with the older %d",
			e.ProducerID, e.Queue, e.Current, e.Epoch)
	case InTransaction:
		return fmt.Sprintf("producer %d (epoch %d) has a transaction open in queue %d, the batch is not transactional",
			e.ProducerID, e.Epoch, e.Queue)
	}
	return fmt.Sprintf("producer %d (epoch %d) in queue %d: sequence %d does not follow, %d was expected",
		e.ProducerID, e.Epoch, e.Queue, e.First, e.Want)
}

// Check decides whether a batch may be appended. For one that was appended before, it returns the earlier
// append. For one that does not follow the producer's last batch, it returns a *SequenceError. Control
// batches have no sequence numbers; only their epoch is checked.
func (p *Producer) Check(q ID, b batch.Batch) (duplicate *Sequence, err error) {
	if !p.Known {
		return nil, nil // its state may have expired, so any sequence number is accepted
	}

	refuse := func(kind Kind, want int32) error {
		return &SequenceError{
			Kind:       kind,
			Queue:      q,
			ProducerID: b.ProducerID(),
			Epoch:      b.ProducerEpoch(),
			Current:    p.Epoch,
			First:      b.BaseSequence(),
			Want:       want,
		}
	}

	epoch, first, last := b.ProducerEpoch(), b.BaseSequence(), b.LastSequence()
	switch {
	case epoch < p.Epoch:
		return nil, refuse(FencedEpoch, 0)
	case b.Control():
		return nil, nil
	case p.openTxn > 0 && !b.Transactional():
		return nil, refuse(InTransaction, 0)
	case epoch > p.Epoch && first == 0: // a new epoch begins at 0
		return nil, nil
	case epoch > p.Epoch:
		return nil, refuse(OutOfOrder, 0)
	}

	for i := range p.Batches[:p.N] {
		if s := &p.Batches[i]; s.First == first && s.Last == last {
			return s, nil
		}
	}
	if want := p.nextSequence(); first != want {
		return nil, refuse(OutOfOrder, want)
	}
	return nil, nil
}

// nextSequence returns the sequence number that the producer's next batch should have.
func (p *Producer) nextSequence() int32 {
	if p.N == 0 { // the epoch has nothing but a marker
		return 0
	}
	return batch.AddSequence(p.Batches[p.N-1].Last, 1)
}

// Add remembers a batch that was appended. logAppendTime is the append time that the producer is told, -1 for
// none. A marker ends the open transaction. If the batch or marker has a new epoch, the batches of the old one are
// forgotten.
func (p *Producer) Add(b batch.Batch, base, logAppendTime, now int64) {
	if p.Epoch != b.ProducerEpoch() {
		p.N = 0
	}
	p.Epoch, p.Updated, p.Known = b.ProducerEpoch(), now, true
	if b.Control() {
		p.openTxn = 0
		return
	}
	if b.Transactional() && p.openTxn == 0 {
		p.openTxn = base + 1
	}

	if p.N == Window {
		copy(p.Batches[:], p.Batches[1:])
		p.N--
	}
	p.Batches[p.N] = Sequence{First: b.BaseSequence(), Last: b.LastSequence(), Base: base, Time: logAppendTime}
	p.N++
}

const producerVersion = 2

// AppendTo appends the encoded state to b. docs/internals/formats/index.md describes it.
func (p *Producer) AppendTo(b []byte) []byte {
	b = append(b, producerVersion)
	b = binary.AppendVarint(b, int64(p.Epoch))
	b = binary.AppendVarint(b, p.Updated)
	b = binary.AppendUvarint(b, uint64(p.openTxn))
	b = append(b, p.N)
	for _, s := range p.Batches[:p.N] {
		b = binary.AppendUvarint(b, uint64(uint32(s.First)))
		b = binary.AppendUvarint(b, uint64(uint32(s.Last)))
		b = binary.AppendUvarint(b, uint64(s.Base))
		b = binary.AppendVarint(b, s.Time)
	}
	return b
}

var errDamagedProducer = errors.New("decoding a producer's state: it is damaged")

// DecodeProducer decodes what AppendTo has encoded.
func DecodeProducer(value []byte) (Producer, error) {
	if len(value) < 1 || value[0] != producerVersion {
		return Producer{}, fmt.Errorf("decoding a producer's state: its version is not known")
	}

	r := numberReader{b: value[1:]}
	p := Producer{Epoch: int16(r.varint()), Updated: r.varint(), openTxn: int64(r.uvarint()), Known: true}
	if len(r.b) == 0 || r.b[0] > Window {
		return Producer{}, errDamagedProducer
	}
	p.N, r.b = r.b[0], r.b[1:]
	for i := range p.Batches[:p.N] {
		p.Batches[i] = Sequence{
			First: int32(r.uvarint()),
			Last:  int32(r.uvarint()),
			Base:  int64(r.uvarint()),
			Time:  r.varint(),
		}
	}
	if r.failed || len(r.b) > 0 || p.openTxn < 0 {
		return Producer{}, errDamagedProducer
	}
	return p, nil
}

// numberReader reads variable-length numbers and remembers whether one was missing.
type numberReader struct {
	b      []byte
	failed bool
}

func (r *numberReader) varint() int64 {
	v, n := binary.Varint(r.b)
	r.advance(n)
	return v
}

func (r *numberReader) uvarint() uint64 {
	v, n := binary.Uvarint(r.b)
	r.advance(n)
	return v
}

func (r *numberReader) advance(n int) {
	if n <= 0 {
		r.failed, r.b = true, nil
		return
	}
	r.b = r.b[n:]
}
