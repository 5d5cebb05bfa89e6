package childkeys

import (
	"bytes"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"iter"
	"strconv"
	"strings"

	"github.com/klauspost/compress/zstd"

	connectapi "github.com/penstockio/penstock/connect-api"
)

const (
	// formatVersion is the first byte of each record.
	formatVersion = 1

	// recordBytes is the size of the operations at which a record is full.
	recordBytes = 256 << 10

	// A record weighs as much as recordWeight operations. A chain is never rewritten below minWastefulWeight.
	recordWeight      = 100
	minWastefulWeight = 1_000_000

	tagBytes = 16
)

// Topic is the compacted topic with the journal.
type Topic interface {
	// Add adds a copy of a record to those that the task sends before its next offset. A nil value is a tombstone.
	Add(key, value []byte)

	// Read returns all records from the topic's start.
	Read(ctx context.Context) iter.Seq2[connectapi.Record, error]
}

// Position names the records that make up a store. It is stored in the source's offset.
type Position struct {
	Salt    string `json:"salt"` // of the keys of encryption
	Chain   Chain  `json:"chain"`
	Retired Chain  `json:"retired,omitzero"` // the chain before it, which is not deleted yet

	Weight      int64 `json:"weight,omitempty"`       // of the chain
	FirstWeight int64 `json:"first_weight,omitempty"` // that it had when it was written
}

// Chain is a series of records, each of which authenticates the one before it.
type Chain struct {
	ID      string `json:"id"`
	Records int    `json:"records,omitempty"`
	Tag     []byte `json:"tag,omitempty"` // of the last record
}

func newChain() Chain { return Chain{ID: rand.Text()[:10]} }

func keyOf(chain string, number int) []byte { return fmt.Appendf(nil, "%s/%d", chain, number) }

// ErrLost means that the topic lacks the records for a position, or that they were written with another secret.
var ErrLost = errors.New("the topic lacks records")

// journal writes the operations of a store into its topic.
//
// A task that crashes leaves records after its stored offset. The next one writes other records under the same keys, so the
// last record of each key counts. The tag in the offset proves that those are the right ones.
type journal struct {
	topic    Topic
	position *Position
	tip      Position // after the last record, which may end within a transaction

	aead    cipher.AEAD
	encoder *zstd.Encoder

	pending        []byte // the operations after tip
	committed      int    // how many bytes of them belong to whole transactions
	hasCommitted   bool   // there are whole transactions after position
	hasUncommitted bool
	row, packed    []byte // reused
}

// deriveKey returns a key for AES-256.
func deriveKey(cfg Config, purpose string) (cipher.Block, error) {
	key, err := hkdf.Key(sha256.New, []byte(cfg.Position.Salt+cfg.Secret), nil, purpose, 32)
	if err != nil {
		return nil, err
	}
	return aes.NewCipher(key)
}

func newJournal(cfg Config) (*journal, error) {
	j := &journal{topic: cfg.Topic, position: cfg.Position, tip: *cfg.Position}
	block, err := deriveKey(cfg, "journal")
	if err != nil {
		return nil, err
	}
	if j.aead, err = cipher.NewGCMWithRandomNonce(block); err != nil {
		return nil, err
	}

	j.encoder, err = zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1),
		zstd.WithWindowSize(recordBytes), zstd.WithEncoderCRC(false))
	return j, err
}

func (j *journal) close() { _ = j.encoder.Close() } // it has no stream

func (j *journal) add(op int64, serial uint32, blob []byte) {
	j.pending = connectapi.AppendBlob(connectapi.AppendInt(connectapi.AppendInt(j.pending, op), int64(serial)), blob)
	j.hasUncommitted = true
	j.tip.Weight++
}

func (j *journal) addRow(op int64, serial uint32, row Row) {
	j.row = appendRow(j.row[:0], row)
	j.add(op, serial, j.row)
}

func (j *journal) commit() {
	if j.hasUncommitted {
		j.committed, j.hasCommitted, j.hasUncommitted = len(j.pending), true, false
	}
}

func (j *journal) checkpoint() {
	if j.hasCommitted {
		j.write(j.committed)
		*j.position, j.committed, j.hasCommitted = j.tip, 0, false
	}
}

// spill writes the pending operations if they fill a record, and reports whether it has.
func (j *journal) spill() bool {
	if len(j.pending) < recordBytes {
		return false
	}

	j.checkpoint()
	j.write(len(j.pending))
	return true
}

