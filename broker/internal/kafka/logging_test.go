package kafka

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/penstockio/penstock/broker/internal/lograte"
	"github.com/penstockio/penstock/internal/access"
)

// countLogged returns how many lines match a pattern, and how many events these lines stand for: each says
// how many like it were not logged.
func countLogged(t *testing.T, log []byte, pattern string) (lines, events int) {
	t.Helper()
	for _, match := range regexp.MustCompile(pattern+`.* alike_not_logged=(\d+)\n`).FindAllSubmatch(log, -1) {
		notLogged, err := strconv.Atoi(string(match[1]))
		if err != nil {
			t.Fatal(err)
		}
		lines++
		events += 1 + notLogged
	}
	return lines, events
}

func TestUndecodableRequestsDoNotFillTheLog(t *testing.T) {
	const requests = 200
	unknownKey := []byte{0, 0, 0, 10, 0x7f, 0xff, 0, 0, 0, 0, 0, 1, 0xff, 0xff} // key 32767

	var log bytes.Buffer // slog's handlers write one line at a time
	s := New(Config{}, Backend{Access: access.NewStore(access.Config{})}, slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn})), nil)

	began := time.Now()
	for range requests {
		client := connectTo(t, s)
		if _, err := client.Write(unknownKey); err != nil {
			t.Fatal(err)
		}
		if _, err := client.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
			t.Fatalf("the connection was not ended: %v", err)
		}
		client.Close()
	}
	if err := s.Drain(context.Background()); err != nil {
		t.Fatal(err)
	}

	maxLines := int(lograte.PerSecond * (1 + time.Since(began).Seconds()))
	lines, events := countLogged(t, log.Bytes(), `msg="ending a connection".*key 32767 is not served`)
	events += s.limiters.undecodable.Skipped()
	otherLines := bytes.Count(log.Bytes(), []byte("\n")) - lines
	if lines == 0 || lines > maxLines || events != requests || otherLines != 0 {
		t.Errorf("%d lines, at most %d are wanted; they stand for %d requests of %d:\n%s",
			lines, maxLines, events, requests, log.Bytes())
	}
}

func TestRefusedAndBrokenConnectionsDoNotFillTheLog(t *testing.T) {
	const connections = 200
	var log bytes.Buffer
	s := New(Config{}, Backend{Access: access.NewStore(access.Config{})}, slog.New(slog.NewTextHandler(&log, nil)), nil)
	served := make(chan error, 2)
	listen := func(name string, limits Limits) string {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		go func() { served <- s.Serve(listener, &Listener{Name: name, Limits: limits}) }()
		return listener.Addr().String()
	}
	full := listen("full", Limits{})
	open := listen("open", DefaultLimits())

	for range connections {
		for _, address := range []string{full, open} {
			client, err := net.Dial("tcp", address)
			if err != nil {
				t.Fatal(err)
			}
			_, _ = client.Write([]byte{0, 0, 0, 100, 0, 0}) // the beginning of a request
			_ = client.(*net.TCPConn).CloseWrite()
			_, _ = client.Read(make([]byte, 1)) // until the server has closed it
			client.Close()
		}
	}
	if err := s.Drain(context.Background()); err != nil {
		t.Fatal(err)
	}
	<-served
	<-served

	for message, limiter := range map[string]*lograte.Limiter{
		"refusing a connection": &s.limiters.refusedConns,
		"connection ended":      &s.limiters.brokenConns,
	} {
		lines, events := countLogged(t, log.Bytes(), `msg="`+message+`"`)
		events += limiter.Skipped()
		if lines == 0 || lines > connections/2 || events != connections {
			t.Errorf("%q: %d lines stand for %d of %d connections:\n%s", message, lines, events, connections, log.Bytes())
		}
	}
}
