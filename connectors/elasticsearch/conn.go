package elasticsearch

import (
	"context"
	"io"
	"net"
	"sync"
)

// bulkConn is a connection that writes the body of a request in large pieces. Package http would use pieces of 32 KiB,
// each of which costs a system call and wakes the server.
type bulkConn struct {
	net.Conn
}

type writeBuffer [512 << 10]byte

var writeBuffers = sync.Pool{New: func() any { return new(writeBuffer) }}

func (c bulkConn) ReadFrom(body io.Reader) (int64, error) {
	buffer := writeBuffers.Get().(*writeBuffer)
	defer writeBuffers.Put(buffer)

	onlyWriter := struct{ io.Writer }{c.Conn} // the connection's own ReadFrom would ignore the buffer
	return io.CopyBuffer(onlyWriter, body, buffer[:])
}

// dialBulk returns a dial function whose connections are bulkConns.
func dialBulk(dialer *net.Dialer) func(ctx context.Context, network, address string) (net.Conn, error) {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dialer.DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return bulkConn{conn}, nil
	}
}
