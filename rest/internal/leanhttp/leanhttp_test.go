package leanhttp

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const patience = time.Minute

// echo responds with all that a handler can know about a request.
func echo(w http.ResponseWriter, r *http.Request) {
	content, err := io.ReadAll(r.Body)
	w.Header().Set("Content-Type", "text/plain")
	if r.Header.Get("Then") == "close" {
		w.Header().Set("Connection", "close")
	}

	fmt.Fprintf(w, "%s %s %s %s %q %d %v %t %t %q", r.Method, r.URL, r.Proto, r.Host, r.Header, r.ContentLength,
		r.TransferEncoding, r.TLS != nil, err != nil, content)
}

// testServer runs a handler with the loop for all that is sent to /events.
type testServer struct {
	*Server
	address string
	inLoop  atomic.Int64 // requests
}

func startServer(t testing.TB, config *tls.Config, idleTimeout time.Duration, handle http.HandlerFunc) *testServer {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	s := &testServer{address: listener.Addr().String()}
	if config != nil {
		listener = tls.NewListener(listener, config)
	}

	count := func(w http.ResponseWriter, r *http.Request) {
		if _, isInLoop := w.(*response); isInLoop {
			s.inLoop.Add(1)
		}
		handle(w, r)
	}
	server := &http.Server{Handler: http.HandlerFunc(count), IdleTimeout: idleTimeout}
	s.Server = New(server, func(r *http.Request) bool { return r.URL.Path == "/events" })

	go s.Serve(listener) //nolint:errcheck // the cleanup ends it
	t.Cleanup(func() { s.Close() })
	return s
}

func dial(t testing.TB, address string) *net.TCPConn {
	conn, err := net.Dial("tcp", address)
	must(t, err)
	must(t, conn.SetDeadline(time.Now().Add(patience)))
	return conn.(*net.TCPConn)
}

func post(fields, content string) string {
	return fmt.Sprintf("POST /events HTTP/1.1\r\nHost: h\r\n%sContent-Length: %d\r\n\r\n%s", fields, len(content), content)
}

// readResponse returns the status and the body of the next response.
func readResponse(in *bufio.Reader) (string, error) {
	resp, err := http.ReadResponse(in, nil)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()

	content, err := io.ReadAll(resp.Body)
	return fmt.Sprintf("%d %s", resp.StatusCode, content), err
}

// converse sends a text in pieces, and returns the responses until the server closes the connection.
func converse(t testing.TB, address string, pieces ...string) (responses []string) {
	conn := dial(t, address)
	defer conn.Close()
	go func() {
		for _, piece := range pieces {
			_, _ = conn.Write([]byte(piece)) // the server may have closed the connection
		}
		_ = conn.CloseWrite()
	}()

	for in := bufio.NewReader(conn); ; {
		text, err := readResponse(in)
		if text == "" {
			return responses
		}
		if responses = append(responses, text); err != nil {
			return responses
		}
	}
}

// requests has usual ones, and ones about whose end or meaning two parsers could disagree.
var requests = []string{
	post("", "a"),
	post("Ce-Id: 1\r\nce-type:\t t \r\n", ""),
	post("Connection: keep-alive\r\nEmpty:\r\n", "POST /events HTTP/1.1\r\n"),
	post("Text: \xc3\xb6\xff\r\n", strings.Repeat("b", maxBodyBytes)),
	post("", strings.Repeat("b", maxBodyBytes+1)),
	post("Long: "+strings.Repeat("v", maxHeadBytes)+"\r\n", "a"),
	post("Twice: 1\r\ntwice: 2\r\n", "a"),
	post("Folded: 1\r\n 2\r\n", "a"),
	post("Bare: 1\nOther: 2\r\n", "a"),
	post("Pragma: no-cache\r\n", "a"),
	post("Expect: 100-continue\r\n", "a"),
	post("Content-Length: 1\r\n", "a"),
	"\r\n" + post("", "a"),
	"GET /events HTTP/1.1\r\nHost: h\r\n\r\n",
	"POST /events HTTP/1.1\r\nHost: h\r\n\r\n",
	"POST /events?q=1 HTTP/1.1\r\nHost: h\r\nContent-Length: 1\r\n\r\na",
	"POST /events HTTP/1.1\r\nHost: other\r\nContent-Length: 001\r\n\r\na",
	"POST http://other/events HTTP/1.1\r\nHost: h\r\nContent-Length: 1\r\n\r\na",
	"POST /events HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\nContent-Length: 1\r\n\r\n1\r\na\r\n0\r\n\r\n",
}

