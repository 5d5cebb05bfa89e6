package binlog

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"
	"time"

	"github.com/go-mysql-org/go-mysql/client"
	"github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"
)

const (
	headerSize   = replication.EventHeaderSize
	checksumSize = 4
)

// ErrMalformed means that an event is damaged.
var ErrMalformed = errors.New("the event is malformed")

// ErrChecksum means that an event was changed on the disk or on its way.
var ErrChecksum = fmt.Errorf("%w: its checksum is wrong", ErrMalformed)

// Event is an event of the log.
type Event struct {
	Type     replication.EventType
	Seconds  uint32 // when its statement began, in Unix time
	ServerID uint32 // of the server where it first happened
	Start    uint64 // in its file; in a compressed transaction, that of the event which contains it
	Body     []byte // without header and checksum

	flags        uint16
	isArtificial bool // it was made for this connection, and is not at this place in the file
}

// Reader reads events from a connection.
type Reader struct {
	conn      *client.Conn
	packets   *packetReader
	payload   payloadReader
	order     Order
	isReplica bool

	hasChecksums bool        // the events of the current file end with one
	isAfterGap   bool        // a file seems to be missing before the current one
	position     Position    // after the last event
	fingerprint  Fingerprint // of the last event that is not artificial
	event        Event
}

// NewReader starts to read the log. The connection can't be used for anything else afterwards, and the caller ends the
// reader by closing it.
func NewReader(conn *client.Conn, request Request) (*Reader, error) {
	if err := request.send(conn); err != nil {
		return nil, fmt.Errorf("asking for the binlog: %w", err)
	}

	r := &Reader{
		conn:      conn,
		packets:   newPacketReader(conn.Conn.Conn, request.Timeout),
		order:     request.Order,
		isReplica: request.ServerID != 0,
	}
	for request.isBeyondProtocol() && r.position.IsBefore(request.From) {
		if err := r.readEvent(); err != nil {
			return nil, err
		}
	}
	return r, nil
}

// Await reports whether the next event begins to arrive within a time.
func (r *Reader) Await(limit time.Duration) bool {
	return r.payload.hasMore() || r.packets.await(limit)
}

// Next returns the next event, which is valid until the next call of a method. At the end of the log a reader that is
// not a replica returns io.EOF. If the connection breaks, the error wraps mysql.ErrBadConn.
func (r *Reader) Next() (*Event, error) {
	if !r.payload.hasMore() {
		if err := r.readEvent(); err != nil {
			return nil, err
		}
		if r.event.Type != replication.TRANSACTION_PAYLOAD_EVENT {
			return &r.event, nil
		}
		if err := r.payload.open(r.event.Body); err != nil {
			return nil, fmt.Errorf("unpacking the transaction before %s: %w", r.position, err)
		}
	}

	data, err := r.payload.next()
	if err != nil {
		return nil, fmt.Errorf("unpacking the transaction before %s: %w", r.position, err)
	}
	r.event.parse(data)
	return &r.event, nil
}

// FirstFingerprint returns the fingerprint of the event at the position where a new reader begins.
func (r *Reader) FirstFingerprint() (Fingerprint, error) {
	for r.fingerprint.Start == 0 {
		if err := r.readEvent(); err != nil {
			return Fingerprint{}, err
		}
	}
	return r.fingerprint, nil
}

func (r *Reader) readEvent() error {
	packet, err := r.packets.next()
	if err != nil {
		return err
	}

	const minErrorSize = 9
	switch {
	case len(packet) > headerSize && packet[0] == mysql.OK_HEADER:
		if err := r.accept(packet[1:]); err != nil {
			return fmt.Errorf("reading the event at %s: %w", r.position, err)
		}
		return nil
	case len(packet) >= minErrorSize && packet[0] == mysql.ERR_HEADER:
		return r.conn.HandleErrorPacket(bytes.Clone(packet))
	case len(packet) == 0 || packet[0] != mysql.EOF_HEADER:
		return fmt.Errorf("reading the event at %s: %w", r.position, ErrMalformed)
	case r.isReplica:
		return brokenConnection(errors.New("the server has stopped sending"))
	}
	return io.EOF
}

// parse sets the fields that come from the header, and the body. It returns the header's position of the event's end.
func (e *Event) parse(data []byte) (end uint32) {
	e.Seconds = littleEndian.Uint32(data)
	e.Type = replication.EventType(data[4])
	e.ServerID = littleEndian.Uint32(data[5:])
	e.flags = littleEndian.Uint16(data[17:])
	e.Body = data[headerSize:]
	return littleEndian.Uint32(data[13:])
}

// accept makes data the current event, and moves the position after it.
func (r *Reader) accept(data []byte) error {
	e := &r.event
	end := e.parse(data)
	isRepeatedFileHeader := end == 0 &&
		(e.Type == replication.FORMAT_DESCRIPTION_EVENT || e.Type == replication.MARIADB_START_ENCRYPTION_EVENT)
	e.isArtificial = isRepeatedFileHeader || e.Type == replication.HEARTBEAT_EVENT ||
		e.flags&replication.LOG_EVENT_ARTIFICIAL_F != 0

	checksum, err := r.removeChecksum(data)
	if err != nil {
		return err
	}

	if end != 0 {
		r.position.Pos = widen(end, r.position.Pos)
	} else if !e.isArtificial { // MariaDB 11.4 writes no positions inside a transaction
		r.position.Pos += uint64(len(data))
	}
	if !e.isArtificial {
		e.Start = r.position.Pos - uint64(len(data))
		r.fingerprint = Fingerprint{Start: e.Start, Checksum: checksum}
	}

	if e.Type == replication.ROTATE_EVENT {
		body := cursor{data: e.Body}
		pos := body.uint(8)
		file := string(body.data)
		r.isAfterGap = e.isArtificial && skipsFile(r.position, file)
		r.position = Position{file, pos}
		return body.err
	}
	return nil
}

// widen returns the position whose low 32 bits are given, and which is near an earlier position.
func widen(low uint32, earlier uint64) uint64 {
	position := earlier&^math.MaxUint32 | uint64(low)
	if position+math.MaxInt32 < earlier {
		position += 1 << 32
	}
	return position
}

// removeChecksum verifies the checksum of the current event, if it has one, and takes it off the body. It returns the
// checksum for the event's fingerprint.
func (r *Reader) removeChecksum(data []byte) (uint32, error) {
	e := &r.event
	if e.Type == replication.FORMAT_DESCRIPTION_EVENT {
		const crc32Algorithm = 1
		r.hasChecksums = data[len(data)-checksumSize-1] == crc32Algorithm

		// Only its time, type and server id stay the same while the server uses, closes and sends the file.
		return crc32.ChecksumIEEE(data[:9]), nil
	}
	if !r.hasChecksums && !e.isArtificial {
		return crc32.ChecksumIEEE(data), nil
	}

	// Whether an artificial event has a checksum differs between servers, so it has one if one fits.
	content := data[:len(data)-checksumSize]
	checksum := crc32.ChecksumIEEE(content)
	if len(content) >= headerSize && checksum == littleEndian.Uint32(data[len(content):]) {
		e.Body = content[headerSize:]
	} else if !e.isArtificial && e.Type != replication.MARIADB_START_ENCRYPTION_EVENT {
		return 0, ErrChecksum
	}
	return checksum, nil
}
