package main

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/broker"
	"github.com/penstockio/penstock/broker/store/backup"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/worker"
)

// restoreTool is the command penstock restore, with its arguments.
type restoreTool struct {
	backup           string
	configFile       string
	dataDir          string
	isNewCluster     bool
	startsConnectors bool
	repairs          bool
	onlyVerifies     bool
}

func restoreCommand() *cobra.Command {
	var r restoreTool
	command := &cobra.Command{
		Use:   "restore FOLDER",
		Short: "Make a new data directory from a backup",
		Long: `Checks a backup of penstock backup, and copies it into an empty data directory. Run it as the user of the server,
and stop all workers of the old server first.

Connectors come back stopped, since their targets are ahead of the backup, and some may have been deleted since. Open
transactions are aborted. Consumers and sinks learn from a new leader epoch that offsets come again.`,
		Args: cobra.ExactArgs(1),
		RunE: func(command *cobra.Command, args []string) error {
			r.backup = args[0]
			return toolFunc(r.run).run(command, args)
		},
	}

	flags := command.Flags()
	flags.StringVar(&r.configFile, "config", "", "configuration file of the server, for data-dir and config.storage.topic")
	flags.StringVar(&r.dataDir, "data-dir", "", "empty or new folder (default: from the configuration, or ./penstock-data)")
	flags.BoolVar(&r.isNewCluster, "new-cluster-id", false, "for a copy that runs beside the original")
	flags.BoolVar(&r.startsConnectors, "start-connectors", false, "leave the connectors in the states that they had")
	flags.BoolVar(&r.repairs, "repair", false, "accept a backup of a damaged log, and give up the damaged records")
	flags.BoolVar(&r.onlyVerifies, "verify-only", false, "compare the backup with its checksums, and write nothing")
	return command
}

func (r *restoreTool) run(ctx context.Context, out io.Writer, log *slog.Logger) error {
	if r.onlyVerifies {
		return verifyBackup(ctx, out, r.backup)
	}

	s, err := loadSettings(r.configFile, os.Environ(), nil, knownKeys())
	if err != nil {
		return err
	}
	if r.dataDir == "" {
		r.dataDir = s.get("data-dir", defaultDataDir)
	}

	restore := broker.Restore{Backup: r.backup, DataDir: r.dataDir, IsNewCluster: r.isNewCluster}
	if r.repairs {
		restore.Repair = func() error { return repairLog(ctx, out, log, r.dataDir) }
	}
	var stopped []string
	if !r.startsConnectors {
		restore.Prepare = func(b *broker.Broker) (err error) {
			stopped, err = stopConnectors(ctx, b, s, log)
			return err
		}
	}

	restored, err := restore.Run(ctx, log)
	if err != nil {
		return fmt.Errorf("restoring %s: %w", r.backup, err)
	}
	r.report(out, restored, stopped)
	return nil
}

func stopConnectors(ctx context.Context, b *broker.Broker, s *settings, log *slog.Logger) ([]string, error) {
	clients, err := kafka.New(kafka.Config{
		Bootstrap: []string{b.AdvertisedAddr()},
		Dialer:    func(ctx context.Context, _, _ string) (net.Conn, error) { return b.Dial(ctx, "restore") },
	}, log)
	if err != nil {
		return nil, err
	}

	stopped, err := worker.StopConnectors(ctx, clients, s.workerValue("config.storage.topic"), log)
	if err != nil {
		return nil, fmt.Errorf("stopping the connectors: %w; give the server's --config, or --start-connectors", err)
	}
	return stopped, nil
}

func (r *restoreTool) report(out io.Writer, restored broker.Restored, stopped []string) {
	fmt.Fprintf(out, "%s now holds cluster %s as of %s.\n", r.dataDir, restored.ClusterID, restored.Time.Format(time.RFC3339))
	fmt.Fprintln(out, "Users, passwords and ACLs are those of that time, too: repeat later changes.")

	if topics := restored.ExpiredTopics; len(topics) > 0 {
		fmt.Fprintf(out, "The backup is older than the retention.ms of these topics, so the server deletes their records "+
			"5 minutes after its start: %q\nTo have time to raise it, start with a larger broker.log.retention.check.interval.ms.\n",
			topics)
	}
	if len(stopped) > 0 {
		fmt.Fprintf(out, "These connectors were running, and are stopped now. Start the server, and then those that you want:\n"+
			"  penstock connector resume %s\n", strings.Join(quotedForShell(stopped), " "))
	}
}

// quotedForShell returns words that a shell reads as these names. Users choose them, so they may have any character.
func quotedForShell(names []string) (words []string) {
	for _, name := range names {
		words = append(words, "'"+strings.ReplaceAll(name, "'", `'\''`)+"'")
	}
	return words
}

func verifyBackup(ctx context.Context, out io.Writer, folder string) error {
	manifest, err := backup.ReadManifest(folder)
	if err != nil {
		return err
	}
	if err := manifest.Verify(ctx, folder); err != nil {
		return err
	}
	if len(manifest.Damage) > 0 {
		return fmt.Errorf("the log was damaged when the backup was made:\n%s", strings.Join(manifest.Damage, "\n"))
	}

	fmt.Fprintf(out, "the backup of %s is intact: %d files, %d bytes\n",
		manifest.Time.Format(time.RFC3339), len(manifest.Files), manifest.Size())
	return nil
}
