package keyindex

import (
	"bytes"

	"github.com/cespare/xxhash/v2"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/internal/message"
)

// TermKind is the field of a record from which a term comes. The numbers go into the stored hashes.
type TermKind uint32

// The kinds of terms.
const (
	ID  TermKind = 0
	Key TermKind = 1 // one of a message's keys, or the key of the record
)

// Term is something by which a record is found.
type Term struct {
	Kind TermKind
	Text []byte
}

func (t Term) hash() uint32 { return uint32(xxhash.Sum64(t.Text)) + uint32(t.Kind) }

// maxTerms bounds the terms of one record. No message of a RocketMQ client has more, unless its keys have a single byte.
const maxTerms = 8192

// eachTerm calls f for the terms of a record.
func eachTerm(r *batch.Raw, f func(Term)) {
	count := 0
	add := func(kind TermKind, text []byte) {
		if len(text) > 0 && count < maxTerms {
			count++
			f(Term{kind, text})
		}
	}

	add(Key, r.Key)
	for name, value := range r.Headers() {
		switch string(name) {
		case message.HeaderID:
			add(ID, value)
		case message.HeaderKeys:
			for key := range bytes.SplitSeq(value, []byte{' '}) {
				add(Key, key)
			}
		}
	}
}

func (t Term) isIn(r *batch.Raw) (isFound bool) {
	eachTerm(r, func(other Term) { isFound = isFound || other.Kind == t.Kind && bytes.Equal(other.Text, t.Text) })
	return isFound
}

// isOfBroker reports whether a batch looks like those that the broker makes of messages. It needs only the header.
func isOfBroker(b batch.Batch) bool {
	return b.AppendTime() && b.ProducerID() < 0 && b.Codec() == batch.None
}
