package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/url"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/internal/format/textfile"
	"github.com/penstockio/penstock/internal/localuser"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/providers"
)

// Brokers is a connection to the brokers of a target.
type Brokers struct {
	*kadm.Client
	Raw     *kgo.Client // of Client
	Clients *kafka.Clients
	Login   BrokerLogin
}

// AddBrokerFlags adds the flags that say how to reach the brokers.
func (s *Session) AddBrokerFlags(command *cobra.Command) {
	command.Flags().StringVar(&s.Given.Brokers, "bootstrap-servers", "",
		"some brokers, host:port, comma separated (default: the context's, or "+defaultBrokers+")")
	command.Flags().StringVar(&s.login.SecurityProtocol, "security-protocol", "", SecurityProtocolDoc)
}

// WithBrokers makes run the action of a command that uses s.brokers.
func (s *Session) WithBrokers(command *cobra.Command, run Action) *cobra.Command {
	s.AddBrokerFlags(command)
	return s.Remote(command, func(ctx context.Context, args []string) error {
		if err := s.ConnectToBrokers(ctx); err != nil {
			return err
		}
		defer s.Brokers.Close()
		return run(ctx, args)
	})
}

// CompleteFromBrokers is like complete, for a function that uses s.brokers.
func (s *Session) CompleteFromBrokers(list Lister) cobra.CompletionFunc {
	return s.CompleteRemote(func(ctx context.Context) ([]string, error) {
		if err := s.ConnectToBrokers(ctx); err != nil {
			return nil, err
		}
		defer s.Brokers.Close()
		return list(ctx)
	})
}

// ConnectToBrokers sets s.Brokers, which the caller has to close.
func (s *Session) ConnectToBrokers(ctx context.Context) error {
	if s.Target.Brokers == "" {
		return s.connectToBundledBroker(ctx)
	}

	first := s.Transport.Current()
	login, err := newBrokerLogin(s.Target, first)
	if err != nil {
		return err
	}

	if token, address := localuser.FindToken(s.Target.Brokers); token != "" && login.isGuessed && login.isAnonymous() {
		s.Target.Brokers, login = address, login.withLocalToken(token)
	}

	err = s.logInAtBrokers(ctx, login)
	if fallback, ok := first.Fallback(); ok && s.Target.KafkaConfig == "" && errors.Is(err, kerr.SaslAuthenticationFailed) {
		if second, _ := newBrokerLogin(s.Target, fallback); s.logInAtBrokers(ctx, second) == nil {
			s.Transport.usesFallback.Store(true)
			return nil
		}
	}

	takesNoLogin := errors.Is(err, kerr.IllegalSaslState) || errors.Is(err, kerr.UnsupportedSaslMechanism)
	if takesNoLogin && login.isGuessed {
		if login, err = newBrokerLogin(s.Target, Credentials{}); err == nil {
			err = s.logInAtBrokers(ctx, login)
		}
	}
	return err
}

// ErrUnknownBrokers means that neither the user nor the worker has named the brokers.
var ErrUnknownBrokers = errors.New("give --bootstrap-servers, here or in the context")

