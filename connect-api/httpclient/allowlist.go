package httpclient

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

const (
	// TenantAllowlistKey is the worker's setting with the hosts that the connectors of tenants may call.
	TenantAllowlistKey = "tenant.http.allowed"

	// TenantAllowlistVariable has the entries of that setting, separated by commas, in the environment of a plugin process
	// that works for a tenant. It is not set if the process may call any host.
	TenantAllowlistVariable = "PENSTOCK_ALLOWED_HOSTS"
)

// ErrNotAllowed is wrapped by the error for a host that an [Allowlist] refuses. Repeating the request does not help.
var ErrNotAllowed = errors.New("the host is not allowed")

// Allowlist has the hosts that may be called with URLs from users who are not trusted with the worker's network. A list
// without entries allows no host, and a nil list allows all. It is safe for concurrent use.
//
// A URL with a name needs an entry for that name. Unless the name leads to a public address, the address needs an entry
// too. A URL with an address always does. Each address is checked just before the connection is made, so a name can't be
// pointed elsewhere after it has passed.
type Allowlist struct {
	setting string
	texts   []string
	entries []allowed

	isOpen  bool                       // it allows all that exclude does not refuse
	exclude func(netip.AddrPort) error // may be nil
}

// allowed is an entry of the list.
type allowed struct {
	name      string       // may be * or begin with "*."; "" for addresses
	addresses netip.Prefix // not valid for a name
	port      uint16       // 0: any
}

var hostName = regexp.MustCompile(`^(\*|(\*\.)?[a-z0-9_-]+(\.[a-z0-9_-]+)*)$`)

// ParseAllowlist parses names and addresses, each with or without a port, and ranges of addresses. Errors name the
// worker's setting from which the entries come.
func ParseAllowlist(setting string, entries []string) (*Allowlist, error) {
	list := &Allowlist{setting: setting}
	for _, text := range entries {
		text = strings.ToLower(strings.TrimSpace(text))
		entry, isValid := parseEntry(text)
		if !isValid {
			return nil, fmt.Errorf("%s: %.100q is none of hooks.example.com, *.example.com, 10.0.0.7:8080 and 10.0.0.0/8",
				setting, text)
		}
		list.texts, list.entries = append(list.texts, text), append(list.entries, entry)
	}
	return list, nil
}

// TenantAllowlist returns the list that the worker has given to this plugin process, or nil if it has given none.
func TenantAllowlist() (*Allowlist, error) {
	text, isSet := os.LookupEnv(TenantAllowlistVariable)
	if !isSet {
		return nil, nil
	}
	return ParseAllowlist(TenantAllowlistKey, strings.FieldsFunc(text, func(r rune) bool { return r == ',' }))
}

// Environment returns the variables from which [TenantAllowlist] gets the list in another process.
func (l *Allowlist) Environment() []string {
	if l == nil || l.isOpen {
		return nil
	}
	return []string{TenantAllowlistVariable + "=" + strings.Join(l.texts, ",")}
}

// Excluding returns a list that also refuses the addresses for which check returns an error, even if they have an entry.
// l may be nil.
func (l *Allowlist) Excluding(check func(netip.AddrPort) error) *Allowlist {
	list := Allowlist{isOpen: true}
	if l != nil {
		list = *l
	}
	list.exclude = check
	return &list
}

func parseEntry(text string) (entry allowed, isValid bool) {
	if addresses, err := netip.ParsePrefix(text); err == nil {
		return allowed{addresses: addresses}, true
	}

	if host, port, err := net.SplitHostPort(text); err == nil {
		number, err := strconv.ParseUint(port, 10, 16)
		if err != nil || number == 0 {
			return entry, false
		}
		text, entry.port = host, uint16(number)
	}

	if address, err := netip.ParseAddr(text); err == nil {
		entry.addresses = netip.PrefixFrom(address, address.BitLen())
		return entry, true
	}
	entry.name = text
	return entry, hostName.MatchString(text)
}

var (
	// forbidden has the services of a cloud for its own machines, and the ranges that carry an IPv4 address inside.
	forbidden = prefixes("0.0.0.0/8", "169.254.0.0/16", "100.100.100.200/32", "168.63.129.16/32", "192.0.0.0/24",
		"224.0.0.0/3", "::/128", "::ffff:0:0/96", "64:ff9b::/96", "64:ff9b:1::/48", "2001::/32", "2002::/16",
		"fd00:ec2::/32", "fd20:ce::254/128", "fe80::/10", "ff00::/8")

	// private has what is not public besides loopback and the ranges of RFC 1918 and RFC 4193.
	private = prefixes("100.64.0.0/10", "198.18.0.0/15", "::/96", "fec0::/10")
)

