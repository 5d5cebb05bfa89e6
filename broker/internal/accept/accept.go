// Package accept has the loop that accepts the connections of a listener.
package accept

import (
	"context"
	"errors"
	"net"
	"time"

	"github.com/penstockio/penstock/internal/wait"
)

// Loop passes each new connection to serve, which must not block for long. When ctx ends, it closes the listener and returns
// nil. If the listener is closed before that, it returns the error. Other errors, such as too many open files, go to
// onFailure, and it tries again.
func Loop(ctx context.Context, listener net.Listener, serve func(net.Conn), onFailure func(error)) error {
	defer context.AfterFunc(ctx, func() { listener.Close() })()

	for {
		socket, err := listener.Accept()
		switch {
		case err == nil:
			serve(socket)
		case ctx.Err() != nil:
			return nil
		case errors.Is(err, net.ErrClosed):
			return err
		default:
			onFailure(err)
			wait.Sleep(ctx, 100*time.Millisecond)
		}
	}
}
