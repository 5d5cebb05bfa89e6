package leangrpc

import (
	"errors"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/http2"
)

func TestBrokenRulesEndTheConnectionWithTheirCode(t *testing.T) {
	full := make([]byte, maxFrameBytes)
	for name, test := range map[string]struct {
		send func(*peer)
		code http2.ErrCode
	}{
		"even stream":      {func(p *peer) { p.open(2, "wait") }, http2.ErrCodeProtocol},
		"stream again":     {func(p *peer) { p.open(1, "wait") }, http2.ErrCodeProtocol},
		"unopened stream":  {func(p *peer) { _ = p.WriteData(3, false, nil) }, http2.ErrCodeProtocol},
		"lone fragment":    {func(p *peer) { _ = p.WriteContinuation(1, true, nil) }, http2.ErrCodeProtocol},
		"no increment":     {func(p *peer) { _ = p.WriteWindowUpdate(1, 0) }, http2.ErrCodeProtocol},
		"huge window":      {func(p *peer) { _ = p.WriteWindowUpdate(0, 1<<31-1) }, http2.ErrCodeFlowControl},
		"huge setting":     {func(p *peer) { _ = p.WriteSettings(windowOf(1 << 31)) }, http2.ErrCodeFlowControl},
		"large frame":      {func(p *peer) { _ = p.WriteData(1, false, append(full, 0)) }, http2.ErrCodeFrameSize},
		"data after end":   {func(p *peer) { _, _ = p.WriteData(1, true, nil), p.WriteData(1, true, nil) }, http2.ErrCodeStreamClosed},
		"bad header block": {func(p *peer) { _ = p.WriteRawFrame(http2.FrameHeaders, 4, 3, []byte{0xff, 9}) }, http2.ErrCodeCompression},
		"beyond the window": {func(p *peer) {
			for range Window/maxFrameBytes + 1 {
				_ = p.WriteData(1, false, full)
			}
		}, http2.ErrCodeFlowControl},
		"endless header block": {func(p *peer) {
			for err := p.WriteHeaders(http2.HeadersFrameParam{StreamID: 3}); err == nil; {
				err = p.WriteContinuation(3, false, nil)
			}
		}, http2.ErrCodeEnhanceYourCalm},
	} {
		runInBubble(t, name, func(t *testing.T) {
			p := connect(t, newConfig())
			p.open(1, "wait")

			test.send(p)

			p.expect("GOAWAY 1 " + test.code.String())
			if err := <-p.served; !errors.Is(err, ErrProtocol) {
				t.Errorf("Serve returns %v", err)
			}
		})
	}
}

func TestRequestsThatAreNotGRPCAreRefusedAlone(t *testing.T) {
	for want, field := range map[string][]string{
		":status=415 grpc-status=3":  {"content-type", "application/grpc-web"},
		":status=405 grpc-status=13": {":method", "GET"},
		":status=400 grpc-status=13": {"grpc-timeout", "-1S"},
		":status=200 grpc-status=8":  {"text", strings.Repeat("x", 1000)},
	} {
		runInBubble(t, field[0], func(t *testing.T) {
			p := connect(t, newConfig())

			p.open(1, "echo", field...)
			_ = p.WriteData(1, true, messageOf(10))

			p.expect("HEADERS 1 "+want, "RST_STREAM 1 NO_ERROR")
			p.call(3, "echo", messageOf(10))
			p.expect("HEADERS 3 :status=200", "DATA 3 10", "HEADERS 3 grpc-status=0")
		})
	}
}

func TestHandlerThatWaitsHoldsUpNoOtherAndEndsAtItsDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := connect(t, newConfig())

		p.call(1, "wait", nil)
		p.open(3, "wait", "grpc-timeout", "1500m")
		p.call(5, "later", messageOf(10))

		p.expect("HEADERS 5 :status=200", "DATA 5 10", "HEADERS 5 grpc-status=0")
		time.Sleep(1499 * time.Millisecond)
		p.expect()
		time.Sleep(time.Millisecond)
		p.expect("HEADERS 3 :status=200 grpc-status=4", "RST_STREAM 3 NO_ERROR")
	})
}

func TestResetStreamsCountUntilTheirHandlersReturn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config, release := newConfig(), make(chan struct{})
		config.MaxStreams = 1
		config.Handle = func(*Stream) error {
			<-release
			return nil
		}
		p := connect(t, config)

		p.open(1, "any")
		_ = p.WriteRSTStream(1, http2.ErrCodeCancel)
		p.open(3, "any")

		p.expect("RST_STREAM 3 REFUSED_STREAM")
		close(release)
		p.expect()
		p.call(5, "any", nil)
		p.expect("HEADERS 5 :status=200 grpc-status=0")
	})
}

