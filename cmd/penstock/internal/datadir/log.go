package datadir

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/broker"
	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/datadir"
	"github.com/penstockio/penstock/broker/repair"
	"github.com/penstockio/penstock/cmd/penstock/internal/server"
)

// logCommand returns the command with the tools for the data of a stopped broker.
func logCommand() *cobra.Command {
	command := &cobra.Command{
		Use:   "log",
		Short: "Check, repair and reindex the data of a stopped broker",
		Long: `Tools for the broker's data directory. The broker must be stopped: they refuse a directory that is in use.

  penstock log verify    reads everything and names what is damaged; changes nothing
  penstock log topics    shows which queues hold each topic, what is closed, and what is in transit
  penstock log repair    takes damaged places out of the log, so that the broker starts again
  penstock log reindex   rebuilds the index from the log
  penstock log restored  has to be called after going back to a snapshot of the whole disk`,
	}
	dataDir := command.PersistentFlags().String("data-dir", "",
		"folder of the broker's data (default: from PENSTOCK_DATA_DIR or PENSTOCK_CONFIG, or ./penstock-data)")
	command.PersistentPreRunE = func(*cobra.Command, []string) error {
		if *dataDir != "" {
			return nil
		}
		s, err := server.LoadSettings("", os.Environ(), nil, server.KnownKeys())
		if err == nil {
			*dataDir = s.Get("data-dir", "penstock-data")
		}
		return err
	}

	command.AddCommand(
		verifyCommand(dataDir),
		topicsCommand(dataDir),
		repairCommand(dataDir),
		reindexCommand(dataDir),
		restoredCommand(dataDir),
	)
	return command
}

// toolFunc does the work of a command. It prints its results to out. log is for warnings, and goes to stderr.
type toolFunc func(ctx context.Context, out io.Writer, log *slog.Logger) error

// run runs the tool for its command, until it is done or the user interrupts it.
func (tool toolFunc) run(command *cobra.Command, _ []string) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	log := slog.New(slog.NewTextHandler(command.ErrOrStderr(), &slog.HandlerOptions{Level: slog.LevelWarn}))
	return tool(ctx, command.OutOrStdout(), log)
}

func verifyCommand(dataDir *string) *cobra.Command {
	tool := toolFunc(func(ctx context.Context, out io.Writer, log *slog.Logger) error {
		return verify(ctx, out, log, *dataDir)
	})
	return &cobra.Command{
		Use:   "verify",
		Short: "Read everything and name what is damaged",
		Long: `Reads every frame of the log and checks it. It changes nothing, prints what it found, and exits with status 1 if
something is damaged or missing.`,
		Args: cobra.NoArgs,
		RunE: tool.run,
	}
}

func topicsCommand(dataDir *string) *cobra.Command {
	tool := toolFunc(func(ctx context.Context, out io.Writer, log *slog.Logger) error {
		topics, err := broker.Topics(ctx, *dataDir, log)
		if err != nil {
			return fmt.Errorf("reading the topics in %s: %w", *dataDir, err)
		}
		return printTopics(out, topics)
	})
	return &cobra.Command{
		Use:   "topics",
		Short: "Show which queues hold the partitions of each topic",
		Long: `Prints a line for each generation of each topic: the partitions that were created together, their queues and their size.
READ and WRITE say how many partitions of the topic are open. Like a start of the broker, it first recovers from a crash.`,
		Args: cobra.NoArgs,
		RunE: tool.run,
	}
}

func printTopics(out io.Writer, topics []broker.StoredTopic) error {
	table := tabwriter.NewWriter(out, 0, 0, 3, ' ', 0)
	fmt.Fprintln(table, "TOPIC\tGENERATION\tPARTITIONS\tQUEUES\tBYTES\tREAD\tWRITE\tTRANSIT GROUPS")
	for _, t := range topics {
		var groups []string
		for _, group := range t.Config.TransitGroups {
			groups = append(groups, fmt.Sprintf("%q", group)) // clients choose the names
		}
		for i, g := range t.PartitionRanges {
			fmt.Fprintf(table, "%s\t%d\t%d-%d\t%d-%d\t%d\t%d\t%d\t%s\n", t.Name, i,
				g.FirstPartition, g.FirstPartition+g.Count-1, g.FirstQueue, int64(g.FirstQueue)+int64(g.Count)-1, t.Bytes[i],
				t.ReadablePartitions, t.WritablePartitions, cmp.Or(strings.Join(groups, ","), "-"))
		}
	}
	return table.Flush()
}

func repairCommand(dataDir *string) *cobra.Command {
	var isConfirmed bool
	tool := toolFunc(func(ctx context.Context, out io.Writer, log *slog.Logger) error {
		if isConfirmed {
			return repairLog(ctx, out, log, *dataDir)
		}
		err := verify(ctx, out, log, *dataDir)
		if errors.Is(err, errDamaged) {
			return errors.New("nothing was changed: use --yes to take out what is damaged")
		}
		return err
	})

	command := &cobra.Command{
		Use:   "repair",
		Short: "Take damaged places out of the log",
		Long: `Makes a log usable that the broker refuses as damaged. Restoring it from a copy is better: what is damaged is lost
for good here. The bytes are kept under log/lost/, and records that were there become a gap in the offsets of
their partitions, which is reported. Then the index is rebuilt.

Without --yes it changes nothing and only shows what is damaged.`,
		Args: cobra.NoArgs,
		RunE: tool.run,
	}
	command.Flags().BoolVar(&isConfirmed, "yes", false, "do it")
	return command
}

