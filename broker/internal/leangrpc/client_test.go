package leangrpc

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func newConfig() *Config {
	return &Config{
		Handle:           handle,
		MetadataKeys:     []string{"text"},
		MaxMetadataBytes: 1 << 10,
		MaxStreams:       20,
		HandshakeTimeout: 10 * time.Second,
		StallTimeout:     20 * time.Second,
		PingInterval:     15 * time.Second,
		IdleTimeout:      2 * time.Minute,
	}
}

// handle has the methods of the tests.
func handle(s *Stream) error {
	switch s.Method {
	case "/t/echo":
		for s.Await() == nil {
			message, err := nextMessage(s)
			if err == nil {
				err = s.Send(message)
			}
			if err != nil {
				return err
			}
		}
		return nil
	case "/t/later":
		message, err := nextMessage(s)
		if err != nil {
			return err
		}
		reused := bytes.Clone(message)
		go func() {
			s.Reply(reused)
			clear(reused)
		}()
		return ErrLater
	case "/t/wait":
		<-s.Context().Done()
		return status.FromContextError(s.Context().Err()).Err()
	}
	return status.Error(codes.NotFound, "100% ü\n"+s.Metadata("text"))
}

func nextMessage(s *Stream) ([]byte, error) {
	prefix, err := s.Peek(PrefixBytes)
	if err != nil {
		return nil, err
	}
	message, err := s.Peek(PrefixBytes + int(binary.BigEndian.Uint32(prefix[1:])%(1<<20)))
	s.Discard(len(message))
	return message, err
}

// dial returns a client of grpc-go with a connection to a server.
func dial(t *testing.T, options ...grpc.DialOption) *grpc.ClientConn {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var server sync.WaitGroup
	server.Go(func() {
		socket, err := listener.Accept()
		if err == nil {
			config := newConfig()
			config.MaxStreams = 1000 // cancelled calls count for a moment, and none may be refused
			err = NewConn(socket, config).Serve(t.Context())
		}
		if errors.Is(err, ErrProtocol) {
			t.Error(err)
		}
	})

	conn, err := grpc.NewClient(listener.Addr().String(), append(options, grpc.WithTransportCredentials(insecure.NewCredentials()))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		conn.Close()
		listener.Close()
		server.Wait()
	})
	return conn
}

func TestConcurrentCallsOfGRPCGoGetTheirOwnResponses(t *testing.T) {
	smallWindows := []grpc.DialOption{grpc.WithStaticConnWindowSize(1 << 16), grpc.WithStaticStreamWindowSize(1 << 16)}
	for seed, options := range [][]grpc.DialOption{nil, smallWindows} {
		conn := dial(t, options...)

		var callers sync.WaitGroup
		for caller := range 30 {
			random := rand.New(rand.NewPCG(uint64(seed), uint64(caller)))
			callers.Go(func() {
				for call := range 20 {
					if err := callAtRandom(t.Context(), conn, random); err != nil {
						t.Errorf("seed %d, caller %d, call %d: %v", seed, caller, call, err)
						return
					}
				}
			})
		}
		callers.Wait()
	}
}

// callAtRandom makes a call, and returns an error if its result is wrong.
func callAtRandom(ctx context.Context, conn *grpc.ClientConn, random *rand.Rand) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	method, messages := "/t/echo", random.IntN(4)
	if random.IntN(2) == 0 {
		method, messages = "/t/later", 1
	}
	stream, err := conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, method)
	if err != nil {
		return err
	}

	for range messages {
		size := []int{0, 1000, maxFrameBytes, Window, 200_000}[random.IntN(5)] - random.IntN(12)
		sent, got := bytes.Repeat([]byte{byte(1 + random.IntN(255))}, max(size, 0)), &wrapperspb.BytesValue{}
		_ = stream.SendMsg(wrapperspb.Bytes(sent)) // RecvMsg has the error
		if random.IntN(10) == 0 {
			return nil // which cancels it
		}
		if err := stream.RecvMsg(got); err != nil || !bytes.Equal(got.Value, sent) {
			return fmt.Errorf("%s returns %d bytes for %d, and %w", method, len(got.Value), len(sent), err)
		}
	}

	_ = stream.CloseSend()
	if err := stream.RecvMsg(&wrapperspb.BytesValue{}); !errors.Is(err, io.EOF) {
		return fmt.Errorf("%s ends with %w", method, err)
	}
	return nil
}

func TestClientGetsTheStatusOfAHandler(t *testing.T) {
	ctx := metadata.AppendToOutgoingContext(t.Context(), "other", "a", "text", "first", "text", "second")

	err := dial(t).Invoke(ctx, "/t/missing", wrapperspb.Bytes(make([]byte, 1<<20)), &wrapperspb.BytesValue{})

	if got := status.Convert(err); got.Code() != codes.NotFound || got.Message() != "100% ü\nfirst" {
		t.Errorf("the call returns %v", err)
	}
}