// write adds a record with the first bytes of the pending operations.
func (j *journal) write(size int) {
	if size == 0 {
		return
	}

	chain := &j.tip.Chain
	j.packed = j.encoder.EncodeAll(j.pending[:size], j.packed[:0])
	value := j.aead.Seal([]byte{formatVersion}, nil, j.packed, chain.Tag)
	j.topic.Add(keyOf(chain.ID, chain.Records), value)

	chain.Records, chain.Tag = chain.Records+1, tagOf(value)
	j.tip.Weight += recordWeight
	j.pending = append(j.pending[:0], j.pending[size:]...)
}

func tagOf(value []byte) []byte { return bytes.Clone(value[max(len(value)-tagBytes, 0):]) }

// isWasteful reports whether the chain weighs more than twice what it needs to, with about so many rows.
func (j *journal) isWasteful(rows int64) bool {
	return j.tip.Weight > 2*max(j.tip.FirstWeight, rows)+minWastefulWeight
}

// rewrite begins a new chain, whose operations addAll adds. That must call next after each one.
//
// The old chain is needed until the worker has stored an offset with the new one. So it is only deleted by the next rewrite.
func (j *journal) rewrite(makeRoom func() error, addAll func(next func() error) error) error {
	j.checkpoint()
	for number := range j.tip.Retired.Records {
		j.topic.Add(keyOf(j.tip.Retired.ID, number), nil)
		if err := makeRoom(); err != nil {
			return err
		}
	}

	retired := Chain{ID: j.tip.Chain.ID, Records: j.tip.Chain.Records}
	j.tip, j.hasUncommitted = Position{Salt: j.tip.Salt, Chain: newChain(), Retired: retired}, true
	err := addAll(func() error {
		if j.spill() {
			return makeRoom()
		}
		return nil
	})
	if err != nil {
		return err
	}

	j.tip.FirstWeight = j.tip.Weight
	j.commit()
	j.checkpoint()
	return nil
}

// read calls apply with the operations of each record up to the position. It then deletes all other records.
func (j *journal) read(ctx context.Context, apply func([]byte) error) error {
	chain := j.position.Chain
	tags, others := map[int][]byte{}, map[string]bool{}
	err := j.visit(ctx, func(key []byte, number int, value []byte) error {
		switch {
		case number >= 0:
			tags[number] = tagOf(value)
		case value == nil:
			delete(others, string(key))
		default:
			others[string(key)] = true
		}
		return nil
	})
	if err != nil {
		return err
	}

	if chain.Records > 0 {
		if !bytes.Equal(tags[chain.Records-1], chain.Tag) {
			return ErrLost
		}
		if err := j.replay(ctx, tags, apply); err != nil {
			return err
		}
	}

	for key := range others {
		j.topic.Add([]byte(key), nil)
	}
	j.position.Retired, j.tip.Retired = Chain{}, Chain{}
	return nil
}

// replay reads the records that have some tags, by their numbers.
func (j *journal) replay(ctx context.Context, tags map[int][]byte, apply func([]byte) error) error {
	decoder, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1))
	if err != nil {
		return err
	}
	defer decoder.Close()

	next := 0
	var operations []byte
	err = j.visit(ctx, func(_ []byte, number int, value []byte) (err error) {
		if number != next || len(value) == 0 || !bytes.Equal(tagOf(value), tags[number]) {
			return nil
		}
		if value[0] > formatVersion {
			return errors.New("a newer version of Penstock has written it; upgrade this one")
		}

		if j.packed, err = j.aead.Open(j.packed[:0], nil, value[1:], tags[number-1]); err != nil {
			return ErrLost
		}
		if operations, err = decoder.DecodeAll(j.packed, operations[:0]); err != nil {
			return err
		}
		next++
		return apply(operations)
	})
	if err == nil && next < j.position.Chain.Records {
		return ErrLost
	}
	return err
}

// visit calls each with all records of the topic. number is -1 unless the key is one of the position's chain.
func (j *journal) visit(ctx context.Context, each func(key []byte, number int, value []byte) error) error {
	for record, err := range j.topic.Read(ctx) {
		if err != nil {
			return err
		}

		key := record.Key.Encoded()
		id, digits, _ := strings.Cut(string(key), "/")
		number, err := strconv.Atoi(digits)
		if err != nil || id != j.position.Chain.ID || number >= j.position.Chain.Records {
			number = -1
		}

		var value []byte
		if !record.Value.IsNull() {
			value = record.Value.Encoded()
		}
		if err := each(key, number, value); err != nil {
			return err
		}
	}
	return ctx.Err()
}
