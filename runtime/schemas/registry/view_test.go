package registry

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestEverythingThatClientsStoreCountsOnceAndUntilItIsDeleted(t *testing.T) {
	long := strings.Repeat("x", 8000)
	for _, subject := range []string{long, ":." + long + ":s"} {
		version := newSchemaRecord(schemaValue{Subject: subject, Version: 1, ID: 1, Schema: `"int"`})
		for name, r := range map[string]*kgo.Record{
			"version": {Key: version.Key, Value: version.Value},
			"level": {
				Key:   recordKey{Type: levelRecord, Subject: subject}.encode(),
				Value: encodeJSON(levelValue{Level: None}),
			},
			"mode": {
				Key:   recordKey{Type: modeRecord, Subject: subject}.encode(),
				Value: encodeJSON(modeValue{Mode: ReadWrite}),
			},
		} {
			v := newView(slog.New(slog.DiscardHandler))

			v.apply(r)
			once := v.bytes
			v.apply(r)
			twice := v.bytes
			v.apply(&kgo.Record{Key: r.Key})

			left := 0
			for context := range v.contexts {
				left += contextOverhead + len(context)
			}
			if once < left+len(long) || twice != once || v.bytes != left {
				t.Errorf("a %s of %.10s takes %d bytes, then %d, and %d when it is deleted", name, subject, once, twice, v.bytes)
			}
		}
	}
}
