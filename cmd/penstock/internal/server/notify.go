package server

import (
	"net"
	"os"
	"time"
)

// notifyReady tells systemd that the node has started, if systemd has asked for that. See sd_notify(3).
func (n *node) notifyReady() {
	socket := os.Getenv("NOTIFY_SOCKET")
	if socket == "" {
		return
	}

	conn, err := net.Dial("unixgram", socket)
	if err == nil {
		defer conn.Close()
		_ = conn.SetDeadline(time.Now().Add(5 * time.Second)) // it fails only for a closed connection
		_, err = conn.Write([]byte("READY=1"))
	}
	if err != nil {
		n.log.Warn("systemd could not be told that the start is complete, so it goes on waiting", "error", err)
	}
}