// lastRequests are those after which the server closes the connection.
var lastRequests = []string{
	"",
	post("Then: close\r\n", "a"),
	post("Connection: close\r\n", "a"),
	post("Content-Length: 2\r\n", ""),
	post("Transfer-Encoding : chunked\r\n", ""),
	post("Transfer-Encoding: gzip\r\n", ""),
	post("Host: h\r\n", ""),
	post(": nameless\r\n", ""),
	post("No colon\r\n", ""),
	post("Control: a\rb\r\n", ""),
	post("Control: \x00\r\n", ""),
	"POST /events HTTP/1.1\r\nContent-Length: 0\r\n\r\n",
	"POST /events HTTP/1.1\r\nHost: h\r\nContent-Length: +0\r\n\r\n",
	"POST /events HTTP/1.1\r\nHost: h\r\nContent-Length: 18446744073709551616\r\n\r\n",
	"POST /events HTTP/1.0\r\nHost: h\r\nContent-Length: 1\r\n\r\na",
}

func TestClientsGetWhatNetHTTPWouldSend(t *testing.T) {
	ours := startServer(t, nil, patience, echo)
	theirs := httptest.NewServer(http.HandlerFunc(echo))
	defer theirs.Close()
	random := rand.New(rand.NewPCG(1, 2))

	for round := range 20 * len(lastRequests) {
		var text string
		for range random.IntN(8) {
			text += strings.Repeat(requests[random.IntN(3)], random.IntN(3)) + requests[random.IntN(len(requests))]
		}
		text += requests[0]
		var pieces []string
		for rest := text; rest != ""; {
			n := 1 + random.IntN(len(rest))
			pieces, rest = append(pieces, rest[:n]), rest[n:]
		}
		last := lastRequests[round%len(lastRequests)] // in one piece, or the server might reset the connection
		text, pieces = text+last, append(pieces, last)

		got, want := converse(t, ours.address, pieces...), converse(t, theirs.Listener.Addr().String(), text)
		if !slices.Equal(got, want) {
			t.Fatalf("for %.2000q the responses are\n%.300q, want\n%.300q", text, got, want)
		}
	}
	if n := ours.inLoop.Load(); n < 500 {
		t.Errorf("the loop has served only %d requests", n)
	}
}

func FuzzParserAgreesWithNetHTTP(f *testing.F) {
	for _, text := range slices.Concat(requests, lastRequests) {
		f.Add(text)
	}

	f.Fuzz(func(t *testing.T, text string) {
		first, err := http.ReadRequest(bufio.NewReader(strings.NewReader(requests[1])))
		must(t, err)
		p := newParser(first)
		_, err = p.read(bufio.NewReader(strings.NewReader(requests[1])))
		must(t, err)

		in, theirs := bufio.NewReader(strings.NewReader(text)), bufio.NewReader(strings.NewReader(text))
		got, err := p.read(in)
		rest, _ := io.ReadAll(in)
		if err != nil {
			if string(rest) != text {
				t.Fatalf("%q is not for the loop, but only %q is left", text, rest)
			}
			return
		}

		want, err := http.ReadRequest(theirs)
		must(t, err)
		theirRest, _ := io.ReadAll(theirs)
		describe := func(r *http.Request, rest []byte) string {
			return fmt.Sprintf("%s %q %d %v %t %q", r.Host, r.Header, r.ContentLength, r.TransferEncoding, r.Close, rest)
		}
		if describe(got, rest) != describe(want, theirRest) {
			t.Errorf("%q is read as %s, want %s", text, describe(got, rest), describe(want, theirRest))
		}
	})
}

