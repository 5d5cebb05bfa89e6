package server

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/penstockio/penstock/broker"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/rest"
	"github.com/penstockio/penstock/runtime/kafka"
)

// readRESTConfig sets n.restConfig, except for the listeners, their security, the worker's id and the schema registry.
func (n *node) readRESTConfig() (err error) {
	values := n.settings.values
	n.restConfig = rest.Config{
		Log:        n.log.With("logger", "rest"),
		Metrics:    n.metrics,
		Registerer: n.metrics,
		Levels:     n.levels,
		Logs:       n.logRing,

		HidesConsole: strings.EqualFold(strings.TrimSpace(values["console.enable"]), "false"),
		CrossOrigin: rest.CrossOrigin{
			Origins: kafka.SplitList(values["access.control.allow.origin"]),
			Methods: kafka.SplitList(strings.ToUpper(values["access.control.allow.methods"])),
		},
	}

	if n.restConfig.CrossOrigin.Patterns, err = rest.OriginPatterns(n.restConfig.CrossOrigin.Origins); err != nil {
		return err
	}
	n.restConfig.Headers, err = rest.ParseHeaders(values["response.http.headers.config"])
	return err
}

// openListeners opens the listeners of the REST interface, and adds them to n.restConfig. A node without a worker has a
// listener only if one is configured.
func (n *node) openListeners(p parts, listen func(addresses string) ([]net.Listener, error)) (err error) {
	defaultAddress := ""
	if p.worker {
		defaultAddress = defaultRESTListener
	}
	if addresses := n.settings.Get("listeners", defaultAddress); addresses != "" && !n.settings.lacksRESTListener {
		if n.restConfig.Listeners, err = listen(addresses); err != nil {
			return err
		}
	}

	// Without admin.listeners, /admin is served with everything else. With an empty value it is not served at all.
	addresses, isGiven := n.settings.values["admin.listeners"]
	n.restConfig.SeparateAdmin = isGiven && p.worker
	if n.restConfig.SeparateAdmin && strings.TrimSpace(addresses) != "" {
		if n.restConfig.AdminListeners, err = listen(addresses); err != nil {
			return fmt.Errorf("admin.listeners: %w", err)
		}
	}
	return nil
}

// checkProtections returns an error if a key asks for a protection that does not exist here. The broker checks the keys
// that begin with "broker." when it is opened. But in Kafka's server.properties the keys have no such prefix, and users
// may copy them as they are. So they are also checked without it.
func (s *Settings) checkProtections(p parts) error {
	switch classes := strings.TrimSpace(s.values["rest.extension.classes"]); {
	case strings.Contains(classes, "BasicAuthSecurityRestExtension"):
		return fmt.Errorf("rest.extension.classes=%s: Java classes can't be loaded, and basic logins are built in. Replace the setting by "+
			"rest.authentication=basic, %s, and create the others with penstock user create", classes, access.FirstUserAdvice)
	case classes != "":
		return fmt.Errorf("rest.extension.classes=%s: Java classes can't be loaded. Remove the setting. If the class is to authenticate "+
			"callers, use rest.authentication; see docs/operation/security.md", classes)
	}

	if !p.broker {
		return nil
	}
	return broker.CheckUnprefixed(s.values)
}

// listenerAddresses returns the TCP addresses that the node listens on.
func (n *node) listenerAddresses() (bound []netip.AddrPort) {
	var addresses []net.Addr
	for _, listener := range slices.Concat(n.restConfig.Listeners, n.restConfig.AdminListeners) {
		addresses = append(addresses, listener.Addr())
	}
	if n.broker != nil {
		addresses = append(addresses, n.broker.Addrs()...)
	}

	for _, address := range addresses {
		if tcp, isTCP := address.(*net.TCPAddr); isTCP {
			bound = append(bound, tcp.AddrPort())
		}
	}
	return bound
}
