package cluster

import (
	"context"
	"io"
	"net"
)

// bulkConn is a connection that writes the body of a request in one piece. Package http would copy it in pieces of
// 32 KiB, each of which costs a system call and wakes the server.
type bulkConn struct {
	net.Conn
}

// ReadFrom lets the body write itself. The limit that package http puts around it is not needed: our bodies are byte
// slices, and the limit is their length.
func (c bulkConn) ReadFrom(body io.Reader) (int64, error) {
	if limited, ok := body.(*io.LimitedReader); ok {
		body = limited.R
	}
	return io.Copy(c.Conn, body)
}

type dialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

// dialBulk returns a dial function whose connections are bulkConns.
func dialBulk(dial dialFunc) dialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return bulkConn{conn}, nil
	}
}
