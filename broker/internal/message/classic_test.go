package message

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/penstockio/penstock/broker/batch"
)

// readableProperties writes the separators of properties as = and ;.
var (
	readableProperties = strings.NewReplacer(endOfName, "=", endOfValue, ";")
	encodedProperties  = strings.NewReplacer("=", endOfName, ";", endOfValue)
)

func viewOf(t *testing.T, r batch.Record) (v ClassicView) {
	err := batch.Encode(nil, 2000, r).EachRaw(1<<20, func(raw batch.Raw) error {
		v.Read(&raw, Place{Offset: 5})
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// The headers are a stored format, which docs/internals/formats/rocketmq-messages.md describes.
func TestClassicMessagesKeepTheirFormat(t *testing.T) {
	m := Classic{
		Body:          []byte("body"),
		Properties:    encodedProperties.Replace("UNIQ_KEY=id;WAIT=true;KEYS=a b;TAGS=paid;TRAN_MSG=true;__SHARDINGKEY=k;own=1"),
		Flag:          7,
		Retries:       2,
		BornTime:      1000,
		BornHost:      "10.0.0.1:4000",
		ProducerGroup: "shop",
	}

	r, err := m.ToRecord(Rules{MaxBodyBytes: 4})
	v := viewOf(t, r)

	const wantHeaders = "[{UNIQ_KEY id} {KEYS a} {KEYS b} {TAGS paid} {__SHARDINGKEY k} {own 1} {MSG_TYPE TRANSACTION} " +
		"{PGROUP shop} {BORN_TIMESTAMP 1000} {__BORNHOST 10.0.0.1:4000} {__FLAG 7} {RECONSUME_TIME 2}]"
	if got := fmt.Sprintf("%s", r.Headers); err != nil || got != wantHeaders || string(r.Key) != "k" {
		t.Errorf("the record has the key %q and the headers %s: %v", r.Key, got, err)
	}
	const wantView = "UNIQ_KEY=id;TAGS=paid;KEYS=a b;__SHARDINGKEY=k;TRAN_MSG=true;own=1;PGROUP=shop; 7 2 1000 10.0.0.1:4000"
	got := fmt.Sprintln(readableProperties.Replace(string(v.Properties)), v.Flag, v.Retries, v.BornTime, v.BornHost)
	if got != wantView+"\n" {
		t.Errorf("a consumer sees %s", got)
	}
}

func TestClassicConsumersCanReadAnyRecord(t *testing.T) {
	r := batch.Record{Headers: []batch.Header{
		{Key: "binary", Value: []byte{1, 0xff}},
		{Key: "bad\x02name", Value: []byte("x")},
		{Key: "huge", Value: []byte(strings.Repeat("x", math.MaxInt16))},
		{Key: HeaderTag, Value: []byte("paid")},
	}}

	v := viewOf(t, r)

	want := "UNIQ_KEY=" + IDOfPlace([16]byte{}, 0, 5) + ";TAGS=paid;__TOMBSTONE=true;binary#b64=Af8=;"
	if got := readableProperties.Replace(string(v.Properties)); got != want || v.BornTime != 2000 {
		t.Errorf("a consumer sees %s, born at %d", got, v.BornTime)
	}
}
