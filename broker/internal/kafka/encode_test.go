package kafka

import (
	"bytes"
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestFetchIsEncodedLikeKmsgInAllVersions(t *testing.T) {
	api := findAPI(kmsg.Fetch)
	for version := api.minVersion; version <= api.maxVersion; version++ {
		resp := kmsg.NewPtrFetchResponse()
		resp.Version, resp.ThrottleMillis, resp.ErrorCode, resp.SessionID = version, 3, 4, 5
		for i, size := range []int{0, 10, minInsertBytes, 3*maxWriteBytes + 1, 100} {
			aborted := kmsg.NewFetchResponseTopicPartitionAbortedTransaction()
			aborted.ProducerID, aborted.FirstOffset = 7, 8
			p := newFetchPartition(int32(i))
			p.HighWatermark, p.LastStableOffset, p.LogStartOffset = 100, 99, 1
			p.AbortedTransactions = append(p.AbortedTransactions, aborted)
			p.RecordBatches = bytes.Repeat([]byte{byte(i + 1)}, size)

			topic := kmsg.NewFetchResponseTopic()
			topic.Topic, topic.TopicID = "topic", [16]byte{1, 2}
			topic.Partitions = append(topic.Partitions, p, newFetchPartition(9))
			resp.Topics = append(resp.Topics, topic)
		}

		encoded, _ := encodeResponse(nil, 42, resp, nil)
		if len(encoded.inserts) != 2 {
			t.Fatalf("%d record batches were inserted instead of copied, want 2", len(encoded.inserts))
		}
		if want, _ := appendResponse(nil, 42, resp); !bytes.Equal(sentBytes(t, &encoded), want) {
			t.Fatalf("version %d differs", version)
		}
	}
}

// sentBytes sends a response over a connection and returns what arrives.
func sentBytes(t *testing.T, encoded *encodedResponse) []byte {
	t.Helper()
	near, far := net.Pipe()
	defer far.Close()
	received := make(chan []byte, 1)
	go func() {
		b, _ := io.ReadAll(far)
		received <- b
	}()

	if err := encoded.send(near, time.Minute, &transfer{}); err != nil {
		t.Fatal(err)
	}
	near.Close()
	return <-received
}

func TestAResponseWithTooLongAStringIsAnError(t *testing.T) {
	long := strings.Repeat("x", 1<<15)

	if _, err := appendResponse(nil, 1, &kmsg.FindCoordinatorResponse{Version: 3, Host: long}); err == nil {
		t.Error("a host that is too long is encoded")
	}
	quoting := &kmsg.FindCoordinatorResponse{Version: 3, ErrorMessage: errorMessage(errors.New("there is no group " + long))}
	if _, err := appendResponse(nil, 1, quoting); err != nil {
		t.Errorf("an error that quotes a long name gives: %v", err)
	}
}
