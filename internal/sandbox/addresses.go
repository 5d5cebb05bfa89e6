package sandbox

import (
	"net"
	"net/netip"
	"slices"
	"syscall"

	"github.com/penstockio/penstock/internal/grants"
)

// metadataServices hand out the credentials of a machine, a container or a pod.
var metadataServices = []netip.Prefix{
	netip.MustParsePrefix("169.254.169.254/32"), // most clouds
	netip.MustParsePrefix("169.254.169.252/32"), // Google Kubernetes Engine
	netip.MustParsePrefix("169.254.170.0/24"),   // Amazon ECS and EKS
	netip.MustParsePrefix("fd00:ec2::/32"),      // Amazon EC2 and EKS
	netip.MustParsePrefix("fd20:ce::254/128"),   // Google Compute Engine
	netip.MustParsePrefix("168.63.129.16/32"),   // Azure
	netip.MustParsePrefix("100.100.100.200/32"), // Alibaba Cloud
	netip.MustParsePrefix("192.0.0.192/32"),     // Oracle Cloud
}

// CheckAddress returns a [*grants.Refusal] if a tenant may not connect to an address. It opens no connection.
func (p *Policy) CheckAddress(to netip.AddrPort) error {
	const dnsPort = 53
	address := to.Addr().Unmap().WithZone("")

	var resource grants.Resource
	switch {
	case p.denies(grants.Listeners) && p.isOwnListener(address, to.Port()):
		resource = grants.Listeners
	case to.Port() == dnsPort || to.Port() == 0:
		// Clouds have their name servers at such addresses. Resolvers also connect to these ports, without sending anything,
		// to sort the addresses of a name.
		return nil
	case slices.ContainsFunc(metadataServices, func(r netip.Prefix) bool { return r.Contains(address) }):
		resource = grants.CloudIdentity
	case address.IsLinkLocalUnicast() || address.IsLinkLocalMulticast():
		resource = grants.LinkLocal
	}

	if resource == "" || !p.denies(resource) {
		return nil
	}
	return &grants.Refusal{Resource: resource, Target: netip.AddrPortFrom(address, to.Port()).String()}
}

// Control is [Policy.CheckAddress] for [net.Dialer.Control], which gets each address of a name just before it is used.
func (p *Policy) Control(_, address string, _ syscall.RawConn) error {
	to, err := netip.ParseAddrPort(address)
	if err != nil {
		return err
	}
	return p.CheckAddress(to)
}

func (p *Policy) isOwnListener(address netip.Addr, port uint16) bool {
	if p.Listeners == nil {
		return false
	}

	return slices.ContainsFunc(p.Listeners(), func(listener netip.AddrPort) bool {
		switch bound := listener.Addr().Unmap().WithZone(""); {
		case listener.Port() != port:
			return false
		case bound == address || address.IsUnspecified(): // a connection to 0.0.0.0 goes to this machine
			return true
		default:
			return bound.IsUnspecified() && isOfThisMachine(address)
		}
	})
}

func isOfThisMachine(address netip.Addr) bool {
	if address.IsLoopback() {
		return true
	}

	own, err := net.InterfaceAddrs()
	return err != nil || slices.ContainsFunc(own, func(a net.Addr) bool {
		network, isIP := a.(*net.IPNet)
		return isIP && network.IP.Equal(address.AsSlice())
	})
}
