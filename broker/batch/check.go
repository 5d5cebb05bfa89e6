package batch

import (
	"errors"
	"fmt"
)

// Kafka's error codes for batches that are refused.
const (
	CodeCorruptMessage    int16 = 2
	CodeMessageTooLarge   int16 = 10
	CodeInvalidTimestamp  int16 = 32
	CodeInvalidTxnState   int16 = 48
	CodeInvalidProducerID int16 = 49
	CodeUnsupportedCodec  int16 = 76
	CodeInvalidRecord     int16 = 87
)

const (
	noRecord        = -1 // in Error.Record
	supportedMagic  = 2
	defaultMaxBytes = 1048588 // Kafka's default of message.max.bytes
)

// Error is returned for a batch that was refused.
type Error struct {
	Code   int16 // Kafka's error code
	Record int   // index of the invalid record, -1 for the batch as a whole
	Reason string
}

func (e *Error) Error() string {
	if e.Record >= 0 {
		return fmt.Sprintf("record %d of the batch: %s", e.Record, e.Reason)
	}
	return "record batch: " + e.Reason
}

func refuse(code int16, format string, a ...any) *Error {
	return &Error{Code: code, Record: noRecord, Reason: fmt.Sprintf(format, a...)}
}

// Rules say which batches are accepted. They depend on the topic and on the request. The zero value is for a topic with
// Kafka's defaults and a client without transactions.
type Rules struct {
	MaxBytes     int   // max.message.bytes; 0: 1048588
	AppendTime   bool  // the broker sets the timestamps
	Compacted    bool  // the topic is compacted, so every record needs a key
	NoZstd       bool  // the request has a version that doesn't allow zstd (Produce below 7)
	Txn          bool  // the request has a transactional id
	LatestTime   int64 // highest timestamp allowed, Unix ms; 0: no limit
	EarliestTime int64 // lowest timestamp allowed, Unix ms; 0: no limit
}

// noTime is the timestamp of a record without one.
const noTime = -1

// These limit how large the records of a batch may be when they are decompressed, since a few bytes can decompress to
// gigabytes. A topic accepts maxCompressionRatio times the size of its largest batch, and at least minDecompressed.
const (
	maxCompressionRatio = 16
	minDecompressed     = 64 << 20
)

// maxConsumerMemory limits how much memory a consumer needs for the records and headers of a batch, in addition to
// their content (see recordMemory). It is enough for 671,000 records. An uncompressed batch of 1 MiB, the
// largest that producers send by default, can't have more than 150,000. Java's producer splits a batch that
// is refused for this reason, and sends it again.
const maxConsumerMemory = 128 << 20

func (r *Rules) maxBytes() int {
	if r.MaxBytes <= 0 {
		return defaultMaxBytes
	}
	return r.MaxBytes
}

func (r *Rules) maxDecompressed() int64 {
	return min(max(maxCompressionRatio*int64(r.maxBytes()), minDecompressed), maxWalk)
}

// Check returns p as a batch if it is exactly one valid batch that the rules accept. It reads every record. If
// the highest timestamp in the header is wrong, Check corrects it in p, as Kafka does. The error is an *Error.
func Check(p []byte, r Rules) (Batch, error) {
	b := Batch(p)
	if err := checkShape(b, r); err != nil {
		return nil, err
	}
	if err := checkHeader(b, r); err != nil {
		return nil, err
	}
	latest, err := checkRecords(b, r)
	if err != nil {
		return nil, err
	}

	if latest != b.MaxTime() && !b.AppendTime() {
		b.setMaxTime(latest)
	}
	return b, nil
}

