package login

import (
	"context"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestGuessesWaitBehindTheLoginsOfOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var queue turns
		var order []string
		try := func(ctx context.Context, name, network string, isKnown bool) {
			go func() {
				if queue.take(ctx, netip.MustParsePrefix(network), isKnown) == nil {
					order = append(order, name)
					queue.end()
				}
			}()
			synctest.Wait()
		}
		leaving, leave := context.WithCancel(t.Context())

		for range 3 {
			try(t.Context(), "guess", "10.0.0.1/32", false)
		}
		try(leaving, "gone", "10.0.0.2/32", false)
		try(t.Context(), "new", "10.0.0.3/32", false)
		try(t.Context(), "known", "10.0.0.4/32", true)
		leave()
		synctest.Wait()
		queue.end()
		synctest.Wait()

		if want := []string{"known", "guess", "new", "guess", "guess"}; !slices.Equal(order, want) || queue.free != 1 {
			t.Errorf("the order is %v, and %d turns are free", order, queue.free)
		}
	})
}

func TestOnlyWrongPasswordsCountAgainstTheirNetwork(t *testing.T) {
	a := newAuthenticator(t, Config{}, nil)
	own := from
	own.Address = netip.MustParseAddr("10.9.9.9")
	hashing.attempts, hashing.clearedAt = map[netip.Prefix]int{}, time.Now()

	_, wrong := a.Password(t.Context(), own, "PLAIN", "ann", "guess")
	_, right := a.Password(t.Context(), own, "PLAIN", "ann", "ann-secret")

	if n := hashing.attempts[netip.PrefixFrom(own.Address, 32)]; wrong == nil || right != nil || n != 1 {
		t.Errorf("got %v and %v, and %d attempts count", wrong, right, n)
	}
}
