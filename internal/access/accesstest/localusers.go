package accesstest

import (
	"errors"
	"net"
	"os"
	"sync/atomic"
	"testing"

	"github.com/penstockio/penstock/internal/localuser"
)

// GuardAgainstAll returns a guard for which each client is another user of the machine.
func GuardAgainstAll() *localuser.Guard {
	var wasTried atomic.Bool
	guard, _ := localuser.NewGuard(nil, func(net.Conn) (int, error) {
		if !wasTried.Swap(true) { // the first connection is the guard's own
			return os.Geteuid(), nil
		}
		return os.Geteuid() + 1, nil
	})
	return guard
}

// GuardWithToken returns the guard of a system that can't tell who a client is. The test gets a home folder for its tokens.
func GuardWithToken(t testing.TB) *localuser.Guard {
	t.Setenv("HOME", t.TempDir())
	t.Setenv("XDG_CONFIG_HOME", "")
	guard, _ := localuser.NewGuard(nil, func(net.Conn) (int, error) { return 0, errors.ErrUnsupported })
	return guard
}

// WriteToken writes the token of a guard for an address, and returns it.
func WriteToken(t testing.TB, guard *localuser.Guard, address string) string {
	t.Helper()
	if _, err := guard.WriteTokens([]string{address}); err != nil {
		t.Fatal(err)
	}
	token, _ := localuser.FindToken(address)
	return token
}
