package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/format/textfile"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/providers"
)

// brokers is a connection to the brokers of a target.
type brokers struct {
	*kadm.Client
	raw     *kgo.Client // of Client
	clients *kafka.Clients
	login   brokerLogin
}

func (s *session) addBrokerFlags(command *cobra.Command) {
	command.Flags().StringVar(&s.given.Brokers, "bootstrap-servers", "",
		"some brokers, host:port, comma separated (default: the context's, or "+defaultBrokers+")")
	command.Flags().StringVar(&s.login.SecurityProtocol, "security-protocol", "", securityProtocolDoc)
}

// withBrokers makes run the action of a command that uses s.brokers.
func (s *session) withBrokers(command *cobra.Command, run action) *cobra.Command {
	s.addBrokerFlags(command)
	return s.remote(command, func(ctx context.Context, args []string) error {
		if err := s.connectToBrokers(ctx); err != nil {
			return err
		}
		defer s.brokers.Close()
		return run(ctx, args)
	})
}

// completeFromBrokers is like complete, for a function that uses s.brokers.
func (s *session) completeFromBrokers(list lister) cobra.CompletionFunc {
	return s.completeRemote(func(ctx context.Context) ([]string, error) {
		if err := s.connectToBrokers(ctx); err != nil {
			return nil, err
		}
		defer s.brokers.Close()
		return list(ctx)
	})
}

// connectToBrokers sets s.brokers, which the caller has to close.
func (s *session) connectToBrokers(ctx context.Context) error {
	if s.target.Brokers == "" {
		return s.connectToBundledBroker(ctx)
	}

	first := s.transport.current()
	login, err := newBrokerLogin(s.target, first)
	if err != nil {
		return err
	}

	err = s.logInAtBrokers(ctx, login)
	if fallback, ok := first.fallback(); ok && s.target.KafkaConfig == "" && errors.Is(err, kerr.SaslAuthenticationFailed) {
		if second, _ := newBrokerLogin(s.target, fallback); s.logInAtBrokers(ctx, second) == nil {
			s.transport.usesFallback.Store(true)
			return nil
		}
	}

	takesNoLogin := errors.Is(err, kerr.IllegalSaslState) || errors.Is(err, kerr.UnsupportedSaslMechanism)
	if takesNoLogin && login.isGuessed {
		if login, err = newBrokerLogin(s.target, credentials{}); err == nil {
			err = s.logInAtBrokers(ctx, login)
		}
	}
	return err
}

// errUnknownBrokers means that neither the user nor the worker has named the brokers.
var errUnknownBrokers = errors.New("give --bootstrap-servers, here or in the context")

// connectToBundledBroker connects to the broker that runs beside the worker. It must be on the worker's host, since it
// gets the user's login.
func (s *session) connectToBundledBroker(ctx context.Context) error {
	unknown := usageErrorf("the brokers of %s are not known: %w", s.target.URL, errUnknownBrokers)
	server, err := s.worker.Server(ctx)
	if err != nil {
		return usageErrorf("the brokers of %s are not known (%v): %w", s.target.URL, err.Error(), errUnknownBrokers)
	}
	if !isSameHost(s.target.URL, server.BundledBroker) {
		return unknown
	}

	s.target.Brokers = server.BundledBroker
	if err := s.connectToBrokers(ctx); err != nil {
		return err
	}

	// Through a tunnel, the same address can be that of another broker.
	if cluster, err := s.brokers.BrokerMetadata(ctx); err != nil || cluster.Cluster != server.KafkaClusterID {
		s.brokers.Close()
		return unknown
	}
	return nil
}

// isSameHost reports whether a URL and an address name the same host.
func isSameHost(workerURL, address string) bool {
	worker, err := url.Parse(workerURL)
	if err != nil {
		return false
	}
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return false
	}

	isLocal := func(host string) bool { return host == "localhost" || net.ParseIP(host).IsLoopback() }
	return host == worker.Hostname() || isLocal(host) && isLocal(worker.Hostname())
}

