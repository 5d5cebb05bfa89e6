package server

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/broker"
	"github.com/penstockio/penstock/rest/alerts"
	"github.com/penstockio/penstock/worker"
)

// parts says which parts of Penstock a node runs.
type parts struct {
	broker, worker bool

	hasSmallRequests bool // its clients send a request for each message, which leaves much garbage; see tuneMemory
}

var (
	serverParts = parts{broker: true, worker: true}
	brokerParts = parts{broker: true}
	workerParts = parts{worker: true}
)

// nodeFlag is a flag that stands for a configuration key.
type nodeFlag struct {
	name, key string
	doc       string
	isFor     func(parts) bool // which nodes have it; nil: all
}

const (
	rocketMQListenKey = "broker.rocketmq.listen"
	rocketMQListenDoc = "address for the clients of RocketMQ 5, such as 127.0.0.1:8081 (default: none)"

	nameServerListenKey = "broker.namesrv.listen"
	nameServerListenDoc = "address of the name server for RocketMQ's classic clients, such as 127.0.0.1:9876 (default: none)"

	mqttListenKey = "broker.mqtt.listen"
	mqttListenDoc = "address for MQTT clients over TCP, TLS and WebSocket, such as 127.0.0.1:1883 (default: none)"
	mqttMapDoc    = "which topics have the messages of MQTT clients, such as 'devices/#=>devices'"

	amqpListenKey = "broker.amqp.listen"
	amqpListenDoc = "address for the clients of RabbitMQ (AMQP 0-9-1), such as 127.0.0.1:5672 (default: none)"
)

var nodeFlags = []nodeFlag{
	{
		name:  "data-dir",
		key:   "data-dir",
		doc:   "folder of the broker's data (default ./penstock-data)",
		isFor: func(p parts) bool { return p.broker },
	},
	{
		name:  "broker-listen",
		key:   "broker.listeners",
		doc:   "address of the broker (default 127.0.0.1:9092)",
		isFor: func(p parts) bool { return p.broker },
	},
	{
		name:  "rocketmq-listen",
		key:   rocketMQListenKey,
		doc:   rocketMQListenDoc,
		isFor: func(p parts) bool { return p.broker },
	},
	{
		name:  "namesrv-listen",
		key:   nameServerListenKey,
		doc:   nameServerListenDoc,
		isFor: func(p parts) bool { return p.broker },
	},
	{
		name:  "amqp-listen",
		key:   amqpListenKey,
		doc:   amqpListenDoc,
		isFor: func(p parts) bool { return p.broker },
	},
	{
		name:  "mqtt-listen",
		key:   mqttListenKey,
		doc:   mqttListenDoc,
		isFor: func(p parts) bool { return p.broker },
	},
	{
		name:  "mqtt-topic-map",
		key:   "broker.mqtt.topic.map",
		doc:   mqttMapDoc,
		isFor: func(p parts) bool { return p.broker },
	},
	{
		name: "join",
		key:  "join",
		doc: "run only a worker, which joins an existing group; `host:port` is the address of the group's broker, " +
			"which may be another penstock server",
		isFor: func(p parts) bool { return p == serverParts },
	},
	{
		name:  "bootstrap-servers",
		key:   "bootstrap.servers",
		doc:   "some brokers of the Kafka cluster, host:port, comma separated",
		isFor: func(p parts) bool { return !p.broker },
	},
	{
		name:  "plugin-path",
		key:   "plugin.path",
		doc:   "the only folders of plugins, comma separated (default: plugin.path, the folder plugins next to this program, and its own)",
		isFor: func(p parts) bool { return p.worker },
	},
	{
		name:  "rest-listen",
		key:   "listeners",
		doc:   "address of the REST API (default 127.0.0.1:8083)",
		isFor: func(p parts) bool { return p.worker },
	},
	{
		name:  "rest-listen",
		key:   "listeners",
		doc:   "address that serves /health and /metrics (default: none)",
		isFor: func(p parts) bool { return !p.worker },
	},
	{
		name: "log-level",
		key:  "log.level",
		doc: "trace, debug, info, warn, error or off (default info); " +
			"PUT /admin/loggers/{logger} changes it while the worker runs",
	},
	{
		name: "log-format",
		key:  "log.format",
		doc:  "text or json (default text)",
	},
	{
		name: "shutdown-timeout",
		key:  "shutdown.timeout",
		doc:  "time to stop cleanly, e.g. 30s (default 30s)",
	},
}

// Commands returns the commands of this package, to be added to the root command.
func Commands() []*cobra.Command {
	return []*cobra.Command{
		nodeCommand("server", "Run broker, worker and REST API in one process", serverParts),
		nodeCommand("broker", "Run the broker alone", brokerParts),
		nodeCommand("worker", "Run a worker that uses a Kafka cluster or a penstock broker", workerParts),
	}
}

// nodeCommand returns the command that runs a node with the given parts.
func nodeCommand(use, short string, p parts) *cobra.Command {
	command := &cobra.Command{Use: use, Short: short}
	command.Args = func(command *cobra.Command, args []string) error {
		if len(args) == 1 && strings.HasSuffix(strings.ToLower(args[0]), ".properties") { // as for Kafka's scripts
			return fmt.Errorf("a file with properties is given as --config %s", args[0])
		}
		return cobra.NoArgs(command, args)
	}
	file := command.Flags().String("config", "",
		"configuration file, .properties or .yaml; each setting is also an environment variable PENSTOCK_…")
	printConfig := command.Flags().Bool("print-config", false,
		"print the configuration with where each value comes from, check it, and end; secrets are hidden")
	for _, flag := range nodeFlags {
		if flag.isFor == nil || flag.isFor(p) {
			command.Flags().String(flag.name, "", flag.doc)
		}
	}

	command.RunE = func(*cobra.Command, []string) error {
		s, err := LoadSettings(*file, os.Environ(), givenFlags(command), KnownKeys())
		if err != nil {
			return err
		}

		// A server that joins a group runs only a worker, which uses the broker of that group.
		p := p
		if address := s.Get("join", ""); address != "" && p == serverParts {
			if err := s.join(address); err != nil {
				return err
			}
			p = workerParts
		}

		if *printConfig {
			if err := s.print(command.OutOrStdout(), p); err != nil {
				return err
			}
			return checkNode(s, p)
		}
		ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
		defer stop()
		return runNode(ctx, s, p)
	}
	return command
}

// givenFlags returns the values of the flags that the user has given, by their configuration keys.
func givenFlags(command *cobra.Command) map[string]string {
	values := map[string]string{}
	for _, flag := range nodeFlags {
		if given := command.Flags().Lookup(flag.name); given != nil && given.Changed {
			values[flag.key] = given.Value.String()
		}
	}
	return values
}

// KnownKeys returns all configuration keys that a node may have, except those that begin with one of openPrefixes.
func KnownKeys() []string {
	keys := []string{"broker.advertised.listeners", "broker.backup.dirs"}
	for _, flag := range nodeFlags {
		keys = append(keys, flag.key)
	}
	for _, key := range slices.Concat(worker.Keys(), alerts.Keys()) {
		keys = append(keys, key.Name)
	}
	for _, key := range broker.Keys {
		keys = append(keys, "broker."+key.Name)
	}
	for _, key := range broker.SecurityKeys {
		keys = append(keys, "broker."+key)
	}
	return append(keys, restSecurityKeys()...)
}