func prefixes(texts ...string) (ranges []netip.Prefix) {
	for _, text := range texts {
		ranges = append(ranges, netip.MustParsePrefix(text))
	}
	return ranges
}

func isIn(ranges []netip.Prefix, address netip.Addr) bool {
	return slices.ContainsFunc(ranges, func(r netip.Prefix) bool { return r.Contains(address) })
}

// CheckURL returns an error for a URL that is refused whatever its name leads to. The error does not repeat the URL.
func (l *Allowlist) CheckURL(text string) error {
	if l == nil {
		return nil
	}

	u, err := url.Parse(text)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" {
		return errors.New("it must be a URL that begins with http:// or https://")
	}

	port := uint64(80)
	if u.Port() != "" {
		if port, err = strconv.ParseUint(u.Port(), 10, 16); err != nil {
			return errors.New("its port must be a number up to 65535")
		}
	} else if u.Scheme == "https" {
		port = 443
	}
	return l.checkHost(u.Hostname(), uint16(port))
}

func (l *Allowlist) checkHost(host string, port uint16) error {
	if address, err := netip.ParseAddr(host); err == nil {
		return l.checkAddress(host, netip.AddrPortFrom(address, port))
	}
	if l.isOpen {
		return nil
	}

	name := strings.TrimSuffix(strings.ToLower(host), ".")
	for _, e := range l.entries {
		suffix, isWildcard := strings.CutPrefix(e.name, "*")
		isNamed := e.name != "" && e.name == name || isWildcard && strings.HasSuffix(name, suffix)
		if isNamed && e.allowsPort(port) {
			return nil
		}
	}
	return l.notListed(host, port)
}

// checkAddress returns an error unless a request for a host may connect to an address. It opens no connection.
func (l *Allowlist) checkAddress(host string, to netip.AddrPort) error {
	if l.exclude != nil {
		if err := l.exclude(to); err != nil {
			return fmt.Errorf("%w: %w", ErrNotAllowed, err)
		}
	}
	if l.isOpen {
		return nil
	}

	address := to.Addr()
	if !address.IsValid() || address.Zone() != "" || isIn(forbidden, address) {
		return fmt.Errorf("%w: %s is link-local, reserved, or a cloud's metadata service", ErrNotAllowed, address)
	}

	if _, err := netip.ParseAddr(host); err != nil {
		isPublic := !address.IsLoopback() && !address.IsPrivate() && !isIn(private, address)
		if err := l.checkHost(host, to.Port()); err != nil || isPublic {
			return err
		}
	}

	for _, e := range l.entries {
		if e.addresses.Contains(address) && e.allowsPort(to.Port()) {
			return nil
		}
	}
	return l.notListed(address.String(), to.Port())
}

func (e allowed) allowsPort(port uint16) bool { return e.port == 0 || e.port == port }

func (l *Allowlist) notListed(host string, port uint16) error {
	return fmt.Errorf("%w: add %.300s to %s in the configuration of all workers",
		ErrNotAllowed, net.JoinHostPort(host, strconv.Itoa(int(port))), l.setting)
}

// Restrict makes a transport refuse the hosts that the list does not allow, also after a redirect. It replaces the
// transport's dialer, and must be called after its Proxy is set. A proxy must be listed too. The names behind a proxy are
// checked, but not their addresses, since the proxy looks those up. A nil list changes nothing.
func (l *Allowlist) Restrict(transport *http.Transport, connectTimeout time.Duration) {
	if l == nil {
		return
	}

	transport.DialContext = func(ctx context.Context, network, hostPort string) (net.Conn, error) {
		return l.dial(ctx, network, hostPort, connectTimeout)
	}
	if proxyFor := transport.Proxy; proxyFor != nil {
		transport.Proxy = func(request *http.Request) (*url.URL, error) {
			if err := l.CheckURL(request.URL.String()); err != nil {
				return nil, err
			}
			return proxyFor(request)
		}
	}
}

// dial connects to a host and a port, if the list allows the address that the host has at this moment.
func (l *Allowlist) dial(ctx context.Context, network, hostPort string, timeout time.Duration) (net.Conn, error) {
	if err := l.CheckURL("http://" + hostPort); err != nil { // a name that is not listed is not even looked up
		return nil, err
	}

	host, _, _ := net.SplitHostPort(hostPort) // it has passed as part of a URL
	dialer := net.Dialer{Timeout: timeout, Control: func(_, resolved string, _ syscall.RawConn) error {
		to, err := netip.ParseAddrPort(resolved)
		if err != nil {
			return err
		}
		return l.checkAddress(host, to)
	}}
	return dialer.DialContext(ctx, network, hostPort)
}
