package dial

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestMain(m *testing.M) { testenv.Main(m) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// fixture is a bastion, and a server behind it that sends back what it gets.
type fixture struct {
	t       *testing.T
	bastion *testenv.SSHD
	config  SSHConfig

	echo, closed string // addresses to which the bastion may connect
}

func newFixture(t *testing.T) *fixture {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { listener.Close() })
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			go func() {
				defer conn.Close()
				_, _ = io.Copy(conn, conn)
			}()
		}
	}()

	echoPort, closedPort := listener.Addr().(*net.TCPAddr).Port, testenv.FreePort()
	b := testenv.StartBastion(t, echoPort, closedPort)
	return &fixture{
		t:       t,
		bastion: b,
		config:  SSHConfig{SSHHost: b.Addr(), SSHUser: b.User, SSHKeyFile: b.KeyFile, SSHKnownHosts: b.KnownHosts},
		echo:    fmt.Sprint(testenv.BehindBastion, ":", echoPort),
		closed:  fmt.Sprint(testenv.BehindBastion, ":", closedPort),
	}
}

// connect returns a connection through which some megabytes have gone to the server and back.
func (f *fixture) connect() net.Conn {
	f.t.Helper()
	conn, err := f.config.Dial(f.t.Context(), "tcp", f.echo)
	must(f.t, err)
	f.t.Cleanup(func() { conn.Close() })

	sent, received := make([]byte, 5<<20), make([]byte, 5<<20) // more than the window of a channel
	_, _ = rand.Read(sent)
	go func() { _, _ = conn.Write(sent) }()
	_, err = io.ReadFull(conn, received)
	if err != nil || !bytes.Equal(sent, received) {
		f.t.Fatalf("the bytes have not come back as they were sent: %v", err)
	}
	return conn
}

func (f *fixture) expectEnd(conn net.Conn) {
	f.t.Helper()
	if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		f.t.Fatalf("a read through a broken tunnel returns %v, want EOF", err)
	}
}

func TestConnectionsShareATunnelAndHaveDeadlines(t *testing.T) {
	tier.In(t, tier.Full)
	f := newFixture(t)
	first := f.connect()
	session := tunnelFor(f.config).current

	must(t, first.SetReadDeadline(time.Now()))
	_, err := first.Read(make([]byte, 1))
	must(t, first.Close())
	second := f.connect()

	if !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("a read after its deadline returns %v", err)
	}
	if tunnelFor(f.config).current != session || second.RemoteAddr().String() != f.echo {
		t.Errorf("the second connection has logged in again, or has the wrong peer %s", second.RemoteAddr())
	}
	if session.closeIfUnusedFor(0) {
		t.Error("the tunnel counts as unused while it has a connection")
	}

	must(t, second.Close())
	testenv.Eventually(t, time.Minute, "the tunnel is unused", func() bool { return session.closeIfUnusedFor(0) })
	f.connect()
}

func TestATunnelIsOpenedAgainAfterItHasBroken(t *testing.T) {
	tier.In(t, tier.Full)
	f := newFixture(t)
	conn := f.connect()

	f.bastion.Kill()
	f.expectEnd(conn)
	_, err := f.config.Dial(t.Context(), "tcp", f.echo)
	f.bastion.Start(t)

	if failure, ok := errors.AsType[*Error](err); !ok || !failure.IsTransient {
		t.Errorf("while the bastion is down, Dial returns %#v", err)
	}
	f.connect()
}

func TestASilentTunnelEndsItsConnections(t *testing.T) {
	tier.In(t, tier.Full)
	f := newFixture(t)
	f.config.SSHTimeout = 5 * time.Second
	conn := f.connect()

	for _, pid := range f.bastion.Sessions() {
		must(t, syscall.Kill(pid, syscall.SIGSTOP))
	}

	f.expectEnd(conn)
	f.connect()
}

func TestErrorsOfATunnelNameTheSettingAndTheRemedy(t *testing.T) {
	tier.In(t, tier.Full)
	f := newFixture(t)
	other := testenv.StartSSHD(t)
	noHosts, wrongHosts := filepath.Join(t.TempDir(), "none"), filepath.Join(t.TempDir(), "wrong")
	otherHosts, err := os.ReadFile(other.KnownHosts)
	must(t, err)
	otherHosts = bytes.Replace(otherHosts, fmt.Append(nil, "]:", other.Port), fmt.Append(nil, "]:", f.bastion.Port), 1)
	must(t, errors.Join(os.WriteFile(noHosts, nil, 0o600), os.WriteFile(wrongHosts, otherHosts, 0o600)))

	for want, c := range map[string]struct {
		change       func(*SSHConfig)
		address, key string
		isTransient  bool
	}{
		"is not known":               {change: func(c *SSHConfig) { c.SSHKnownHosts = noHosts }, key: knownHostsKey},
		"is not the one in the file": {change: func(c *SSHConfig) { c.SSHKnownHosts = wrongHosts }, key: knownHostsKey},
		"is not the expected one":    {change: func(c *SSHConfig) { c.SSHFingerprint = other.Fingerprint }, key: fingerprintKey},
		"authorized_keys":            {change: func(c *SSHConfig) { c.SSHKeyFile = other.KeyFile }, key: userKey},
		"reading the private key":    {change: func(c *SSHConfig) { c.SSHKeyFile = noHosts }, key: keyFileKey},
		"AllowTcpForwarding":         {address: other.Addr(), key: HostKey},
		"the database is running":    {address: f.closed, key: HostKey, isTransient: true},
	} {
		config, address := f.config, c.address
		if c.change != nil {
			c.change(&config)
			address = f.echo
		}

		_, err := config.Dial(t.Context(), "tcp", address)

		got, ok := errors.AsType[*Error](err)
		if !ok || got.Key != c.key || got.IsTransient != c.isTransient || !strings.Contains(got.Text, want) {
			t.Errorf("got %#v, want %q at %s", err, want, c.key)
		}
	}
}

func TestIncompleteSettingsAreRefused(t *testing.T) {
	for config, want := range map[SSHConfig]string{
		{}: "",
		{SSHHost: "bastion", SSHUser: "u", SSHKeyFile: "k"}:      "",
		{SSHHost: "[::1]:2222", SSHUser: "u", SSHKey: "k"}:       "",
		{SSHUser: "u", SSHKeyFile: "k"}:                          HostKey,
		{SSHHost: "u@bastion", SSHUser: "u", SSHKeyFile: "k"}:    HostKey,
		{SSHHost: "bastion:port", SSHUser: "u", SSHKeyFile: "k"}: HostKey,
		{SSHHost: "bastion", SSHKeyFile: "k"}:                    userKey,
		{SSHHost: "bastion", SSHUser: "u"}:                       keyFileKey,
	} {
		got := ""
		if err := config.CheckSSH(); err != nil {
			got = connectapi.AsError(err).Key
		}
		if got != want {
			t.Errorf("%+v is refused at %q, want %q", config, got, want)
		}
	}
}
