package server

import (
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"

	"github.com/penstockio/penstock/broker"
)

// join changes the settings of a server to those of a worker that uses the broker at an address. If the address has no
// port, it is 9092. Settings for a broker of the server's own are refused.
func (s *Settings) join(address string) error {
	if _, _, err := net.SplitHostPort(address); err != nil {
		address = net.JoinHostPort(strings.Trim(address, "[]"), "9092")
	}
	host, port, err := net.SplitHostPort(address)
	if err != nil || host == "" || port == "" || strings.ContainsAny(address, "/, ") {
		return fmt.Errorf("join=%s (from %s): name one broker of the group as host:port",
			s.values["join"], s.origins["join"])
	}

	var brokerKeys []string
	for key := range s.values {
		if key == "data-dir" || strings.HasPrefix(key, "broker.") {
			brokerKeys = append(brokerKeys, key)
		}
	}
	if len(brokerKeys) > 0 {
		key := slices.Min(brokerKeys)
		return fmt.Errorf("join=%s (from %s) starts a worker without a broker, "+
			"but %s is set (from %s): leave one of them out",
			s.values["join"], s.origins["join"], key, s.origins[key])
	}

	if configured := s.Get("bootstrap.servers", ""); configured != "" && configured != address {
		return fmt.Errorf("join=%s (from %s) and bootstrap.servers=%s (from %s) name two clusters: leave one of them out",
			s.values["join"], s.origins["join"], configured, s.origins["bootstrap.servers"])
	}
	s.values["bootstrap.servers"], s.origins["bootstrap.servers"] = address, s.origins["join"]
	s.hasJoined = true
	return nil
}

// checkBootstrapServers returns an error if a server is told to use another broker than its own. Its worker would write to the
// local disk, while the user believes that it writes to that cluster.
func (s *Settings) checkBootstrapServers(p parts, log *slog.Logger) error {
	servers := s.Get("bootstrap.servers", "")
	if p != serverParts || servers == "" {
		return nil
	}

	own, _ := broker.ParseListeners(s.Get("broker.listeners", defaultBrokerListeners)) // the broker reports a mistake
	named, err := broker.ParseListeners(servers)
	isOwn := func(l broker.Listener) bool {
		isSamePort := l.Port == named[0].Port
		return isSamePort && slices.Contains([]string{l.Host, "localhost", "127.0.0.1"}, named[0].Host)
	}
	if err == nil && len(named) == 1 && slices.ContainsFunc(own, isOwn) {
		log.Warn("bootstrap.servers has no effect: penstock server uses the broker inside it. For a Kafka cluster, " +
			"run penstock worker")
		return nil
	}

	return fmt.Errorf("bootstrap.servers=%s (from %s): penstock server uses the broker inside it, and would write nothing "+
		"to that cluster. Run penstock worker with this configuration, or remove the setting", servers, s.origins["bootstrap.servers"])
}
