package batch

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"
	"time"
)

// DeliverAtHeader is the header with which a producer says that share groups must not deliver a record before a time.
// Its value is the time in Unix ms, as decimal digits.
const DeliverAtHeader = "penstock.deliver.at"

// MaxDelay is how far ahead the time of a DeliverAtHeader may be.
const MaxDelay = 40 * 24 * time.Hour

// parseDeliverAt returns the value of a DeliverAtHeader, or -1 if it is no time.
func parseDeliverAt(value []byte) int64 {
	ms, err := strconv.ParseUint(string(value), 10, 63)
	if err != nil {
		return -1
	}
	return int64(ms)
}

// checkDeliverAt returns an error if a record can't have a Meta.DeliverAt.
func checkDeliverAt(ms int64) error {
	switch {
	case ms == 0:
		return nil
	case ms < 0:
		return errors.New("its header " + DeliverAtHeader + " must be a time in Unix milliseconds, as decimal digits")
	case ms > time.Now().Add(MaxDelay).UnixMilli():
		return fmt.Errorf("its header %s=%d is more than %d days ahead; the time must be in Unix milliseconds",
			DeliverAtHeader, ms, MaxDelay/(24*time.Hour))
	}
	return nil
}

// MayHaveDeliverAt reports whether it is worth to walk through a batch in search of a DeliverAtHeader.
func (b Batch) MayHaveDeliverAt() bool {
	return b.Codec() != None || bytes.Contains(b, []byte(DeliverAtHeader))
}
