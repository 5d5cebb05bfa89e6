package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/broker"
	"github.com/penstockio/penstock/broker/disk"
	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/pipelineclient"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/providers"
	"github.com/penstockio/penstock/worker"
)

// localWorkerID is that of a worker without a listener.
const localWorkerID = "localhost:0"

// LocalServer is the server that penstock sync and penstock pipeline run in their own process.
type LocalServer struct{}

// AddFlags implements [pipelineclient.LocalServer].
func (LocalServer) AddFlags(command *cobra.Command, canListen bool) {
	flags := command.Flags()
	flags.String("config", "", "configuration `file` of the server that this command starts, as for penstock server")
	flags.String("plugin-path", "",
		"the only folders of plugins, comma separated "+
			"(default: plugin.path, the folder plugins next to this program, and its own)")
	flags.String("log-level", "", "trace, debug, info, warn, error or off (default off)")
	if canListen {
		flags.String("rest-listen", "",
			"address of the REST API and the console (default "+defaultRESTListener+", if it is free)")
		flags.String("broker-listen", "", "address of the broker (default "+defaultBrokerListeners+", if it is free)")
		flags.String(probeFlag, "",
			"address that serves only /health and /metrics, without a login, also in a standby (default: none)")
		flags.String("rocketmq-listen", "", rocketMQListenDoc)
		flags.String("namesrv-listen", "", nameServerListenDoc)
		flags.String("amqp-listen", "", amqpListenDoc)
		flags.String("mqtt-listen", "", mqttListenDoc)
		flags.String("mqtt-topic-map", "", mqttMapDoc)
	}
}

// Prepare implements [pipelineclient.LocalServer].
func (LocalServer) Prepare(command *cobra.Command, listens bool) (pipelineclient.PreparedServer, error) {
	address, _ := command.Flags().GetString(probeFlag) // only penstock sync has it
	if address == "" {
		return prepareLocal(command, listens, nil)
	}

	p := &probes{}
	prepared, err := prepareLocal(command, listens, p)
	run := prepared.Run
	prepared.Run = func(ctx context.Context) error { return p.serveDuring(ctx, address, run) }
	return prepared, err
}

func prepareLocal(command *cobra.Command, listens bool, p *probes) (pipelineclient.PreparedServer, error) {
	file, _ := command.Flags().GetString("config") // AddFlags has defined it
	s, err := LoadSettings(file, os.Environ(), givenFlags(command), KnownKeys())
	if err != nil {
		return pipelineclient.PreparedServer{}, err
	}
	s.values["log.level"] = s.Get("log.level", "off") // the command itself says what goes wrong
	s.addProvider("env", "EnvVarConfigProvider")
	s.addProvider("file", "FileConfigProvider")
	s.isLocal, s.runsOnce, s.probes = true, !listens, p
	s.isForOnePipeline = slices.Contains([]string{"sync", "plan", "copy"}, command.Name())
	s.keepsStartLock, s.notes = !s.isForOnePipeline, command.ErrOrStderr()

	if !listens {
		delete(s.values, "admin.listeners")
		delete(s.values, rocketMQListenKey)
		delete(s.values, nameServerListenKey)
		delete(s.values, mqttListenKey)
		delete(s.values, amqpListenKey)
	}
	s.lacksRESTListener, s.lacksBrokerListener = !listens, !listens
	s.giveUpUsedDefaultPorts()

	started, released := make(chan struct{}), make(chan struct{})
	var running *worker.Worker // both are set when started is closed
	var bundled *broker.Broker
	s.pipelinesReleased = released
	s.onStarted = func(w *worker.Worker, b *broker.Broker) {
		running, bundled = w, b
		close(started)
	}

	prepared := pipelineclient.PreparedServer{
		DataDir:       s.Get("data-dir", DefaultDataDir),
		Folder:        s.Get("data-dir", DefaultDataDir),
		Expect:        func(file api.Pipeline) { s.expectedPipeline = &file },
		Started:       started,
		StatusChanged: func() <-chan struct{} { return running.StatusChanged() },
		FreeSpace:     func(ctx context.Context) error { return bundled.FreeSpace(ctx) },
		Release:       sync.OnceFunc(func() { close(released) }),
	}
	if !s.lacksRESTListener {
		prepared.RESTAddress, _, _ = strings.Cut(s.Get("listeners", defaultRESTListener), ",")
	}

	prepared.Run = func(ctx context.Context) error {
		err := runNode(ctx, s, serverParts)
		if errors.Is(err, disk.ErrLocked) {
			return fmt.Errorf("another process uses the data directory %s. Stop it, or choose another --data-dir. "+
				"To see what it does: penstock pipeline list --data-dir %[1]s", prepared.DataDir)
		}
		return err
	}
	prepared.RunOnCopy = func(ctx context.Context, folder string) error { return runOnCopy(ctx, s, folder) }
	if !client.IsStoreURL(prepared.DataDir) {
		return prepared, nil
	}

	state, err := newRemoteState(s, command.ErrOrStderr())
	if err != nil {
		return prepared, err
	}
	state.holder.Name, state.holder.Address = describeProcess(command.CommandPath()), prepared.RESTAddress
	state.isStandby, state.mayCreate = listens, slices.Contains([]string{"sync", "plan", "apply", "preview"}, command.Name())
	return prepared, state.prepare(&prepared)
}

// addProvider configures a provider of secrets, unless there is one of that name.
func (s *Settings) addProvider(name, class string) {
	names := kafka.SplitList(s.values[providers.KeyPrefix])
	if !slices.Contains(names, name) {
		classKey := providers.KeyPrefix + "." + name + ".class"
		s.values[providers.KeyPrefix] = strings.Join(append(names, name), ",")
		s.values[classKey] = cmp.Or(s.values[classKey], class)
	}
}

// giveUpUsedDefaultPorts lets the server do without a listener that the user has not asked for, and whose port is in use.
func (s *Settings) giveUpUsedDefaultPorts() {
	s.lacksRESTListener = s.lacksRESTListener || s.values["listeners"] == "" && !isFree(defaultRESTListener)
	s.lacksBrokerListener = s.lacksBrokerListener || s.values["broker.listeners"] == "" && !isFree(defaultBrokerListeners)
}

func isFree(address string) bool {
	listener, err := net.Listen("tcp", address)
	return err == nil && listener.Close() == nil
}
