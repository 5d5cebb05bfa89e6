package connectors

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/rest/api"
)

func (cc *connectorCommands) logsCommand() *cobra.Command {
	command := cc.commandForConnectors("logs CONNECTOR", "Print a connector's log, from all its workers", cobra.ExactArgs(1))
	command.Example = "  penstock connector logs shop --level warn --since 1h\n  penstock connector logs shop -f"

	var query api.LogQuery
	flags := command.Flags()
	flags.StringVar(&query.Level, "level", "", "only lines of this level and above: debug, info, warn or error")
	flags.IntVar(&query.Limit, "limit", api.DefaultLogLimit, "only so many lines, counted from the end")
	task := flags.Int("task", 0, "only lines of the task with this `number`")
	since := flags.String("since", "", "only lines after "+client.TimeForms)
	follows := flags.BoolP("follow", "f", false, "print new lines until you press Ctrl-C")

	return cc.Remote(command, func(ctx context.Context, args []string) error {
		query.Connector = args[0]
		if flags.Changed("task") {
			query.Task = task
		}
		var isTime bool
		if query.Since, isTime = client.ParseTime(*since); *since != "" && !isTime {
			return exit.UsageErrorf("--since must be %s, not %q", client.TimeForms, *since)
		}
		if query.Limit < 1 || query.Limit > api.MaxLogLimit {
			return exit.UsageErrorf("--limit must be from 1 to %d, not %d", api.MaxLogLimit, query.Limit)
		}
		if err := cc.requirePenstock(ctx, "connector logs"); err != nil {
			return err
		}

		printer := logPrinter{cluster: cc.cluster, query: query}
		if *follows {
			return cc.watch(ctx, func() error { return printer.printNewLines(ctx) })
		}
		return printer.printNewLines(ctx)
	})
}

// logPrinter prints each line of a log once.
type logPrinter struct {
	*cluster
	query    api.LogQuery
	warnings []string // of the last answer
}

func (p *logPrinter) printNewLines(ctx context.Context) error {
	logs, err := p.Worker.Logs(ctx, p.query)
	if err != nil {
		return err
	}

	for _, warning := range logs.Warnings {
		if !slices.Contains(p.warnings, warning) {
			p.Notef("warning: %s", warning)
		}
	}
	if logs.IsTruncated && len(logs.Lines) > 0 {
		p.Notef("(earlier lines are over the --limit, or the workers no longer keep them)")
	}
	p.warnings, p.query.Cursor, p.query.Limit = logs.Warnings, logs.Cursor, api.MaxLogLimit

	for _, line := range logs.Lines {
		if err := p.PrintItem(line, formatLogLine(line)); err != nil {
			return err
		}
	}
	return nil
}

func formatLogLine(line api.LogLine) string {
	var text strings.Builder
	fmt.Fprintf(&text, "%s %-5s %s ", line.Time.Local().Format("2006-01-02T15:04:05.000"), line.Level, line.Worker)
	if line.Task != nil {
		fmt.Fprintf(&text, "task %d: ", *line.Task)
	}
	text.WriteString(line.Message)

	for _, key := range slices.Sorted(maps.Keys(line.Fields)) {
		value := line.Fields[key]
		if strings.ContainsAny(value, ` "=`) {
			value = strconv.Quote(value)
		}
		fmt.Fprintf(&text, " %s=%s", key, value)
	}
	return text.String()
}
