package kafkaconnect

import (
	"errors"
	"testing"
)

func TestTheDefaultCapabilitiesAreWellFormed(t *testing.T) {
	if err := errors.Join(sink.Check(), source.Check()); err != nil {
		t.Error(err)
	}
}