func reindexCommand(dataDir *string) *cobra.Command {
	tool := toolFunc(func(ctx context.Context, out io.Writer, log *slog.Logger) error {
		if err := broker.Reindex(ctx, *dataDir, log); err != nil {
			return fmt.Errorf("reindexing %s: %w", *dataDir, err)
		}
		fmt.Fprintln(out, "the index was rebuilt")
		return nil
	})
	return &cobra.Command{
		Use:   "reindex",
		Short: "Rebuild the index from the log",
		Long: `Throws the index away and rebuilds it from the log. The broker does that by itself when it finds the index damaged
or missing; this is for when an index is suspected to be wrong. A damaged log is refused, and the index kept.`,
		Args: cobra.NoArgs,
		RunE: tool.run,
	}
}

func restoredCommand(dataDir *string) *cobra.Command {
	tool := toolFunc(func(_ context.Context, out io.Writer, log *slog.Logger) error {
		if err := repair.MarkRestored(*dataDir, datadir.Options{}, log); err != nil {
			return fmt.Errorf("marking %s as restored: %w", *dataDir, err)
		}
		fmt.Fprintln(out, "the next start begins a new leader epoch")
		return nil
	})
	return &cobra.Command{
		Use:   "restored",
		Short: "Tell consumers that the data went back to an earlier state",
		Long: `After a backup was restored, new records get offsets that lost records had before. ` +
			`The broker notices by itself when
its files were copied, but not when a snapshot of the whole disk or of a virtual machine was restored. Run this then,
before the broker is started. It raises the leader epoch, by which consumers and sinks distinguish the new records from
the lost ones.`,
		Args: cobra.NoArgs,
		RunE: tool.run,
	}
}

var errDamaged = errors.New("the log is damaged: restore it from a copy, or see `penstock log repair --help`")

// verify prints what a data directory holds and what is damaged in it. It returns errDamaged if something is.
func verify(ctx context.Context, out io.Writer, log *slog.Logger, dataDir string) error {
	report, err := repair.Verify(ctx, dataDir, datadir.Options{}, log)
	if err != nil {
		return fmt.Errorf("verifying %s: %w", dataDir, err)
	}

	printLogReport(out, "log", report.Log)
	printLogReport(out, "cold log", report.ColdLog)
	if report.SnapshotPosition >= 0 {
		fmt.Fprintf(out, "newest snapshot: of log position %d\n", report.SnapshotPosition)
	}
	if report.IndexDamage != nil {
		fmt.Fprintf(out, "%v; the next start of the broker rebuilds the index from the log\n", report.IndexDamage)
	}

	for _, problem := range report.Problems {
		fmt.Fprintln(out, "DAMAGED", problem)
	}
	if len(report.Problems) > 0 {
		return errDamaged
	}
	if report.IndexDamage == nil {
		fmt.Fprintln(out, "nothing is damaged")
	}
	return nil
}

func printLogReport(out io.Writer, name string, r commitlog.Report) {
	fmt.Fprintf(out, "%s: %d segments, %d frames, %d record batches, %d bytes, ends at %d\n",
		name, r.Segments, r.Frames, r.Batches, r.Bytes, r.End)
	if r.Skipped > 0 {
		fmt.Fprintf(out, "  %d frames of kinds that only a newer version knows\n", r.Skipped)
	}
	if r.Torn > 0 {
		fmt.Fprintf(out, "  %d bytes after the end, as a crash leaves them: the next start removes them\n", r.Torn)
	}
}

// repairLog takes out what is damaged, and prints what was lost. If the repair fails halfway, it prints what was lost by
// then.
func repairLog(ctx context.Context, out io.Writer, log *slog.Logger, dataDir string) error {
	result, err := broker.Repair(ctx, dataDir, log)

	for _, removed := range append(result.Log, result.ColdLog...) {
		fmt.Fprintln(out, "taken out:", removed.Damage)
		if removed.Kept != "" {
			fmt.Fprintln(out, "  its bytes are kept in", removed.Kept)
		}
	}
	for _, gap := range result.Filled {
		fmt.Fprintf(out, "filled: log positions %d to %d, whose segment file was missing\n", gap.From, gap.To)
	}
	for _, lost := range result.Lost {
		partition, isKnown := result.Partitions[lost.Queue]
		if !isKnown {
			partition = fmt.Sprint("a deleted partition, queue ", lost.Queue)
		}
		fmt.Fprintf(out, "lost: offsets %d to %d of %s\n", lost.From, lost.To-1, partition)
	}
	for _, note := range result.TopicNotes {
		fmt.Fprintln(out, note)
	}
	if len(result.Log)+len(result.Filled) > 0 {
		fmt.Fprintln(out, "if a change of a group was taken out, the group has its earlier offsets or settings again. "+
			"One that then has no offset begins as a new one, perhaps at the end: check with penstock group describe")
		if !result.KnowsAllTopics {
			fmt.Fprintln(out, "warning: a change of a topic may be lost, too. Earlier settings can delete records, "+
				"so check all topics with penstock log topics before you start the broker")
		}
	}

	if err != nil {
		return fmt.Errorf("repairing %s: %w", dataDir, err)
	}
	if result.History == 0 { // a repair would have begun a new history
		fmt.Fprintln(out, "nothing is damaged")
	} else {
		fmt.Fprintf(out, "the index was rebuilt; history is now %d\n", result.History)
	}
	return nil
}
