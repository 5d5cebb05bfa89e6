package binlog

import (
	"bytes"
	"errors"
	"hash/crc32"
	"math"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/go-mysql-org/go-mysql/client"
	"github.com/go-mysql-org/go-mysql/replication"
)

// These tests cover what the real servers in the connector's tests can't be made to send, or not cheaply.

// scriptedLog is a connection that sends prepared packets.
type scriptedLog struct {
	net.Conn
	packets  bytes.Buffer
	position uint64
}

func (l *scriptedLog) Read(p []byte) (int, error)      { return l.packets.Read(p) }
func (l *scriptedLog) SetReadDeadline(time.Time) error { return nil }

func (l *scriptedLog) add(kind replication.EventType, body []byte) {
	l.addWithEnd(kind, body, uint32(l.position)+uint32(headerSize+len(body)+checksumSize))
}

func (l *scriptedLog) addWithEnd(kind replication.EventType, body []byte, end uint32) {
	size := headerSize + len(body) + checksumSize
	l.position += uint64(size)

	event := make([]byte, headerSize)
	event[4] = byte(kind)
	littleEndian.PutUint32(event[9:], uint32(size))
	littleEndian.PutUint32(event[13:], end)
	event = append(event, body...)
	event = littleEndian.AppendUint32(event, crc32.ChecksumIEEE(event))

	l.packets.Write(slices.Concat(littleEndian.AppendUint32(nil, uint32(size+1)), []byte{0}, event))
}

func newScriptedLog(start uint64) (*scriptedLog, *Scanner) {
	log := &scriptedLog{position: start}
	reader := &Reader{
		conn:         &client.Conn{},
		packets:      newPacketReader(log, 0),
		hasChecksums: true,
		position:     Position{"log.000001", start},
	}
	return log, NewScanner(reader, &QueryParser{})
}

var zeros = make([]byte, 19)

func TestPositionsGoOnBeyond4GiB(t *testing.T) {
	log, scanner := newScriptedLog(math.MaxUint32 - 60)
	log.add(replication.MARIADB_GTID_EVENT, zeros)
	log.add(replication.WRITE_ROWS_EVENTv1, zeros)
	log.add(replication.XID_EVENT, zeros)

	step, err := scanner.Next()

	if err != nil || step.Resume.Pos != log.position {
		t.Errorf("got %v, %v; want position %d", step.Resume, err, log.position)
	}
}

func TestEventsWithoutPositionsAreCounted(t *testing.T) {
	log, scanner := newScriptedLog(100)
	log.add(replication.MARIADB_GTID_EVENT, zeros)
	log.addWithEnd(replication.TABLE_MAP_EVENT, zeros, 0)
	want := log.position
	log.addWithEnd(replication.WRITE_ROWS_EVENTv1, zeros, 0)
	log.add(replication.XID_EVENT, zeros)

	step, err := scanner.Next()

	if err != nil || step.Transaction.events[2].Start != want {
		t.Errorf("got %+v, %v; want rows at %d", step.Transaction, err, want)
	}
}

func TestTransactionThatACrashCutOffIsDropped(t *testing.T) {
	log, scanner := newScriptedLog(100)
	log.add(replication.MARIADB_GTID_EVENT, zeros)
	log.add(replication.WRITE_ROWS_EVENTv1, zeros)
	log.add(replication.ROTATE_EVENT, append(littleEndian.AppendUint64(nil, FirstEvent), "log.000002"...))
	log.add(replication.MARIADB_GTID_EVENT, zeros)
	log.add(replication.XID_EVENT, zeros)

	rotation, _ := scanner.Next()
	step, err := scanner.Next()

	if err != nil || rotation.Transaction != nil || step.Transaction.count != 2 {
		t.Errorf("got %+v, then %+v, %v", rotation, step.Transaction, err)
	}
}

func TestDamagedAndUnknownEventsAreErrors(t *testing.T) {
	log, scanner := newScriptedLog(100)
	log.add(replication.WRITE_ROWS_EVENTv1, zeros)
	log.packets.Bytes()[30]++
	if _, err := scanner.Next(); !errors.Is(err, ErrMalformed) {
		t.Errorf("a flipped bit: %v", err)
	}

	log.add(99, zeros)
	log.add(replication.XID_EVENT, zeros)
	if _, err := scanner.Next(); err == nil {
		t.Error("an unknown event was passed over")
	}
}

func TestFilesAreOrderedByTheirNumbers(t *testing.T) {
	if !(Position{"log.999999", 900}).IsBefore(Position{"log.1000000", FirstEvent}) {
		t.Error("the seventh digit breaks the order")
	}
}

func FuzzEventsDoNotPanic(f *testing.F) {
	for _, kind := range []byte{2, 4, 15, 18, 19, 29, 30, 33, 35, 38, 40, 42, 162, 165, 167} {
		f.Add(kind, zeros)
		f.Add(kind, bytes.Repeat([]byte{0xfe}, 40))
	}

	f.Fuzz(func(_ *testing.T, kind byte, body []byte) {
		log, scanner := newScriptedLog(100)
		log.add(replication.EventType(kind), body)
		_, _ = scanner.Next()

		e := &Event{Type: replication.EventType(kind), Body: body}
		_, _ = e.MappedTable()
		if e.HasRows() {
			_, _ = e.Rows()
		}
	})
}
