package leangrpc

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

// peer is a client that sends single frames. It runs in a bubble of package synctest.
type peer struct {
	*http2.Framer
	t       *testing.T
	socket  net.Conn
	server  *Conn
	drain   context.CancelFunc
	served  chan error
	block   bytes.Buffer
	encoder *hpack.Encoder

	mu     sync.Mutex
	frames []string // that the server has sent, and take has not returned
	data   map[uint32][]byte
}

// connectMute returns a peer that has sent nothing, and reads nothing.
func connectMute(t *testing.T, config *Config) *peer {
	own, other := net.Pipe()
	ctx, drain := context.WithCancel(t.Context())
	p := &peer{
		Framer: http2.NewFramer(own, own),
		t:      t,
		socket: own,
		server: NewConn(other, config),
		drain:  drain,
		served: make(chan error, 1),
		data:   map[uint32][]byte{},
	}
	p.encoder, p.AllowIllegalWrites = hpack.NewEncoder(&p.block), true
	p.ReadMetaHeaders = hpack.NewDecoder(headerTableSize, nil)

	go func() { p.served <- p.server.Serve(ctx) }()
	t.Cleanup(func() { own.Close() })
	return p
}

// connect returns a peer that has done the handshake.
func connect(t *testing.T, config *Config, settings ...http2.Setting) *peer {
	p := connectMute(t, config)
	go p.readFrames()
	p.greet(settings...)
	p.expect("SETTINGS", "WINDOW_UPDATE 0 16711681", "SETTINGS")
	return p
}

func (p *peer) greet(settings ...http2.Setting) {
	_, _ = p.socket.Write([]byte(http2.ClientPreface))
	_ = p.WriteSettings(settings...)
}

func (p *peer) readFrames() {
	for {
		frame, err := p.ReadFrame()
		if err != nil {
			return
		}

		p.mu.Lock()
		p.frames = append(p.frames, describe(frame))
		if f, ok := frame.(*http2.DataFrame); ok {
			p.data[f.StreamID] = append(p.data[f.StreamID], f.Data()...)
		}
		p.mu.Unlock()
	}
}

func describe(frame http2.Frame) string {
	words := []any{frame.Header().Type}
	switch f := frame.(type) {
	case *http2.MetaHeadersFrame:
		words = append(words, f.StreamID)
		for _, field := range f.Fields {
			if strings.HasSuffix(field.Name, "status") {
				words = append(words, field.Name+"="+field.Value)
			}
		}
	case *http2.DataFrame:
		words = append(words, f.StreamID, f.Length)
	case *http2.WindowUpdateFrame:
		words = append(words, f.StreamID, f.Increment)
	case *http2.RSTStreamFrame:
		words = append(words, f.StreamID, f.ErrCode)
	case *http2.GoAwayFrame:
		words = append(words, f.LastStreamID, f.ErrCode)
	}
	return strings.TrimSpace(fmt.Sprintln(words...))
}

// take returns the new frames, once the server has nothing more to do.
func (p *peer) take() (frames []string) {
	synctest.Wait()
	p.mu.Lock()
	defer p.mu.Unlock()
	frames, p.frames = p.frames, nil
	return frames
}

func (p *peer) expect(want ...string) {
	p.t.Helper()
	if got := p.take(); !slices.Equal(got, want) {
		p.t.Fatalf("the server has sent %q, want %q", got, want)
	}
}

// encode returns a header block for a method. Fields that follow as pairs of name and value replace the usual ones.
func (p *peer) encode(method string, pairs ...string) []byte {
	p.block.Reset()
	usual := []string{":method", "POST", ":path", "/t/" + method, "content-type", "application/grpc+proto"}
	for field := range slices.Chunk(append(usual, pairs...), 2) {
		_ = p.encoder.WriteField(hpack.HeaderField{Name: field[0], Value: field[1]})
	}
	return p.block.Bytes()
}

func (p *peer) open(id uint32, method string, pairs ...string) {
	_ = p.WriteHeaders(http2.HeadersFrameParam{StreamID: id, BlockFragment: p.encode(method, pairs...), EndHeaders: true})
}

// call sends a whole request in one write, as real clients do.
func (p *peer) call(id uint32, method string, request []byte) {
	var frames bytes.Buffer
	framer := http2.NewFramer(&frames, nil)
	_ = framer.WriteHeaders(http2.HeadersFrameParam{StreamID: id, BlockFragment: p.encode(method), EndHeaders: true})
	_ = framer.WriteData(id, true, request)
	_, _ = p.socket.Write(frames.Bytes())
}

// messageOf returns a message that has a size with its prefix.
func messageOf(size int) []byte {
	message := binary.BigEndian.AppendUint32([]byte{0}, uint32(size-PrefixBytes))
	for len(message) < size {
		message = append(message, byte(len(message)%251))
	}
	return message
}

func windowOf(size uint32) http2.Setting {
	return http2.Setting{ID: http2.SettingInitialWindowSize, Val: size}
}

// runInBubble runs a subtest with a fake clock.
func runInBubble(t *testing.T, name string, test func(*testing.T)) {
	t.Run(name, func(t *testing.T) { synctest.Test(t, test) })
}
