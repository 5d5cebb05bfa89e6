package broker

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/penstockio/penstock/broker/internal/kafka"
)

// Listener is an address that the broker listens on, or one that it advertises to clients. An advertised address
// belongs to the listener with the same name.
type Listener struct {
	Name string
	Host string // "": all addresses of this machine; advertised: this machine's name
	Port int    // 0: any free port; advertised: the port that the listener is bound to
}

// Address returns host:port.
func (l Listener) Address() string { return net.JoinHostPort(l.Host, strconv.Itoa(l.Port)) }

// defaultListener is the name of a listener that is given as host:port alone.
const defaultListener = "PLAINTEXT"

// ParseListeners parses a list of listeners in Kafka's form: NAME://host:port, separated by commas. One of them may
// be given as host:port alone, which names it PLAINTEXT.
func ParseListeners(list string) ([]Listener, error) {
	var listeners []Listener
	seen := map[string]bool{}
	for item := range strings.SplitSeq(list, ",") {
		item = strings.TrimSpace(item)
		if item == "" {
			continue
		}

		name, address, hasName := strings.Cut(item, "://")
		if !hasName {
			name, address = defaultListener, item
		}
		host, portText, err := net.SplitHostPort(address)
		if err != nil {
			return nil, fmt.Errorf("reading listener %q: want host:port or NAME://host:port: %w", item, err)
		}
		port, err := strconv.ParseUint(portText, 10, 16)
		if err != nil {
			return nil, fmt.Errorf("reading listener %q: port %q is not a number up to 65535", item, portText)
		}

		name = strings.ToUpper(name)
		if seen[name] {
			return nil, fmt.Errorf("reading listener %q: there are two listeners named %s", item, name)
		}
		seen[name] = true
		listeners = append(listeners, Listener{Name: name, Host: host, Port: int(port)})
	}
	return listeners, nil
}

// boundListener is a listener with its socket.
type boundListener struct {
	Listener
	key    string // of its address; empty if it is one of broker.listeners
	socket net.Listener
	served *kafka.Listener // how its clients log in
}

// listen binds all listeners, or none if one fails.
func listen(listeners []Listener) ([]boundListener, error) {
	var bound []boundListener
	for _, l := range listeners {
		socket, err := net.Listen("tcp", l.Address())
		if err == nil {
			bound = append(bound, boundListener{Listener: l, socket: socket})
			continue
		}

		for _, b := range bound {
			b.socket.Close()
		}
		if errors.Is(err, syscall.EADDRINUSE) {
			return nil, fmt.Errorf("listening on %s (broker listener %s): another process uses this address; "+
				"stop it or choose another port in broker.listeners: %w", l.Address(), l.Name, err)
		}
		return nil, fmt.Errorf("listening on %s (broker listener %s): %w", l.Address(), l.Name, err)
	}
	return bound, nil
}

func (b *Broker) closeListeners() {
	for _, l := range b.allListeners() {
		l.socket.Close()
	}
}

// allListeners returns the listeners of all protocols.
func (b *Broker) allListeners() []boundListener {
	all := slices.Clip(b.listeners)
	for _, l := range b.others {
		all = append(all, l.boundListener)
	}
	return all
}

// drainServers drains the servers of all protocols at the same time.
func (b *Broker) drainServers(ctx context.Context) error {
	drained := make(chan error)
	for _, l := range b.others {
		go func() { drained <- l.server.Drain(ctx) }()
	}

	err := b.server.Drain(ctx)
	for range b.others {
		err = errors.Join(err, <-drained)
	}
	return err
}

// advertisedEndpoints returns the address that clients of each listener are told to connect to, by the listener's name.
func advertisedEndpoints(listeners []boundListener, advertised []Listener) (map[string]kafka.Endpoint, error) {
	advertisedByName := map[string]Listener{}
	for _, a := range advertised {
		if !slices.ContainsFunc(listeners, func(l boundListener) bool { return l.Name == a.Name }) {
			return nil, fmt.Errorf("broker.advertised.listeners names %s, which broker.listeners does not have", a.Name)
		}
		advertisedByName[a.Name] = a
	}

	endpoints := map[string]kafka.Endpoint{}
	for _, l := range listeners {
		address, isAdvertised := advertisedByName[l.Name]
		if !isAdvertised {
			address = l.Listener
		}

		host, err := reachableHost(address)
		if err != nil {
			return nil, err
		}
		port := address.Port
		if port == 0 {
			port = l.socket.Addr().(*net.TCPAddr).Port
		}
		endpoints[l.Name] = kafka.Endpoint{Host: host, Port: int32(port)}
	}
	return endpoints, nil
}

// reachableHost returns the host of a listener. No client can connect to a host that stands for all addresses, so the
// name of this machine replaces it.
func reachableHost(l Listener) (string, error) {
	ip := net.ParseIP(l.Host)
	isEveryAddress := l.Host == "" || ip != nil && ip.IsUnspecified()
	if !isEveryAddress {
		return l.Host, nil
	}

	name, err := os.Hostname()
	if err != nil {
		return "", fmt.Errorf("listener %s has no host that clients could connect to, and this machine has no name: "+
			"set a host in broker.advertised.listeners: %w", l.Name, err)
	}
	return name, nil
}

// inProcessEndpoint is what a broker without listeners advertises, since Kafka's protocol demands an address. Nothing
// listens there: clients in this process use Dial for it.
var inProcessEndpoint = kafka.Endpoint{Host: "penstock.internal", Port: 9092}

// endpoint returns the advertised address of a listener. Connections of Dial have no listener, and get the address of
// the first one.
func (b *Broker) endpoint(listener string) kafka.Endpoint {
	if endpoint, ok := b.endpoints[listener]; ok {
		return endpoint
	}
	if len(b.listeners) > 0 {
		return b.endpoints[b.listeners[0].Name]
	}
	return inProcessEndpoint
}

func endpointAddress(e kafka.Endpoint) string {
	return net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port)))
}

// Addr returns the address that the first listener is bound to, with its actual port. Without listeners it is "".
func (b *Broker) Addr() string {
	if len(b.listeners) == 0 {
		return ""
	}
	return b.listeners[0].socket.Addr().String()
}

// AdvertisedAddr returns the address that the broker tells clients of the first listener, and those of Dial, to
// connect to.
func (b *Broker) AdvertisedAddr() string { return endpointAddress(b.endpoint("")) }