// checkShape checks what has to be right before other fields can be trusted: the version of the format, the length and
// the checksum. It also checks the base offset.
func checkShape(b Batch, r Rules) error {
	if len(b) > offsetMagic && b.Magic() != supportedMagic {
		return refuse(CodeInvalidRecord, "magic %d is not supported, only %d (Kafka 0.11 and later) is",
			b.Magic(), supportedMagic)
	}
	if len(b) < HeaderSize {
		return refuse(CodeCorruptMessage, "%d bytes are less than a header of %d", len(b), HeaderSize)
	}
	if size := b.Size(); size >= HeaderSize && size < len(b) {
		return refuse(CodeInvalidRecord, "%d bytes were sent, but the batch ends after %d, and only one batch is allowed",
			len(b), size)
	} else if size != len(b) {
		return refuse(CodeCorruptMessage, "its length field says %d bytes, there are %d", size, len(b))
	}

	if b.BaseOffset() != 0 {
		return refuse(CodeInvalidRecord, "base offset %d must be 0 when appended", b.BaseOffset())
	}
	if limit := r.maxBytes(); len(b) > limit {
		return refuse(CodeMessageTooLarge, "%d bytes are more than max.message.bytes=%d", len(b), limit)
	}
	if sum := b.SumCRC(); sum != b.CRC() {
		return refuse(CodeCorruptMessage, "its CRC is %08x, its bytes have %08x", b.CRC(), sum)
	}
	return nil
}

// checkHeader checks the fields of the header that describe the records and their producer.
func checkHeader(b Batch, r Rules) error {
	if b.Codec() > Zstd {
		return refuse(CodeUnsupportedCodec, "compression type %d is unknown", b.Codec())
	}
	if b.Codec() == Zstd && r.NoZstd {
		return refuse(CodeUnsupportedCodec, "zstd needs Produce version 7 or later")
	}

	if b.Count() <= 0 || int64(b.LastDelta())+1 != int64(b.Count()) {
		return refuse(CodeInvalidRecord, "%d records do not fit a last offset delta of %d", b.Count(), b.LastDelta())
	}
	if b.Control() {
		return refuse(CodeInvalidRecord, "clients may not write control batches")
	}

	if b.ProducerID() >= 0 && b.BaseSequence() < 0 {
		return refuse(CodeInvalidRecord, "producer %d gave no sequence number", b.ProducerID())
	}
	if b.Transactional() {
		if b.ProducerID() < 0 {
			return refuse(CodeInvalidProducerID, "it is transactional but has no producer id")
		}
		if !r.Txn {
			return refuse(CodeInvalidTxnState, "it is transactional but the request names no transactional id")
		}
	}

	if b.AppendTime() && !r.AppendTime {
		return refuse(CodeInvalidTimestamp, "its timestamps are marked as set by the broker, but the topic has the producer's")
	}
	return nil
}

// checkRecords checks the number of records, and the offset, timestamp and key of each. It returns the
// highest timestamp.
func checkRecords(b Batch, r Rules) (latest int64, err error) {
	latest = noTime
	n := int32(0)
	err = b.walk(r.maxDecompressed(), maxConsumerMemory, func(rec Meta) error {
		switch {
		case rec.OffsetDelta != n:
			return &Error{CodeInvalidRecord, int(n), fmt.Sprintf("its offset delta is %d", rec.OffsetDelta)}
		case r.Compacted && !rec.HasKey:
			return &Error{CodeInvalidRecord, int(n), "it has no key, which a compacted topic needs"}
		}
		if err := r.checkTime(rec.Time); err != nil {
			return &Error{CodeInvalidTimestamp, int(n), err.Error()}
		}
		if err := checkDeliverAt(rec.DeliverAt); err != nil {
			return &Error{CodeInvalidRecord, int(n), err.Error()}
		}
		latest = max(latest, rec.Time)
		n++
		return nil
	})

	// The checksum was right, so these are the bytes that the producer wanted to send. With the error CORRUPT_MESSAGE
	// it would send them again.
	var bad *Error
	if errors.As(err, &bad) && bad.Code == CodeCorruptMessage {
		bad.Code = CodeInvalidRecord
	}
	return latest, err
}

func (r *Rules) checkTime(ms int64) error {
	switch {
	case r.AppendTime || ms == noTime:
		return nil
	case r.LatestTime != 0 && ms > r.LatestTime:
		return fmt.Errorf("its timestamp %d is later than the %d allowed (message.timestamp.after.max.ms)",
			ms, r.LatestTime)
	case r.EarliestTime != 0 && ms < r.EarliestTime:
		return fmt.Errorf("its timestamp %d is earlier than the %d allowed (message.timestamp.before.max.ms)",
			ms, r.EarliestTime)
	}
	return nil
}
