package leangrpc

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"

	"golang.org/x/net/http2"
)

// The server has to use its windows up, and never exceed one, however they change.
func TestResponsesFollowTheWindows(t *testing.T) {
	const streams, size = 9, 15_000
	for seed := range uint64(40) {
		runInBubble(t, fmt.Sprint("seed ", seed), func(t *testing.T) {
			random, p := rand.New(rand.NewPCG(seed, 0)), connect(t, newConfig(), windowOf(0))
			for i := range uint32(streams) {
				p.call(2*i+1, []string{"echo", "later"}[random.IntN(2)], messageOf(size))
			}

			var ofStreams, got [streams]int // the windows, and the bytes received
			setting, ofConnection := 0, initialWindow
			for slices.Min(got[:]) < size {
				switch amount, i := 1+random.IntN(6000), random.IntN(streams); random.IntN(6) {
				case 0:
					_ = p.WriteSettings(windowOf(uint32(amount)))
					for i := range ofStreams {
						ofStreams[i] += amount - setting
					}
					setting = amount
				case 1:
					_ = p.WriteWindowUpdate(0, uint32(amount))
					ofConnection += amount
				default:
					_ = p.WriteWindowUpdate(uint32(2*i+1), uint32(amount))
					ofStreams[i] += amount
				}

				p.take()
				hasWaiting := false
				for i := range got {
					more := len(p.data[uint32(2*i+1)]) - got[i]
					got[i], ofStreams[i], ofConnection = got[i]+more, ofStreams[i]-more, ofConnection-more
					if more > 0 && ofStreams[i] < 0 || ofConnection < 0 {
						t.Fatalf("the windows are %d and %v", ofConnection, ofStreams)
					}
					hasWaiting = hasWaiting || got[i] < size && ofStreams[i] > 0
				}
				if hasWaiting && ofConnection > 0 {
					t.Fatalf("the server stops at %v, with the windows %d and %v", got, ofConnection, ofStreams)
				}
			}

			for id, data := range p.data {
				if !bytes.Equal(data, messageOf(size)) {
					t.Errorf("the response on stream %d is wrong", id)
				}
			}
		})
	}
}

func TestPaddingDoesNotUseUpTheWindow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const frameBytes, piece = 266, 10
		p, message := connect(t, newConfig()), messageOf(10_000)
		p.open(1, "echo")

		window := Window
		for data := range slices.Chunk(message, piece) {
			if window < frameBytes { // the rest goes into a frame that is only padding
				_ = p.WriteDataPadded(1, false, nil, make([]byte, max(window-1, 0)))
				window = 0
			}
			for _, frame := range p.take() {
				var more int
				_, _ = fmt.Sscanf(frame, "WINDOW_UPDATE 1 %d", &more)
				window += more
			}
			_ = p.WriteDataPadded(1, false, data, make([]byte, frameBytes-piece-1))
			window -= frameBytes
		}

		if frames := p.take(); !bytes.Equal(p.data[1], message) {
			t.Errorf("the server has sent %q", frames)
		}
	})
}

// FuzzFrames sends the frames that a seed gives, of which some are damaged. The connection has to end with nothing left.
func FuzzFrames(f *testing.F) {
	for seed := range uint64(300) {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, seed uint64) {
		synctest.Test(t, func(t *testing.T) {
			random, p := rand.New(rand.NewPCG(seed, 0)), connect(t, newConfig())

			last := uint32(1)
			p.open(last, "echo")
			for range 100 {
				last = sendAtRandom(p, random, last)
				if random.IntN(2) == 0 {
					synctest.Wait()
				}
			}
			p.socket.Close()
			<-p.served

			synctest.Wait()
			if c := p.server; c.running != 0 || len(c.streams) > 0 || c.isFlushing || c.queue.Len() > 0 {
				t.Errorf("%d handlers and %d streams are left", c.running, len(c.streams))
			}
		})
	})
}

// sendAtRandom sends something, and returns the id of the latest stream afterwards.
func sendAtRandom(p *peer, random *rand.Rand, last uint32) uint32 {
	method := []string{"echo", "later", "wait", "missing"}[random.IntN(4)]
	id, message := last-2*random.Uint32N(min(last/2+1, 4)), messageOf(PrefixBytes+random.IntN(9000))

	switch n := random.IntN(100); {
	case n < 10:
		p.call(last+2, method, message[:random.IntN(len(message)+1)])
		_ = p.WriteRSTStream(last+2, http2.ErrCodeCancel)
		return last + 2
	case n < 30:
		p.open(last+2, method)
		return last + 2
	case n < 65:
		_ = p.WriteData(id, random.IntN(20) == 0, message)
	case n < 75:
		_ = p.WriteRSTStream(id, http2.ErrCodeCancel)
	case n < 90:
		_ = p.WriteWindowUpdate(id*random.Uint32N(2), 1+random.Uint32N(20_000))
	case n < 97:
		_ = p.WriteSettings(windowOf(random.Uint32N(20_000)), http2.Setting{ID: http2.SettingHeaderTableSize, Val: random.Uint32N(200)})
	case n < 98:
		p.drain()
	default:
		_ = p.WriteRawFrame(http2.FrameType(random.IntN(12)), http2.Flags(random.IntN(64)), id, message[:random.IntN(6)])
	}
	return last
}
