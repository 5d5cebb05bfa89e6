package server

import (
	"cmp"
	"crypto/tls"
	"errors"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/go-mysql-org/go-mysql/packet"

	"github.com/penstockio/penstock/connectors/internal/dbtls"
	"github.com/penstockio/penstock/internal/test/testenv"
)

const okPacket = "\x00\x00\x00\x02\x00\x00\x00"

var greeting = "\x0a8.0.0\x00\x01\x00\x00\x0012345678\x00\x00\x82\x21\x02\x00\x08\x00\x15" + strings.Repeat("\x00", 10) +
	"123456789012\x00mysql_native_password\x00"

// scriptedServer starts a server that sends prepared packets.
func scriptedServer(t *testing.T, answers ...string) *Config {
	cfg := fakeServer(t, func(conn net.Conn) {
		packets := packet.NewConn(conn)
		for _, answer := range answers {
			_ = packets.WritePacket(append(make([]byte, 4), answer...))
			if answer == okPacket {
				packets.ResetSequence()
			}
			_, _ = packets.ReadPacket()
		}
	})
	cfg.SSLMode = "disabled"
	return cfg
}

// This is how MariaDB asks for the password of an account with PAM. The servers of the tests lack that plugin.
func TestUnknownWayOfLoggingInIsNotTakenForAnOutage(t *testing.T) {
	cfg := scriptedServer(t, greeting, "\xfedialog\x00\x04Password: ")

	_, err := Connect(t.Context(), cfg)

	if err == nil || IsTransient(err) || !strings.Contains(err.Error(), "Set database.user") {
		t.Errorf("got %v, want advice on the account", err)
	}
}

// Linux connects 0.0.0.0 to the server of the test, but it does not count as loopback.
func TestAClearPasswordGoesOnlyToAVerifiedServer(t *testing.T) {
	authority := testenv.NewAuthority(t)
	certificates := []tls.Certificate{authority.Issue("db").Certificate}

	for _, c := range []struct {
		host, mode, ca    string
		hasTLS, isRefused bool
	}{
		{host: "0.0.0.0", isRefused: true},
		{host: "0.0.0.0", hasTLS: true, isRefused: true},
		{host: "0.0.0.0", hasTLS: true, ca: authority.File},
		{host: "0.0.0.0", hasTLS: true, mode: "required"},
		{host: "127.0.0.1"},
	} {
		var hasPassword atomic.Bool
		cfg := fakeServer(t, func(conn net.Conn) {
			const tlsRequestBytes = 32
			hello := greeting
			if c.hasTLS {
				hello = strings.Replace(greeting, "\x00\x82", "\x00\x8a", 1)
			}
			packets := packet.NewTLSConn(conn)
			_ = packets.WritePacket(append(make([]byte, 4), hello...))
			if response, _ := packets.ReadPacket(); len(response) == tlsRequestBytes {
				packets = packet.NewConn(tls.Server(conn, &tls.Config{Certificates: certificates}))
				packets.Sequence = 2
				_, _ = packets.ReadPacket()
			}

			_ = packets.WritePacket(append(make([]byte, 4), "\xfemysql_clear_password\x00"...))
			if response, _ := packets.ReadPacket(); string(response) == "hunter2\x00" {
				hasPassword.Store(true)
			}
		})
		cfg.Host, cfg.Password, cfg.SSLMode, cfg.CA = c.host, "hunter2", cmp.Or(c.mode, "preferred"), c.ca
		must(t, cfg.ApplyDriverKeys(map[string]string{modeKey: c.mode}))

		_, err := Connect(t.Context(), cfg)

		isRefused := errors.Is(err, dbtls.ErrUnverified) && !IsTransient(err)
		if isRefused != c.isRefused || hasPassword.Load() == c.isRefused {
			t.Errorf("%+v: the server has the password: %t; the error is %v", c, hasPassword.Load(), err)
		}
	}
}

func TestMalformedAnswersAreErrors(t *testing.T) {
	for name, answers := range map[string][]string{
		"short greeting":    {"\x0a8\x00"},
		"short login":       {greeting, "\xff"},
		"short error":       {greeting, okPacket, "\xff"},
		"huge column count": {greeting, okPacket, "\xfe\x00\x00\x00\x00\x00\x01\x00\x00"},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := scriptedServer(t, answers...)

			_, err := Connect(t.Context(), cfg)

			if err == nil || !strings.Contains(err.Error(), "a packet is malformed") {
				t.Errorf("got %v, want a malformed packet", err)
			}
		})
	}
}
