package outage

import (
	"context"
	"errors"
	"net"
	"net/url"
	"testing"
	"time"
)

func TestPausesAreRoundedUp(t *testing.T) {
	for pause, want := range map[time.Duration]string{-time.Second: "10s", 10 * time.Second: "10s", 12800 * time.Millisecond: "20s"} {
		if got := Describe(errors.New("busy"), pause); got != "the next attempt (within "+want+"): busy" {
			t.Errorf("a pause of %s gives %q", pause, got)
		}
	}
}

func TestOnlyTheURLOfARequestIsLeftOut(t *testing.T) {
	const address = "https://user:secret@lake:8181/v1/a%1Fb?token=secret"
	const away = "the server lake:8181 is not available: "
	proxy := &net.OpError{Op: "proxyconnect", Net: "tcp", Err: errors.New("refused")}
	invalid := &url.Error{Op: "parse", URL: "http://lake/%zz", Err: url.EscapeError("%zz")}

	for err, want := range map[error]string{
		&url.Error{Op: "Get", URL: address, Err: context.DeadlineExceeded}: away + "context deadline exceeded",
		&url.Error{Op: "Get", URL: address, Err: proxy}:                    away + "proxyconnect tcp: refused",

		invalid: invalid.Error(),
	} {
		if got := WithoutURL(err); got.Error() != want || !errors.Is(got, err) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