func TestDrainServesTheStreamsThatWereOnTheirWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := connect(t, newConfig())

		p.drain()
		p.expect("GOAWAY 2147483647 NO_ERROR", "PING")
		p.open(1, "later")
		_ = p.WritePing(true, goAwayPing)
		p.open(3, "later")

		p.expect("GOAWAY 1 NO_ERROR", "RST_STREAM 3 REFUSED_STREAM")
		time.Sleep(10 * time.Second)
		_ = p.WriteData(1, true, messageOf(10))
		p.expect("HEADERS 1 :status=200", "DATA 1 10", "HEADERS 1 grpc-status=0")
		began := time.Now()
		if err := <-p.served; err != nil || time.Since(began) != lingerTime {
			t.Errorf("Serve returns %v after %v", err, time.Since(began))
		}
	})
}

func TestEveryWaitForTheClientEnds(t *testing.T) {
	keepTalking := func(p *peer) {
		for p.WritePing(true, [8]byte{}) == nil {
			time.Sleep(time.Second)
		}
	}
	for name, test := range map[string]struct {
		send func(*peer)
		want error
		wait time.Duration
	}{
		"silence":   {func(p *peer) { p.open(1, "echo") }, os.ErrDeadlineExceeded, 30 * time.Second},
		"no stream": {keepTalking, nil, 127 * time.Second},
		"drain":     {func(p *peer) { p.drain() }, nil, 6 * time.Second},
		"no request": {func(p *peer) {
			p.open(1, "later")
			keepTalking(p)
		}, ErrReadStalled, 20 * time.Second},
		"no window for Send": {func(p *peer) {
			p.call(1, "echo", messageOf(10))
			keepTalking(p)
		}, ErrWriteStalled, 20 * time.Second},
		"no window for Reply": {func(p *peer) {
			p.call(1, "later", messageOf(10))
			keepTalking(p)
		}, ErrWriteStalled, 20 * time.Second},
	} {
		runInBubble(t, name, func(t *testing.T) {
			p, began := connect(t, newConfig(), windowOf(0)), time.Now()

			go test.send(p)

			if err := <-p.served; !errors.Is(err, test.want) || time.Since(began) != test.wait {
				t.Errorf("Serve returns %v after %v", err, time.Since(began))
			}
			time.Sleep(time.Minute) // for keepTalking
		})
	}

	runInBubble(t, "no preface", func(t *testing.T) {
		p, began := connectMute(t, newConfig()), time.Now()

		if err := <-p.served; !errors.Is(err, os.ErrDeadlineExceeded) || time.Since(began) != 10*time.Second {
			t.Errorf("Serve returns %v after %v", err, time.Since(began))
		}
	})
}

func TestClientThatNeverReadsCanSendOnlySoMuch(t *testing.T) {
	const pingBytes = 17
	synctest.Test(t, func(t *testing.T) {
		p := connectMute(t, newConfig())
		p.greet()

		pings := 0
		for pings*pingBytes < 4*maxBufferBytes && p.WritePing(false, [8]byte{}) == nil {
			pings++
		}

		// One buffer is being written, and another is full.
		if err := <-p.served; !errors.Is(err, ErrWriteStalled) || pings*pingBytes > 2*maxBufferBytes+readBufferBytes {
			t.Errorf("Serve returns %v after %d pings", err, pings)
		}
	})
}

func TestTimeoutsAreParsed(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"0n": 0, "7u": 7 * time.Microsecond, "3S": 3 * time.Second, "2M": 2 * time.Minute, "99999999H": 2562047 * time.Hour,
		"": -1, "S": -1, "1s": -1, "+1S": -1, "123456789n": -1,
	} {
		if got, isValid := parseTimeout(text); isValid != (want >= 0) || isValid && got != want {
			t.Errorf("%q is %v, %v", text, got, isValid)
		}
	}
}

func TestResponsesThatTheClientHoldsUpKeepNeitherHandlersNorRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config, returned := newConfig(), 0
		config.Handle = func(s *Stream) error {
			err := errors.Join(s.Send(messageOf(10)), s.Send(messageOf(20)))
			returned++
			return err
		}
		p := connect(t, config, windowOf(0))

		for _, id := range []uint32{1, 3} {
			p.open(id, "any")
			p.take()
			_ = p.WriteData(id, false, messageOf(1000))
			p.take()
		}
		_ = p.WriteRSTStream(1, http2.ErrCodeCancel)

		p.expect()
		if c := p.server; returned != 2 || c.running != 1 || len(c.streams[3].unread) > 0 {
			t.Errorf("%d handlers have returned, and %d streams count", returned, c.running)
		}
		_ = p.WriteWindowUpdate(3, 30)
		p.expect("DATA 3 30", "HEADERS 3 grpc-status=0", "RST_STREAM 3 NO_ERROR")
	})
}

func TestResetStreamsLeaveTheQueueForTheConnectionsWindow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := connect(t, newConfig())
		for id := uint32(1); id <= 15; id += 2 {
			p.call(id, "echo", messageOf(initialWindow/5))
			p.take()
		}

		_ = p.WriteRSTStream(13, http2.ErrCodeCancel)
		_ = p.WriteRSTStream(15, http2.ErrCodeCancel)

		p.expect()
		if queued := p.server.queue.Len(); queued != 1 {
			t.Errorf("%d streams are queued, want only stream 11", queued)
		}
		_ = p.WriteWindowUpdate(0, initialWindow)
		p.expect("DATA 11 13107", "HEADERS 11 grpc-status=0")
	})
}
