package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/runtime/convert"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/schemas/client"
)

// topicCommand returns the command with the tools for topics.
func topicCommand() *cobra.Command {
	command := &cobra.Command{Use: "topic", Short: "Show the records of a topic"}
	command.AddCommand(consumeCommand())
	return command
}

// consumption says what `penstock topic consume` prints.
type consumption struct {
	brokers       string
	registry      string
	topic         string
	readOptions   kafka.ReadOptions
	printsHeaders bool
}

func consumeCommand() *cobra.Command {
	c := consumption{readOptions: kafka.ReadOptions{SkipsOpenTransactions: true}}
	command := &cobra.Command{
		Use:   "consume TOPIC",
		Short: "Print the records of a topic as JSON, one line for each",
		Long: `Prints every record of a topic as JSON, one line for each, whichever converter has written it: ` +
			`JSON, with and without its
schema, Avro, JSON Schema, Protobuf, text, or other bytes, which are shown as base64.`,
		Example: "  penstock topic consume orders --last 10\n  penstock topic consume orders --follow | jq .value.after",
		Args:    cobra.ExactArgs(1),
	}
	flags := command.Flags()
	flags.StringVar(&c.brokers, "bootstrap-servers", "127.0.0.1:9092", "some brokers, host:port, comma separated")
	flags.StringVar(&c.registry, "schema-registry", "http://127.0.0.1:8083",
		"URL of the schema registry, which is part of every worker")
	flags.Int64Var(&c.readOptions.Last, "last", 0,
		"only so many records of each present partition, counted from its end (default: all)")
	flags.BoolVar(&c.readOptions.Follow, "follow", false, "go on with new records until you press Ctrl-C")
	flags.BoolVar(&c.printsHeaders, "headers", false, "print the headers, too")

	command.RunE = toolFunc(func(ctx context.Context, out io.Writer, log *slog.Logger) error {
		if flags.Changed("last") && c.readOptions.Last < 1 {
			return errors.New("--last must be at least 1")
		}
		c.topic = command.Flags().Arg(0)
		return c.run(ctx, out, log)
	}).run
	return command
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

func (c consumption) run(ctx context.Context, out io.Writer, log *slog.Logger) error {
	clients, err := kafka.New(kafka.Config{Bootstrap: strings.Split(c.brokers, ","), ClientID: "penstock-topic"}, log)
	if err != nil {
		return err
	}
	admin, err := clients.Admin("consume", nil)
	if err != nil {
		return err
	}
	defer admin.Close()
	if topics, err := admin.ListTopics(ctx, c.topic); err != nil {
		return fmt.Errorf("asking the broker at %s for topic %s: %w", c.brokers, c.topic, err)
	} else if topics[c.topic].Err != nil {
		return fmt.Errorf("topic %s: %w", c.topic, topics[c.topic].Err)
	}
	registry, err := client.New(client.Config{URLs: []string{c.registry}, Timeout: 5 * time.Second})
	if err != nil {
		return err
	}

	reader := convert.NewReader(registry, log)
	buffered := bufio.NewWriter(out)
	lines := json.NewEncoder(terminalWriter{buffered})
	lines.SetEscapeHTML(false)
	err = clients.ReadTopic(ctx, admin, c.topic, c.readOptions, func(r *kgo.Record) error {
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

// terminalWriter writes lines of JSON, and escapes what could control a terminal: anybody may have written the records.
type terminalWriter struct{ out *bufio.Writer }

func (w terminalWriter) Write(line []byte) (int, error) {
	for rest := line; len(rest) > 0; {
		r, size := utf8.DecodeRune(rest)
		isControl := r >= 0x7f && r < 0xa0 // JSON has escaped those below
		if isControl || r == utf8.RuneError {
			fmt.Fprintf(w.out, `\u%04x`, r)
		} else {
			_, _ = w.out.Write(rest[:size])
		}
		rest = rest[size:]
	}
	return len(line), nil // the buffer keeps its first error for Flush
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
