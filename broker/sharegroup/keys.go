package sharegroup

import (
	"encoding/binary"
	"errors"

	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/queue"
)

// The kinds of keys in the index: this byte follows the prefix. Then comes the number of the group. All kinds but the
// first go on with a queue. docs/internals/formats/index.md describes the keys and their values.
const (
	keyKindGroup      = 'g'
	keyKindProgress   = 'p'
	keyKindDelayed    = 'w' // by offset
	keyKindDue        = 't' // the same messages, by time and offset
	keyKindDeadLetter = 'x' // by offset
)

func kindKey(kind byte) []byte { return append(make([]byte, 0, 32), byte(index.PrefixShare), kind) }

func groupKey(kind byte, group uint64) []byte {
	return binary.BigEndian.AppendUint64(kindKey(kind), group)
}

// queueKey returns the key of something in a queue. Without numbers, it is the prefix of all such keys.
func queueKey(kind byte, group uint64, q queue.ID, numbers ...int64) []byte {
	key := binary.BigEndian.AppendUint32(groupKey(kind, group), uint32(q))
	for _, n := range numbers {
		key = binary.BigEndian.AppendUint64(key, uint64(n))
	}
	return key
}

// endOf returns the first key after all that begin with a prefix.
func endOf(prefix []byte) []byte {
	end := append([]byte(nil), prefix...)
	for end[len(end)-1] == 0xff {
		end = end[:len(end)-1]
	}
	end[len(end)-1]++
	return end
}

// scan calls f with the values of the keys from one on and below another, until f returns false or an error.
func scan(db *index.DB, from, to []byte, f func(value []byte) (goesOn bool, err error)) (err error) {
	it, err := db.Iter(from, to)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, it.Error(), it.Close()) }()

	for ok := it.First(); ok; ok = it.Next() {
		value, err := it.ValueAndErr()
		if err != nil {
			return err
		}
		if goesOn, err := f(value); !goesOn || err != nil {
			return err
		}
	}
	return nil
}
