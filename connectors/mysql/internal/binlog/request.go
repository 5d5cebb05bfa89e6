package binlog

import (
	"encoding/binary"
	"fmt"
	"math"
	"time"

	"github.com/go-mysql-org/go-mysql/client"
	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/penstockio/penstock/connectors/mysql/internal/protocol"
)

// Request describes how a Reader reads the log.
type Request struct {
	IsMariaDB bool
	Order     Order
	From      Position
	After     mysql.GTIDSet // if it is not nil, From is ignored, and the server sends all other transactions
	Timeout   time.Duration // of silence, after which the connection counts as broken

	// With a ServerID the reader is a replica: it is listed by the server under its Name, and waits at the end of the
	// log, where it gets heartbeats. Without one it ends there.
	ServerID  uint32
	Name      string
	Heartbeat time.Duration
}

// MaxNameLength is the longest name of a replica that all servers accept.
const MaxNameLength = 60

// These are flags of COM_BINLOG_DUMP.
const (
	flagStopAtEnd       = 1
	flagSendAnnotations = 2 // MariaDB only
)

var littleEndian = binary.LittleEndian

// send asks the server for its log.
func (q *Request) send(conn *client.Conn) error {
	if _, err := protocol.Execute(conn, q.variables()); err != nil {
		return err
	}

	if q.ServerID != 0 {
		if err := writeCommand(conn, q.registerCommand()); err != nil {
			return err
		}
		if _, err := protocol.Guard(conn.ReadOKPacket); err != nil {
			return err
		}
	}
	return writeCommand(conn, q.dumpCommand())
}

// variables returns the statement by which a replica says what it understands. Any value of the variables for checksums
// means that it understands them.
func (q *Request) variables() string {
	statement := fmt.Sprintf("SET @master_binlog_checksum='NONE', @source_binlog_checksum='NONE', "+
		"@master_heartbeat_period=%[1]d, @source_heartbeat_period=%[1]d, @mariadb_slave_capability=4", q.Heartbeat)
	if q.IsMariaDB && q.After != nil {
		statement += fmt.Sprintf(", @slave_connect_state='%s', @slave_gtid_strict_mode=1", q.After)
	}
	return statement
}

func (q *Request) registerCommand() []byte {
	const unusedBytes = 1 + 1 + 2 + 4 + 4 // user, password, port, rank, and the id of the source

	command := littleEndian.AppendUint32([]byte{mysql.COM_REGISTER_SLAVE}, q.ServerID)
	command = append(command, byte(len(q.Name)))
	command = append(command, q.Name...)
	return append(command, make([]byte, unusedBytes)...)
}

func (q *Request) dumpCommand() []byte {
	var flags uint16
	if q.ServerID == 0 {
		flags |= flagStopAtEnd
	}
	if q.IsMariaDB {
		flags |= flagSendAnnotations
	}

	if q.After != nil && !q.IsMariaDB {
		gtids := q.After.Encode()
		command := littleEndian.AppendUint16([]byte{mysql.COM_BINLOG_DUMP_GTID}, flags)
		command = littleEndian.AppendUint32(command, q.ServerID)
		command = littleEndian.AppendUint32(command, 0) // the length of a file's name
		command = littleEndian.AppendUint64(command, FirstEvent)
		command = littleEndian.AppendUint32(command, uint32(len(gtids)))
		return append(command, gtids...)
	}

	from := q.From
	if q.After != nil {
		from = Position{Pos: FirstEvent}
	} else if q.isBeyondProtocol() {
		from.Pos = FirstEvent
	}
	command := littleEndian.AppendUint32([]byte{mysql.COM_BINLOG_DUMP}, uint32(from.Pos))
	command = littleEndian.AppendUint16(command, flags)
	command = littleEndian.AppendUint32(command, q.ServerID)
	return append(command, from.File...)
}

// isBeyondProtocol reports whether the position does not fit into the command. The file is then read from its start.
func (q *Request) isBeyondProtocol() bool {
	return q.After == nil && q.From.Pos > math.MaxUint32
}

func writeCommand(conn *client.Conn, command []byte) error {
	conn.ResetSequence()
	return conn.WritePacket(append(make([]byte, packetHeaderSize), command...))
}
