package webhook

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// AllowlistKey is the worker's setting.
const AllowlistKey = "bus.webhook.allowed"

// Allowlist has the hosts that webhooks may call. The zero value allows none.
//
// A URL with a name needs an entry for that name. Unless the name leads to a public address, the address needs an entry
// too. A URL with an address always does.
type Allowlist struct{ entries []allowed }

// allowed is an entry of the list.
type allowed struct {
	name      string       // may be * or begin with "*."; "" for addresses
	addresses netip.Prefix // not valid for a name
	port      uint16       // 0: any
}

var hostName = regexp.MustCompile(`^(\*|(\*\.)?[a-z0-9_-]+(\.[a-z0-9_-]+)*)$`)

// ParseAllowlist parses names and addresses, each with or without a port, and ranges of addresses.
func ParseAllowlist(entries []string) (list Allowlist, _ error) {
	for _, text := range entries {
		entry, isValid := parseEntry(strings.ToLower(strings.TrimSpace(text)))
		if !isValid {
			return list, fmt.Errorf("%s: %.100q is none of hooks.example.com, *.example.com, 10.0.0.7:8080 and 10.0.0.0/8",
				AllowlistKey, text)
		}
		list.entries = append(list.entries, entry)
	}
	return list, nil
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
func (l Allowlist) CheckURL(text string) error {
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

func (l Allowlist) checkHost(host string, port uint16) error {
	if address, err := netip.ParseAddr(host); err == nil {
		return l.Check(host, netip.AddrPortFrom(address, port))
	}

	name := strings.TrimSuffix(strings.ToLower(host), ".")
	for _, e := range l.entries {
		suffix, isWildcard := strings.CutPrefix(e.name, "*")
		isNamed := e.name != "" && e.name == name || isWildcard && strings.HasSuffix(name, suffix)
		if isNamed && e.allowsPort(port) {
			return nil
		}
	}
	return notListed(host, port)
}

// Check returns an error unless a webhook whose URL has a host may connect to an address. It opens no connection.
func (l Allowlist) Check(host string, to netip.AddrPort) error {
	address := to.Addr()
	if !address.IsValid() || address.Zone() != "" || isIn(forbidden, address) {
		return fmt.Errorf("webhooks never call %s: it is link-local, reserved, or a cloud's metadata service", address)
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
	return notListed(address.String(), to.Port())
}

func (e allowed) allowsPort(port uint16) bool { return e.port == 0 || e.port == port }

func notListed(host string, port uint16) error {
	return fmt.Errorf("webhooks may not call %.300s: add it to %s in the configuration of all workers",
		net.JoinHostPort(host, strconv.Itoa(int(port))), AllowlistKey)
}

// DialContext connects to a host and a port, if the list allows the address that the host has at this moment.
func (l Allowlist) DialContext(ctx context.Context, network, hostPort string) (net.Conn, error) {
	if err := l.CheckURL("http://" + hostPort); err != nil { // a name that is not listed is not even looked up
		return nil, err
	}

	host, _, _ := net.SplitHostPort(hostPort) // it has passed as part of a URL
	dialer := net.Dialer{Timeout: 30 * time.Second, Control: func(_, resolved string, _ syscall.RawConn) error {
		to, err := netip.ParseAddrPort(resolved)
		if err != nil {
			return err
		}
		return l.Check(host, to)
	}}
	return dialer.DialContext(ctx, network, hostPort)
}
