package sharegroup

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"time"

	"github.com/penstockio/penstock/broker/topic"
)

// Errors about receipts.
var (
	ErrForeignReceipt = errors.New("the receipt handle is not one that this group has got in this topic")
	ErrStaleReceipt   = errors.New("the receipt handle has expired: the message was delivered again, or the group was reset")
)

// lock is what a receive holds its messages by. Unlike the locks of Kafka's members, it is stored.
type lock struct {
	id       uint64 // below 1<<63
	holder   string
	expires  int64 // in Unix ms; it counts only after a restart
	isTied   bool  // it ends when its holder leaves
	deadline time.Duration
}

func (g *group) newLock(id uint64, holder string, duration time.Duration) *lock {
	c := g.coordinator
	return &lock{id: id, holder: holder, expires: c.now() + duration.Milliseconds(), deadline: c.uptime() + duration}
}

// lockWith returns the run as it is when it has a lock.
func (r run) lockWith(l *lock) run {
	r.holder, r.deadline, r.lock = l.holder, l.deadline, l
	return r
}

// receipt names one delivery of a message.
type receipt struct {
	partition  int32
	offset     int64
	lockID     uint64
	deliveries int16
}

// A receipt is its version, its fields, and a tag. The tag is a hash of the rest, of the topic's id and of the group's
// number, which is random and which no client sees.
const (
	receiptVersion = 1
	receiptFields  = 1 + 4 + 8 + 8 + 2
	receiptSize    = receiptFields + 8
)

func (r receipt) encode(group uint64, t topic.ID) string {
	b := append(make([]byte, 0, 64), receiptVersion)
	b = binary.BigEndian.AppendUint32(b, uint32(r.partition))
	b = binary.BigEndian.AppendUint64(b, uint64(r.offset))
	b = binary.BigEndian.AppendUint64(b, r.lockID)
	b = binary.BigEndian.AppendUint16(b, uint16(r.deliveries))

	tag := sha256.Sum256(binary.BigEndian.AppendUint64(append(b, t[:]...), group))
	return base64.RawURLEncoding.EncodeToString(append(b, tag[:receiptSize-receiptFields]...))
}

func parseReceipt(text string, group uint64, t topic.ID) (receipt, error) {
	if len(text) != base64.RawURLEncoding.EncodedLen(receiptSize) {
		return receipt{}, ErrForeignReceipt
	}
	b, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil || len(b) != receiptSize {
		return receipt{}, ErrForeignReceipt
	}

	r := receipt{
		partition:  int32(binary.BigEndian.Uint32(b[1:])),
		offset:     int64(binary.BigEndian.Uint64(b[5:])),
		lockID:     binary.BigEndian.Uint64(b[13:]),
		deliveries: int16(binary.BigEndian.Uint16(b[21:])),
	}
	if subtle.ConstantTimeCompare([]byte(r.encode(group, t)), []byte(text)) != 1 {
		return receipt{}, ErrForeignReceipt
	}
	return r, nil
}