func TestRequestsKeepTheirTLSWhenTheConnectionChangesHands(t *testing.T) {
	certified := httptest.NewTLSServer(nil)
	defer certified.Close()
	s := startServer(t, certified.TLS, patience, func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, r.TLS != nil && r.TLS.HandshakeComplete)
	})
	conn, err := tls.Dial("tcp", s.address, certified.Client().Transport.(*http.Transport).TLSClientConfig)
	must(t, err)
	defer conn.Close()

	const get = "GET / HTTP/1.1\r\nHost: h\r\n\r\n"
	in := bufio.NewReader(conn)
	for _, request := range []string{requests[0], requests[0], get, requests[0], get} {
		_, err := io.WriteString(conn, request)
		must(t, err)
		if got, err := readResponse(in); got != "200 true" {
			t.Fatalf("the response to %q is %q, %v", request, got, err)
		}
	}
	if n := s.inLoop.Load(); n != 3 {
		t.Errorf("the loop has served %d requests, want 3", n)
	}
}

func TestShutdownClosesIdleLoopsAndWaitsForBusyOnes(t *testing.T) {
	entered, release := make(chan struct{}), make(chan struct{})
	s := startServer(t, nil, patience, func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Slow") != "" {
			close(entered)
			<-release
		}
		w.WriteHeader(http.StatusAccepted)
	})
	idle, busy := sendOnNewConnection(t, s, post("", "a")), sendOnNewConnection(t, s, post("Slow: 1\r\n", "a"))
	_, err := readResponse(idle)
	must(t, err)
	<-entered

	ended := make(chan error, 1)
	go func() { ended <- s.Shutdown(t.Context()) }()
	expectClosed(t, idle)
	select {
	case <-ended:
		t.Fatal("Shutdown has not waited for the request")
	default:
	}
	close(release)

	if got, err := readResponse(busy); got != "202 " {
		t.Errorf("the request in flight got %q, %v", got, err)
	}
	expectClosed(t, busy)
	must(t, <-ended)
}

func TestCloseCutsALoopForWhichShutdownHasWaitedInVain(t *testing.T) {
	entered, release := make(chan struct{}), make(chan struct{})
	defer close(release)
	s := startServer(t, nil, patience, func(http.ResponseWriter, *http.Request) {
		close(entered)
		<-release
	})
	in := sendOnNewConnection(t, s, post("", "a"))
	<-entered

	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	err := s.Shutdown(ctx)
	must(t, s.Close())

	if !errors.Is(err, context.Canceled) {
		t.Errorf("Shutdown has returned %v", err)
	}
	expectClosed(t, in)
}

func TestLoopClosesTheConnectionOfASilentClient(t *testing.T) {
	s := startServer(t, nil, 50*time.Millisecond, echo)

	for _, sent := range []int{0, 30, len(post("", "body")) - 1} {
		in := sendOnNewConnection(t, s, post("", "a")+post("", "body")[:sent])
		_, _ = readResponse(in) // on a busy machine, even that may be too late
		expectClosed(t, in)
	}
}

func TestIdleTimeDoesNotCountForTheNextRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, conn := net.Pipe()
		defer client.Close()
		s := New(&http.Server{Handler: http.HandlerFunc(echo), IdleTimeout: time.Minute}, nil)
		go newLoop(s, conn).run(httptest.NewRequest(http.MethodPost, "/events", nil))
		in := bufio.NewReader(client)
		_, err := readResponse(in)
		must(t, err)

		for _, piece := range []string{"POST /events HTTP/1.1\r\nHost: example.com\r\n", "Content-Length: 0\r\n\r\n"} {
			time.Sleep(50 * time.Second)
			_, err = io.WriteString(client, piece)
			must(t, err)
		}

		if got, err := readResponse(in); !strings.HasPrefix(got, "200 ") {
			t.Errorf("the response is %q, %v", got, err)
		}
	})
}

func sendOnNewConnection(t *testing.T, s *testServer, text string) *bufio.Reader {
	conn := dial(t, s.address)
	t.Cleanup(func() { conn.Close() })
	_, err := io.WriteString(conn, text)
	must(t, err)
	return bufio.NewReader(conn)
}

func expectClosed(t *testing.T, in *bufio.Reader) {
	t.Helper()
	_, err := in.ReadByte()
	if timeout, isNetError := errors.AsType[net.Error](err); err == nil || isNetError && timeout.Timeout() {
		t.Fatalf("the connection is open: %v", err)
	}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
