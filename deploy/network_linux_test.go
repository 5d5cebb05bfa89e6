package deploy

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
)

// network is a network namespace for containers, which has only loopback. A thread of the test stays in it, and opens sockets there.
type network struct {
	path  string // of the namespace
	calls chan func()
}

// podAddress stands for the address of a pod. A server that listens only on 127.0.0.1 can't be reached at it.
const podAddress = "127.0.0.2"

// newNetwork returns a network in which some ports lead to the same ports of the host's loopback.
func newNetwork(t *testing.T, ports ...string) *network {
	t.Helper()
	n := &network{calls: make(chan func())}
	go func() {
		runtime.LockOSThread() // it stays locked, so the thread ends with the goroutine
		for call := range n.calls {
			call()
		}
	}()
	t.Cleanup(func() { close(n.calls) })

	ip := testenv.Program(t, "packages", "ip")
	check(t, n.within(func() error {
		n.path = fmt.Sprintf("/proc/%d/task/%d/ns/net", os.Getpid(), syscall.Gettid())
		if err := syscall.Unshare(syscall.CLONE_NEWNET); err != nil {
			return err
		}
		return exec.Command(ip, "link", "set", "lo", "up").Run()
	}))
	for _, port := range ports {
		n.forward(t, "127.0.0.1:"+port)
	}
	return n
}

// within calls a function on the thread that is in the namespace.
func (n *network) within(call func() error) error {
	result := make(chan error)
	n.calls <- func() { result <- call() }
	return <-result
}

func (n *network) forward(t *testing.T, address string) {
	var listener net.Listener
	check(t, n.within(func() (err error) {
		listener, err = net.Listen("tcp4", address)
		return err
	}))
	t.Cleanup(func() { _ = listener.Close() })

	go func() {
		for inside, err := listener.Accept(); err == nil; inside, err = listener.Accept() {
			go relay(inside, address)
		}
	}()
}

// relay connects a client to a server of the host until one of them closes its connection.
func relay(client net.Conn, address string) {
	defer client.Close()
	server, err := net.Dial("tcp4", address)
	if err != nil {
		return
	}

	go func() {
		defer server.Close()
		_, _ = io.Copy(server, client)
	}()
	_, _ = io.Copy(client, server)
}

// get sends a request as from outside a pod. The status is 0 if nothing responds.
func (n *network) get(port int, path string) (status int, body string) {
	return n.getWith("http", port, path)
}

// getWith is get with a scheme. Like a kubelet, it does not verify a certificate.
func (n *network) getWith(scheme string, port int, path string) (status int, body string) {
	address := fmt.Sprint(podAddress, ":", port)
	client := http.Client{Transport: &http.Transport{
		DisableKeepAlives: true,
		TLSClientConfig:   &tls.Config{InsecureSkipVerify: true},
		DialContext: func(context.Context, string, string) (conn net.Conn, err error) {
			err = n.within(func() error {
				conn, err = net.Dial("tcp4", address)
				return err
			})
			return conn, err
		},
	}}

	response, err := client.Get(scheme + "://" + address + path)
	if err != nil {
		return 0, err.Error()
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body) // the caller looks for what it expects
	return response.StatusCode, string(text)
}
