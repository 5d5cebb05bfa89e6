package localuser

import (
	"io"
	"net"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
)

func must[T any](v T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

func listen(t *testing.T, address string) net.Listener {
	t.Helper()
	listener, err := net.Listen("tcp", address)
	if err != nil && address[0] == '[' {
		t.Skip(err) // some machines have no IPv6
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	return listener
}

func accept(t *testing.T, listener net.Listener) net.Conn {
	t.Helper()
	conn := must(listener.Accept())(t)
	t.Cleanup(func() { conn.Close() })
	return conn
}

// connect returns both ends of a connection.
func connect(t *testing.T) (client *net.TCPConn, accepted net.Conn) {
	t.Helper()
	listener := listen(t, "127.0.0.1:0")
	client = must(net.DialTCP("tcp", nil, listener.Addr().(*net.TCPAddr)))(t)
	t.Cleanup(func() { client.Close() })
	return client, accept(t, listener)
}

func TestOnlyTheOwnUserAndTheListedOnesAreAdmitted(t *testing.T) {
	const nobody = 65534
	if os.Geteuid() != 0 {
		t.Skip("only root can start a process of another user")
	}

	// The second is how Java connects to an address of IPv4.
	for host, listened := range map[string]string{"127.0.0.1": "127.0.0.1:0", "::ffff:127.0.0.1": "127.0.0.1:0", "::1": "[::1]:0"} {
		t.Run(host, func(t *testing.T) {
			if strings.Contains(host, ":") {
				listen(t, "[::1]:0")
			}
			listener := listen(t, listened)
			port := strconv.Itoa(listener.Addr().(*net.TCPAddr).Port)
			child := exec.CommandContext(t.Context(), "bash", "-c", "read < /dev/tcp/"+host+"/"+port)
			child.Dir, child.SysProcAttr = "/", &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
			if err := child.Start(); err != nil {
				t.Skip(err)
			}
			t.Cleanup(func() { _ = child.Wait() })
			ofNobody := accept(t, listener)
			defer must(net.Dial("tcp", listener.Addr().String()))(t).Close()
			own := accept(t, listener)

			guard := must(NewGuard(nil, PeerOf))(t)
			if refusal := guard.Check(own); refusal != nil {
				t.Errorf("the own user is refused: %v", refusal)
			}
			refusal := guard.Check(ofNobody)
			if refusal == nil || refusal.Token != "" || !strings.Contains(refusal.Error(), Setting+". This client has the user id 65534") {
				t.Errorf("another user gets %v", refusal)
			}
			for _, name := range []string{"nobody", "65534"} {
				if refusal := must(NewGuard([]string{name}, PeerOf))(t).Check(ofNobody); refusal != nil {
					t.Errorf("%s is refused although it is listed: %v", name, refusal)
				}
			}
		})
	}
}

func TestAClientWhoseSocketIsGoneIsRefused(t *testing.T) {
	reset := func(t *testing.T, client *net.TCPConn) {
		must(0, client.SetLinger(0))(t)
		client.Close()
	}

	for name, end := range map[string]func(*testing.T, *net.TCPConn){
		"closed": func(_ *testing.T, client *net.TCPConn) { client.Close() },
		"reset":  reset,
		"replaced by a listener": func(t *testing.T, client *net.TCPConn) {
			reset(t, client)
			listen(t, client.LocalAddr().String())
		},
		"replaced by a new connection": func(t *testing.T, client *net.TCPConn) {
			reset(t, client)
			again, err := net.DialTCP("tcp", client.LocalAddr().(*net.TCPAddr), client.RemoteAddr().(*net.TCPAddr))
			if err != nil {
				t.Skip(err) // another process has taken the port
			}
			t.Cleanup(func() { again.Close() })
		},
	} {
		t.Run(name, func(t *testing.T) {
			client, accepted := connect(t)
			end(t, client)
			_, _ = io.Copy(io.Discard, accepted) // until the end has arrived

			if refusal := must(NewGuard(nil, PeerOf))(t).Check(accepted); refusal == nil || refusal.Token != "" {
				t.Errorf("the client gets %v", refusal)
			}
		})
	}
}

func TestAClientThatHasOnlyFinishedSendingIsAdmitted(t *testing.T) {
	client, accepted := connect(t)
	must(0, client.CloseWrite())(t)
	_, _ = io.Copy(io.Discard, accepted)

	if refusal := must(NewGuard(nil, PeerOf))(t).Check(accepted); refusal != nil {
		t.Error(refusal)
	}
}
