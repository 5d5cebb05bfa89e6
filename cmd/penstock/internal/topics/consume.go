package topics

import (
	"bufio"
	"context"
	"encoding/json"
	"log/slog"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/internal/localuser"
	"github.com/penstockio/penstock/runtime/convert"
	"github.com/penstockio/penstock/runtime/kafka"
	schemaclient "github.com/penstockio/penstock/runtime/schemas/client"
)

// consumption holds the options for what `penstock topic consume` prints.
type consumption struct {
	registry      string
	topic         string
	readOptions   kafka.ReadOptions
	printsHeaders bool
}

func (s *session) consumeCommand() *cobra.Command {
	command := s.commandForTopics("consume TOPIC", "Print the records of a topic as JSON", cobra.ExactArgs(1))
	command.Long = `Prints every record of a topic as JSON, one line for each, whichever converter has written it:
JSON, with and without its schema, Avro, JSON Schema, Protobuf, text, or other bytes, which are shown as base64.
A record of a pipeline is shown with its rows.`
	command.Example = "  penstock topic consume orders --last 10\n  penstock topic consume orders --follow | jq .value.after"

	c := consumption{readOptions: kafka.ReadOptions{SkipsOpenTransactions: true}}
	flags := command.Flags()
	flags.StringVar(&c.registry, "schema-registry", "", "URL of the schema registry (default: that of the worker)")
	flags.Int64Var(&c.readOptions.Last, "last", 0,
		"only so many records of each present partition, counted from its end (default: all)")
	flags.BoolVarP(&c.readOptions.Follow, "follow", "f", false, "print new records until you press Ctrl-C")
	flags.BoolVar(&c.printsHeaders, "headers", false, "print the headers, too")

	return s.WithBrokers(command, func(ctx context.Context, args []string) error {
		if flags.Changed("last") && c.readOptions.Last < 1 {
			return exit.UsageErrorf("--last must be at least 1")
		}
		if flags.Changed("output") && s.Format != client.JSONFormat {
			return exit.UsageErrorf("records are printed as JSON only: leave out --output %s", s.Format)
		}
		c.topic = args[0]
		return s.consume(ctx, c)
	})
}

// printedRecord is a line of the output.
type printedRecord struct {
	Partition int32           `json:"partition"`
	Offset    int64           `json:"offset"`
	Time      string          `json:"time"`
	Headers   []printedHeader `json:"headers,omitempty"`
	Key       json.RawMessage `json:"key"`
	Value     json.RawMessage `json:"value"`
}

// printedHeader is a header. Several can have the same key.
type printedHeader struct {
	Key   string          `json:"key"`
	Value json.RawMessage `json:"value"`
}

func (s *session) consume(ctx context.Context, c consumption) error {
	if _, err := s.Brokers.Topic(ctx, c.topic); err != nil {
		return err
	}
	registry, err := schemaclient.New(s.registryConfig(ctx, c.registry))
	if err != nil {
		return err
	}

	log := slog.New(slog.NewTextHandler(s.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn}))
	reader := convert.NewReader(registry, log)
	buffered := bufio.NewWriter(s.Stdout)
	lines := client.NewJSONEncoder(buffered)
	if s.Brokers.Login.Token != "" { // ReadTopic makes clients of its own, from the settings alone
		return exit.UsageErrorf("this command can't log in at brokers with a token: use --user or --cert-file")
	}
	err = s.Brokers.Clients.ReadTopic(ctx, s.Brokers.Client, c.topic, c.readOptions, func(r *kgo.Record) error {
		if r == nil { // the end of a fetch
			return buffered.Flush()
		}
		return lines.Encode(c.printed(ctx, reader, r))
	})
	if ctx.Err() != nil { // the user has seen enough
		return buffered.Flush()
	}
	return err
}

// registryConfig returns how to reach the schema registry at a URL, or the worker's own if the URL is "".
func (s *session) registryConfig(ctx context.Context, url string) schemaclient.Config {
	cfg := schemaclient.Config{URLs: []string{url}, Timeout: 5 * time.Second}
	if url == "" {
		if _, hasFallback := s.Transport.Current().Fallback(); hasFallback {
			probing, cancel := context.WithTimeout(ctx, cfg.Timeout)
			_, _ = s.Worker.Connectors(probing) // shows which of the two passwords the worker takes
			cancel()
		}
		cfg.URLs = []string{s.Target.URL}
		cfg.Token = s.Transport.Token
		cfg.User, cfg.Password, cfg.TLS = s.Transport.User, s.Transport.Current().Password, s.Transport.TLSClientConfig

		host, isPlain := strings.CutPrefix(s.Target.URL, "http://")
		if token, address := localuser.FindToken(host); isPlain && token != "" && cfg.User+cfg.Token == "" {
			cfg.URLs, cfg.User, cfg.Password = []string{"http://" + address}, localuser.TokenUser, token
		}
	}
	return cfg
}

func (c consumption) printed(ctx context.Context, reader *convert.Reader, r *kgo.Record) printedRecord {
	line := printedRecord{
		Partition: r.Partition,
		Offset:    r.Offset,
		Time:      r.Timestamp.UTC().Format(time.RFC3339Nano),
		Key:       reader.JSON(ctx, r, convert.Key, r.Key),
		Value:     reader.JSON(ctx, r, convert.Value, r.Value),
	}
	if c.printsHeaders {
		for _, h := range r.Headers {
			line.Headers = append(line.Headers, printedHeader{h.Key, reader.JSON(ctx, r, convert.Header, h.Value)})
		}
	}
	return line
}