func (s *session) logInAtBrokers(ctx context.Context, login brokerLogin) error {
	cfg := kafka.Config{Bootstrap: kafka.SplitList(s.target.Brokers), ClientID: "penstock", Props: login.settings}
	clients, err := kafka.New(cfg, slog.New(slog.DiscardHandler))
	if err != nil {
		return usageErrorf("%w", err)
	}
	client, err := clients.Raw("cli", append(login.options(), kgo.RetryTimeout(s.timeout))...)
	if err != nil {
		return err
	}

	// Other requests would be repeated until the timeout if no broker is there.
	ctx, cancel := context.WithTimeout(ctx, min(s.timeout, dialTimeout))
	defer cancel()
	if err := client.Ping(ctx); err != nil {
		client.Close()
		return s.explainPingError(err, login)
	}

	if login.isAnonymous() && s.stderr != nil { // a completion has none
		s.noteIfNothingIsAllowed(ctx, client)
	}
	s.brokers = brokers{Client: kadm.NewClient(client), raw: client, clients: clients, login: login}
	return nil
}

func (s *session) explainPingError(err error, login brokerLogin) error {
	if exitCodeOf(err) == exitRefused {
		return fmt.Errorf("logging in at %s: %w", s.target.Brokers, err)
	}

	advice := "start it, or name another one with --bootstrap-servers or --context"
	if operation, ok := errors.AsType[*net.OpError](err); !ok || operation.Op != "dial" {
		advice += ". If it runs, its listener may have another --security-protocol than " +
			cmp.Or(login.settings["security.protocol"], "PLAINTEXT")
		if !login.hasSASL() {
			advice += ": " + loginAdvice
		}
	}
	return exitErrorf(exitUnreachable, "no broker responds at %s: %w: %s", s.target.Brokers, err, advice)
}

func readKafkaConfig(path string) (map[string]string, error) {
	content, err := textfile.ReadFile(path)
	if err != nil {
		return nil, err
	}
	return providers.ParseSettings(string(content))
}

// topic returns the partitions of a topic, or an error if it does not exist.
func (b brokers) topic(ctx context.Context, name string) (kadm.TopicDetail, error) {
	topics, err := b.ListTopicsWithInternal(ctx, name)
	if err = cmp.Or(err, topics.Error()); errors.Is(err, kerr.UnknownTopicOrPartition) {
		return kadm.TopicDetail{}, exitErrorf(exitNotFound, "there is no topic %s: see penstock topic list", name)
	}
	if err != nil {
		return kadm.TopicDetail{}, fmt.Errorf("asking for topic %s: %w", name, err)
	}
	return topics[name], nil
}

// topicConfig returns all settings of a topic, including the defaults.
func (b brokers) topicConfig(ctx context.Context, name string) (map[string]string, error) {
	resources, err := b.DescribeTopicConfigs(ctx, name)
	config := map[string]string{}
	for _, resource := range resources {
		err = cmp.Or(err, resource.Err)
		for _, setting := range resource.Configs {
			config[setting.Key] = setting.MaybeValue()
		}
	}
	if err != nil {
		return nil, fmt.Errorf("reading the settings of topic %s: %w", name, err)
	}
	return config, nil
}

// offsetRanges returns where the partitions of topics start and end.
func (b brokers) offsetRanges(ctx context.Context, topics ...string) (starts, ends kadm.ListedOffsets, err error) {
	if starts, err = b.ListStartOffsets(ctx, topics...); err == nil {
		ends, err = b.ListEndOffsets(ctx, topics...)
	}
	if err := cmp.Or(err, starts.Error(), ends.Error()); err != nil {
		return nil, nil, fmt.Errorf("listing the offsets of %s: %w", strings.Join(topics, ", "), err)
	}
	return starts, ends, nil
}

// explained replaces the general text of a Kafka error by the broker's own message, if there is one.
func explained(err error, message string) error {
	if err == nil || message == "" {
		return err
	}
	return &exitError{code: exitCodeOf(err), cause: errors.New(message)}
}
