package sandbox

import (
	"errors"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"testing"

	"github.com/penstockio/penstock/internal/grants"
)

// refusedResource returns the resource that an error names, or "".
func refusedResource(err error) grants.Resource {
	if refusal, isRefusal := errors.AsType[*grants.Refusal](err); isRefusal {
		return refusal.Resource
	}
	return ""
}

func TestAddressesAreRefusedUntilTheyAreGranted(t *testing.T) {
	listeners := func() []netip.AddrPort {
		return []netip.AddrPort{netip.MustParseAddrPort("127.0.0.1:8083"), netip.MustParseAddrPort("[::]:9092")}
	}

	for address, want := range map[string]grants.Resource{
		"169.254.169.254:80":          grants.CloudIdentity,
		"[::ffff:169.254.169.254]:80": grants.CloudIdentity,
		"[fd00:ec2::254]:80":          grants.CloudIdentity,
		"100.100.100.200:80":          grants.CloudIdentity,
		"169.254.1.1:5432":            grants.LinkLocal,
		"[fe80::1%eth0]:80":           grants.LinkLocal,
		"127.0.0.1:8083":              grants.Listeners,
		"0.0.0.0:8083":                grants.Listeners,
		"[::ffff:127.0.0.1]:8083":     grants.Listeners,
		"127.0.0.7:9092":              grants.Listeners,
		"[::1]:9092":                  grants.Listeners,

		"169.254.169.254:53": "",
		"127.0.0.1:5432":     "",
		"127.0.0.7:8083":     "",
		"203.0.113.7:9092":   "",
	} {
		others := slices.DeleteFunc(grants.All(), func(r grants.Resource) bool { return r == want })
		to := netip.MustParseAddrPort(address)

		for _, granted := range [][]grants.Resource{nil, others} {
			if err := (&Policy{Granted: granted, Listeners: listeners}).CheckAddress(to); refusedResource(err) != want {
				t.Errorf("%s with %v got %v, want a refusal of %q", address, granted, err, want)
			}
		}
		if err := (&Policy{Granted: []grants.Resource{want}, Listeners: listeners}).CheckAddress(to); err != nil {
			t.Errorf("%s is granted, but got %v", address, err)
		}
	}
}

func TestADialerIsStoppedBeforeItConnects(t *testing.T) {
	errWouldConnect := errors.New("the test's dialer never connects")
	dialer := net.Dialer{Control: func(network, address string, conn syscall.RawConn) error {
		if err := new(Policy).Control(network, address, conn); err != nil {
			return err
		}
		return errWouldConnect
	}}

	if _, err := dialer.DialContext(t.Context(), "tcp", "169.254.1.1:80"); refusedResource(err) != grants.LinkLocal {
		t.Errorf("a link-local address got %v", err)
	}
	if _, err := dialer.DialContext(t.Context(), "tcp", "203.0.113.7:80"); !errors.Is(err, errWouldConnect) {
		t.Errorf("another address got %v", err)
	}
}