// connectToBundledBroker connects to the broker that runs beside the worker. It must be on the worker's host, since it
// gets the user's login.
func (s *Session) connectToBundledBroker(ctx context.Context) error {
	unknown := exit.UsageErrorf("the brokers of %s are not known: %w", s.Target.URL, ErrUnknownBrokers)
	server, err := s.Worker.Server(ctx)
	if err != nil {
		return exit.UsageErrorf("the brokers of %s are not known (%v): %w", s.Target.URL, err.Error(), ErrUnknownBrokers)
	}
	if !isSameHost(s.Target.URL, server.BundledBroker) {
		return unknown
	}

	s.Target.Brokers = server.BundledBroker
	if err := s.ConnectToBrokers(ctx); err != nil {
		return err
	}

	// Through a tunnel, the same address can be that of another broker.
	if cluster, err := s.Brokers.BrokerMetadata(ctx); err != nil || cluster.Cluster != server.KafkaClusterID {
		s.Brokers.Close()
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

func (s *Session) logInAtBrokers(ctx context.Context, login BrokerLogin) error {
	cfg := kafka.Config{Bootstrap: kafka.SplitList(s.Target.Brokers), ClientID: "penstock", Props: login.settings}
	clients, err := kafka.New(cfg, slog.New(slog.DiscardHandler))
	if err != nil {
		return exit.UsageErrorf("%w", err)
	}
	client, err := clients.Raw("cli", append(login.Options(), kgo.RetryTimeout(s.Timeout))...)
	if err != nil {
		return err
	}

	// Other requests would be repeated until the timeout if no broker is there.
	ctx, cancel := context.WithTimeout(ctx, min(s.Timeout, dialTimeout))
	defer cancel()
	if err := client.Ping(ctx); err != nil {
		defer client.Close()
		return cmp.Or(s.askForRefusal(ctx, client, err), s.explainPingError(err, login))
	}

	if login.isAnonymous() && s.Stderr != nil { // a completion has none
		s.noteIfNothingIsAllowed(ctx, client)
	}
	s.Brokers = Brokers{Client: kadm.NewClient(client), Raw: client, Clients: clients, Login: login}
	return nil
}

// askForRefusal returns the reason if a broker without users has closed the connection because it does not serve this user of
// its machine. Otherwise it returns nil.
func (s *Session) askForRefusal(ctx context.Context, client *kgo.Client, pingErr error) error {
	if !errors.Is(pingErr, io.EOF) {
		return nil
	}

	response, err := kmsg.NewPtrDescribeClusterRequest().RequestWith(ctx, client.SeedBrokers()[0])
	if err == nil && response.ErrorCode == kerr.ClusterAuthorizationFailed.Code && response.ErrorMessage != nil {
		return exit.Errorf(exit.Refused, "%s refuses this command: %s", s.Target.Brokers, Printable(*response.ErrorMessage))
	}
	return nil
}

func (s *Session) explainPingError(err error, login BrokerLogin) error {
	if exit.CodeOf(err) == exit.Refused {
		return fmt.Errorf("logging in at %s: %w", s.Target.Brokers, err)
	}

	advice := "start it, or name another one with --bootstrap-servers or --context"
	if operation, ok := errors.AsType[*net.OpError](err); !ok || operation.Op != "dial" {
		advice += ". If it runs, its listener may have another --security-protocol than " +
			cmp.Or(login.settings["security.protocol"], "PLAINTEXT")
		if !login.hasSASL() {
			advice += ": " + LoginAdvice
		}
	}
	return exit.Errorf(exit.Unreachable, "no broker responds at %s: %w: %s", s.Target.Brokers, err, advice)
}

func readKafkaConfig(path string) (map[string]string, error) {
	content, err := textfile.ReadFile(path)
	if err != nil {
		return nil, err
	}
	return providers.ParseSettings(string(content))
}

// Topic returns the partitions of a topic, or an error if it does not exist.
func (b Brokers) Topic(ctx context.Context, name string) (kadm.TopicDetail, error) {
	topics, err := b.ListTopicsWithInternal(ctx, name)
	if err = cmp.Or(err, topics.Error()); errors.Is(err, kerr.UnknownTopicOrPartition) {
		return kadm.TopicDetail{}, exit.Errorf(exit.NotFound, "there is no topic %s: see penstock topic list", name)
	}
	if err != nil {
		return kadm.TopicDetail{}, fmt.Errorf("asking for topic %s: %w", name, err)
	}
	return topics[name], nil
}

// TopicConfig returns all settings of a topic, including the defaults.
func (b Brokers) TopicConfig(ctx context.Context, name string) (map[string]string, error) {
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

// OffsetRanges returns where the partitions of topics start and end.
func (b Brokers) OffsetRanges(ctx context.Context, topics ...string) (starts, ends kadm.ListedOffsets, err error) {
	if starts, err = b.ListStartOffsets(ctx, topics...); err == nil {
		ends, err = b.ListEndOffsets(ctx, topics...)
	}
	if err := cmp.Or(err, starts.Error(), ends.Error()); err != nil {
		return nil, nil, fmt.Errorf("listing the offsets of %s: %w", strings.Join(topics, ", "), err)
	}
	return starts, ends, nil
}

// Explained replaces the general text of a Kafka error by the broker's own message, if there is one.
func Explained(err error, message string) error {
	if err == nil || message == "" {
		return err
	}
	return &exit.Error{Code: exit.CodeOf(err), Cause: errors.New(message)}
}
