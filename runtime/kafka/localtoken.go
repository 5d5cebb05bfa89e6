package kafka

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/internal/localuser"
)

// withLocalToken returns a dialer that logs in with the token of a Penstock broker without users, if this user has one for the
// address that was reached. See package localuser.
//
// A SASL option of the client can't do that, since it applies to all connections or to none. The broker may start after the
// client was made, it has a new token after each start, and localhost stands for two addresses.
func withLocalToken(dial Dialer) Dialer {
	return func(ctx context.Context, network, host string) (net.Conn, error) {
		conn, err := dial(ctx, network, host)
		if err != nil {
			return nil, err
		}
		token, address := localuser.FindToken(conn.RemoteAddr().String())
		if token == "" {
			return conn, nil
		}

		if err := sendToken(conn, token); err != nil {
			_ = conn.Close()
			return nil, fmt.Errorf("logging in with the token for %s: %w", address, err)
		}
		return conn, nil
	}
}

// sendToken logs in with SASL/PLAIN, unless the broker takes no such login. The token is then left over from another broker.
func sendToken(conn net.Conn, token string) error {
	_ = conn.SetDeadline(time.Now().Add(dialTimeout)) // it fails only if the connection is closed
	defer func() { _ = conn.SetDeadline(time.Time{}) }()

	handshake := kmsg.SASLHandshakeResponse{Version: 1}
	err := exchange(conn, &kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "PLAIN"}, &handshake)
	if err != nil || handshake.ErrorCode != 0 {
		return err
	}

	var outcome kmsg.SASLAuthenticateResponse
	login := []byte("\x00" + localuser.TokenUser + "\x00" + token)
	if err := exchange(conn, &kmsg.SASLAuthenticateRequest{SASLAuthBytes: login}, &outcome); err != nil {
		return err
	}
	return kerr.ErrorForCode(outcome.ErrorCode)
}

// exchange sends a request of a version without tagged fields, and reads its short response.
func exchange(conn net.Conn, request kmsg.Request, response kmsg.Response) error {
	const correlationIDBytes, maxResponseBytes = 4, 64 << 10

	if _, err := conn.Write(kmsg.NewRequestFormatter().AppendRequest(nil, request, 0)); err != nil {
		return err
	}

	var size uint32
	if err := binary.Read(conn, binary.BigEndian, &size); err != nil {
		return err
	}
	if size < correlationIDBytes || size > maxResponseBytes {
		return fmt.Errorf("the response has %d bytes: is security.protocol that of the listener?", size)
	}
	body := make([]byte, size)
	if _, err := io.ReadFull(conn, body); err != nil {
		return err
	}
	return response.ReadFrom(body[correlationIDBytes:])
}
