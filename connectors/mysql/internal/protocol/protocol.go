package protocol

import (
	"errors"
	"io"
	"net"

	"github.com/go-mysql-org/go-mysql/client"
	"github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/packet"
)

var errMalformed = errors.New("the server did not respond as MySQL does: a packet is malformed")

// Guard calls a function that uses go-mysql, and returns one error if it panics or finds a packet malformed.
func Guard[T any](call func() (T, error)) (_ T, err error) {
	defer func() {
		if recover() != nil || errors.Is(err, mysql.ErrMalformPacket) {
			err = errMalformed
		}
	}()
	return call()
}

// Execute runs a statement as conn.Execute does.
func Execute(conn *client.Conn, statement string) (*mysql.Result, error) {
	const bufferBytes = 4096

	// With a buffer of its own, the answer can't begin with bytes that were sent earlier and not checked.
	packets := conn.Conn
	conn.Conn = packet.NewBufferedConn(&answerConn{Conn: packets.Conn}, bufferBytes)
	defer func() { conn.Conn = packets }()

	return Guard(func() (*mysql.Result, error) { return conn.Execute(statement) })
}

// answerConn reads the answer to one statement. It fails if that announces more than 65,535 columns.
type answerConn struct {
	net.Conn
	isChecked bool
}

func (c *answerConn) Read(p []byte) (int, error) {
	if c.isChecked {
		return c.Conn.Read(p)
	}

	n, err := io.ReadAtLeast(c.Conn, p, headerBytes+1)
	if err != nil {
		return 0, err
	}
	if hasTooManyColumns(p) {
		return 0, errMalformed
	}

	c.isChecked = true
	return n, nil
}

const headerBytes = 4 // of a packet

// hasTooManyColumns reports whether the first bytes of a result announce more than 65,535 columns.
func hasTooManyColumns(start []byte) bool {
	const threeByteNumber, eightByteNumber = 0xfd, 0xfe
	return start[headerBytes] == threeByteNumber || start[headerBytes] == eightByteNumber
}
