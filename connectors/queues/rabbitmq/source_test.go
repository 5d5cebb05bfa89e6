package rabbitmq

import (
	"testing"
	"time"

	"github.com/rabbitmq/amqp091-go"
)

func TestTimestampsMayCountSecondsOrMilliseconds(t *testing.T) {
	want := time.Unix(1_700_000_000, 0)
	for sent, want := range map[int64]time.Time{want.Unix(): want, want.UnixMilli(): want, want.UnixNano(): {}} {
		if got := timeOf(time.Unix(sent, 0)); !got.Equal(want) {
			t.Errorf("%d is %v, want %v", sent, got, want)
		}
	}
}

func TestTypedHeadersBecomePlainText(t *testing.T) {
	for value, want := range map[any]string{amqp091.Decimal{Scale: 2, Value: -150}: "-1.50", time.Unix(0, 0): "1970-01-01T00:00:00Z", 7: "7"} {
		if got := headerText(value); got != want {
			t.Errorf("%v is %s, want %s", value, got, want)
		}
	}
}
