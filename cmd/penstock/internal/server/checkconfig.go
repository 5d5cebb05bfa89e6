package server

import (
	"errors"

	"github.com/penstockio/penstock/broker"
	"github.com/penstockio/penstock/rest"
	"github.com/penstockio/penstock/worker"
)

// checkNode returns what keeps a node from starting with its settings. It opens no port, connects to no broker and
// writes no file, so it can run beside the process that the node is to replace.
func checkNode(s *Settings, p parts) (err error) {
	resolved, err := s.resolveReferences()
	if err != nil {
		return err
	}
	defer func() { err = resolved.HideInError(err) }()

	n, err := newNode(s, p)
	if err != nil {
		return err
	}
	if err := n.openListeners(p, rest.Unopened); err != nil {
		return err
	}
	if err := n.checkOpenListeners(); err != nil && n.security.BootstrapUser == "" {
		n.log.Warn("unless users were created before, the start will be refused", "reason", err)
	}

	problems := []error{n.readRESTSecurity()}
	if p.broker {
		problems = append(problems, n.checkBroker())
	}
	if p.worker {
		problems = append(problems, n.checkWorker())
	}
	return errors.Join(problems...)
}

func (n *node) checkBroker() error {
	cfg, err := n.brokerConfig()
	if err != nil {
		return err
	}
	return broker.Check(cfg, n.log)
}

func (n *node) checkWorker() error {
	if _, err := n.advertisedListener(); err != nil {
		return err
	}
	cfg, err := worker.ParseConfig(n.settings.values)
	if err != nil {
		return err
	}
	return worker.Check(cfg, n.log)
}
