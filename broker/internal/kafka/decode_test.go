package kafka

import (
	"bytes"
	"encoding/binary"
	"runtime"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestStringsAreNoLongerThanInKafka(t *testing.T) {
	for length, isValid := range map[int]bool{1<<15 - 1: true, 1 << 15: false} {
		// kmsg does not encode a string that is too long, so it takes the place of a short one.
		req := &kmsg.ProduceRequest{Version: 9, TransactionID: new("id")}
		short, long := []byte("\x03id"), append(binary.AppendUvarint(nil, uint64(length+1)), strings.Repeat("x", length)...)
		data := bytes.Replace(new(kmsg.RequestFormatter).AppendRequest(nil, req, 1)[4:], short, long, 1)

		_, err := decodeRequest(data, func(int64) error { return nil })
		if (err == nil) != isValid || err != nil && !strings.Contains(err.Error(), "the limit is 32767") {
			t.Errorf("%d bytes: got %v", length, err)
		}
	}
}

func TestACutClientIDDoesNotKeepItsRest(t *testing.T) {
	format := kmsg.NewRequestFormatter(kmsg.FormatterClientID(strings.Repeat("x", 30_000)))
	data := format.AppendRequest(nil, &kmsg.HeartbeatRequest{}, 1)[4:]
	heap := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}

	before, ids := heap(), []string{}
	for range 1000 {
		decoded, _ := decodeRequest(data, func(int64) error { return nil })
		ids = append(ids, decoded.clientID)
	}

	if kept := heap() - before; kept > 10<<20 || len(ids[999]) != maxClientID {
		t.Errorf("the ids have %d bytes each, and keep %d", len(ids[999]), kept)
	}
}

func FuzzDecodeRequest(f *testing.F) {
	format := kmsg.NewRequestFormatter(kmsg.FormatterClientID("fuzz"))
	for _, api := range apis {
		for version := api.minVersion; version <= api.maxVersion; version++ {
			req := kmsg.RequestForKey(int16(api.key))
			req.SetVersion(version)
			f.Add(format.AppendRequest(nil, req, 1)[4:])
		}
	}

	f.Fuzz(func(t *testing.T, data []byte) {
		decoded, err := decodeRequest(data, func(int64) error { return nil })
		if err != nil || decoded.isTooNew {
			return
		}
		if decoded.api == nil || decoded.body == nil || decoded.body.Key() != int16(decoded.api.key) {
			t.Fatalf("the request was decoded as %+v", decoded)
		}

		resp := decoded.body.ResponseKind()
		resp.SetVersion(decoded.body.GetVersion())
		encoded, err := appendResponse(nil, 1, resp)
		if err != nil {
			t.Fatal(err)
		}
		if size := int(binary.BigEndian.Uint32(encoded)); size != len(encoded)-4 {
			t.Fatalf("the response states %d bytes and has %d", size, len(encoded)-4)
		}
	})
}
