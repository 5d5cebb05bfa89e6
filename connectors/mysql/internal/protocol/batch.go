package protocol

import (
	"bufio"
	"net"
	"strings"

	"github.com/go-mysql-org/go-mysql/client"
	"github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/packet"
)

// These are the arguments of COM_SET_OPTION.
const multiStatementsOn, multiStatementsOff = 0, 1

// ExecuteAll sends several statements in one request, and calls each with their results. The server ends at the first
// statement that fails. If it refuses such requests, each is never called. After an error, the connection is of no use.
//
// The session allows several statements only during the call, so a user's condition or query can never add one.
func ExecuteAll(conn *client.Conn, statements []string, each func(*mysql.Result, error)) error {
	packets := conn.Conn
	results := &resultsConn{Conn: packets.Conn, buffered: bufio.NewReader(packets.Conn)}
	conn.Conn = packet.NewTLSConn(results) // that only means that it has no buffer
	defer func() { conn.Conn = packets }()

	if isSet, err := setOption(conn, multiStatementsOn); !isSet {
		return err
	}

	results.isAtStart = true
	_, err := Guard(func() (*mysql.Result, error) {
		return conn.ExecuteMultiple(strings.Join(statements, ";"), func(result *mysql.Result, err error) {
			results.isAtStart = true
			each(result, err)
		})
	})
	if err != nil {
		return err
	}

	results.isAtStart = false
	isSet, err := setOption(conn, multiStatementsOff)
	if err == nil && !isSet {
		return errMalformed
	}
	return err
}

func setOption(conn *client.Conn, option byte) (isSet bool, _ error) {
	conn.ResetSequence()
	if err := conn.WritePacket(append(make([]byte, headerBytes), mysql.COM_SET_OPTION, option, 0)); err != nil {
		return false, err
	}

	response, err := conn.ReadPacket()
	return len(response) > 0 && response[0] != mysql.ERR_HEADER, err
}

// resultsConn is like answerConn for several results.
type resultsConn struct {
	net.Conn
	buffered  *bufio.Reader
	isAtStart bool // of a result
}

func (c *resultsConn) Read(p []byte) (int, error) {
	if c.isAtStart {
		start, err := c.buffered.Peek(headerBytes + 1)
		if err != nil {
			return 0, err
		}
		if hasTooManyColumns(start) {
			return 0, errMalformed
		}
		c.isAtStart = false
	}
	return c.buffered.Read(p)
}
