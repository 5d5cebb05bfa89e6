package lakeproxy

import (
	"bytes"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strconv"
	"sync"
	"time"
)

// Proxy forwards requests to a server after a delay, and counts them. It listens on 127.0.0.1.
type Proxy struct {
	URL string

	server    *httptest.Server
	transport *http.Transport
	delay     time.Duration
	watcher   *Watcher

	mu     sync.Mutex
	counts Counts
}

// Start starts a proxy for the server at a URL. The watcher may be nil.
func Start(server string, delay time.Duration, watcher *Watcher) (*Proxy, error) {
	address, err := url.Parse(server)
	if err != nil {
		return nil, err
	}
	p := &Proxy{
		transport: &http.Transport{MaxIdleConnsPerHost: 512, IdleConnTimeout: 20 * time.Second, DisableCompression: true},
		delay:     delay,
		watcher:   watcher,
	}

	forward := httputil.NewSingleHostReverseProxy(address) // it keeps the header Host, which is signed
	forward.Transport, forward.BufferPool = p, &bufferPool{}
	forward.ErrorLog = log.New(io.Discard, "", 0) // clients cancel requests when they stop
	p.server = httptest.NewServer(forward)
	p.URL = p.server.URL
	return p, nil
}

// Close stops the proxy.
func (p *Proxy) Close() {
	p.server.CloseClientConnections()
	p.server.Close()
	p.transport.CloseIdleConnections()
}

// Counts returns what has passed the proxy since its start.
func (p *Proxy) Counts() Counts {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.counts
}

// RoundTrip sends one request to the server.
func (p *Proxy) RoundTrip(r *http.Request) (*http.Response, error) {
	due := time.Now().Add(p.delay)
	isWatched := p.watcher != nil && r.Method == http.MethodPut && r.Body != nil && isWatchedFile(r.URL.Path)

	var body []byte
	if isWatched {
		var err error
		if body, err = io.ReadAll(r.Body); err != nil {
			return nil, err
		}
		r = r.Clone(r.Context())
		r.Body = io.NopCloser(bytes.NewReader(body))
	}
	time.Sleep(time.Until(due))

	began := time.Now()
	response, err := p.transport.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	p.count(r, time.Since(began))
	response.Body = &countedBody{ReadCloser: response.Body, proxy: p}

	if isWatched && response.StatusCode == http.StatusOK {
		p.watcher.add(upload{path: r.URL.Path, body: body, isChunked: r.Header.Get(decodedLength) != "", at: time.Now()})
	}
	return response, nil
}

// decodedLength is the header with the size of an object whose request has the encoding aws-chunked.
const decodedLength = "X-Amz-Decoded-Content-Length"

func (p *Proxy) count(r *http.Request, serverTime time.Duration) {
	kind := kindOf(r)
	size, err := strconv.ParseInt(r.Header.Get(decodedLength), 10, 64)
	if err != nil {
		size = max(r.ContentLength, 0)
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	p.counts.Requests[kind]++
	p.counts.ServerTime += serverTime
	if kind != Delete {
		p.counts.BytesWritten += size
	}
}

// countedBody counts the bytes of a response that are sent on. A client may close a response before its end.
type countedBody struct {
	io.ReadCloser
	proxy *Proxy
}

func (b *countedBody) Read(buffer []byte) (int, error) {
	n, err := b.ReadCloser.Read(buffer)

	b.proxy.mu.Lock()
	defer b.proxy.mu.Unlock()
	b.proxy.counts.BytesRead += int64(n)
	return n, err
}

// bufferPool saves the allocation of a buffer for each response.
type bufferPool struct{ pool sync.Pool }

const bufferBytes = 32 << 10

func (p *bufferPool) Get() []byte {
	if buffer, ok := p.pool.Get().(*[bufferBytes]byte); ok {
		return buffer[:]
	}
	return make([]byte, bufferBytes)
}

func (p *bufferPool) Put(buffer []byte) { p.pool.Put((*[bufferBytes]byte)(buffer)) }
