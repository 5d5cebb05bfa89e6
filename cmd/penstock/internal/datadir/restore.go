package datadir

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/broker"
	"github.com/penstockio/penstock/broker/backup"
	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/cmd/penstock/internal/server"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/providers"
	"github.com/penstockio/penstock/worker"
)

// restoreTool is the command penstock restore, with its arguments.
type restoreTool struct {
	backup           string
	tierURL          string
	keyFile          string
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
		Use:   "restore [FOLDER]",
		Short: "Make a new data directory from a backup, or from tiered storage",
		Long: `Checks a backup of penstock backup, and copies it into an empty data directory. Run it as the user of the server,
and stop all workers of the old server first.

With --from in the place of FOLDER it restores from tiered storage, with the settings broker.tier.* of the configuration.
It fences the old broker and downloads no records. The exit status is 8 if the restore has worked, but the old broker was
not stopped, so that its last writes may be lost.

Connectors come back stopped, since their targets are ahead of the backup, and some may have been deleted since. Open
transactions are aborted. Consumers and sinks learn from a new leader epoch that offsets come again.`,
		Args: func(command *cobra.Command, args []string) error {
			if r.tierURL != "" {
				return cobra.ExactArgs(0)(command, args)
			}
			return cobra.ExactArgs(1)(command, args)
		},
		RunE: func(command *cobra.Command, args []string) error {
			if len(args) > 0 {
				r.backup = args[0]
			}
			return toolFunc(r.run).run(command, args)
		},
	}

	flags := command.Flags()
	flags.StringVar(&r.tierURL, "from", "", "URL of tiered storage: s3://bucket/prefix or file:///folder")
	flags.StringVar(&r.keyFile, "key-file", "", "copy of the old server's keys/secrets.key, which tiered storage does not have")
	flags.StringVar(&r.configFile, "config", "",
		"configuration file of the server, for data-dir, config.storage.topic and broker.tier.*")
	flags.StringVar(&r.dataDir, "data-dir", "", "empty or new folder (default: from the configuration, or ./penstock-data)")
	flags.BoolVar(&r.isNewCluster, "new-cluster-id", false, "for a copy that runs beside the original")
	flags.BoolVar(&r.startsConnectors, "start-connectors", false, "leave the connectors in the states that they had")
	flags.BoolVar(&r.repairs, "repair", false, "accept a damaged log or damaged objects, and give up their records")
	flags.BoolVar(&r.onlyVerifies, "verify-only", false, "compare the backup with its checksums, and write nothing")
	return command
}

func (r *restoreTool) run(ctx context.Context, out io.Writer, log *slog.Logger) error {
	if r.onlyVerifies && r.tierURL != "" {
		return (&tierTool{configFile: r.configFile, url: r.tierURL}).inspectWith(broker.VerifyTier)(ctx, out, log)
	}
	if r.onlyVerifies {
		return verifyBackup(ctx, out, r.backup)
	}

	s, err := server.LoadSettings(r.configFile, os.Environ(), nil, server.KnownKeys())
	if err != nil {
		return err
	}
	if r.dataDir == "" {
		r.dataDir = s.Get("data-dir", server.DefaultDataDir)
	}
	if err := client.RefuseStoreURL(r.dataDir); err != nil {
		return err
	}

	var keyring *providers.Keyring
	if r.keyFile != "" {
		if keyring, err = providers.ReadKeyring(r.keyFile); err != nil {
			return fmt.Errorf("checking --key-file: %w", err)
		}
	}

	restore := broker.Restore{Backup: r.backup, DataDir: r.dataDir, KeyFile: r.keyFile, IsNewCluster: r.isNewCluster}
	if r.repairs {
		restore.Repair = func() error { return repairLog(ctx, out, log, r.dataDir) }
	}
	var prepared preparation
	restore.Prepare = func(b *broker.Broker) (err error) {
		prepared, err = r.prepare(ctx, b, s.WorkerValue("config.storage.topic"), keyring, log)
		return err
	}

	if r.tierURL == "" {
		restored, err := restore.Run(ctx, log)
		if err != nil {
			return fmt.Errorf("restoring %s: %w", r.backup, err)
		}
		r.report(out, restored, prepared)
		return nil
	}

	var restored broker.Restored
	err = s.WithTierSettings(r.tierURL, func(settings map[string]string) (err error) {
		for _, key := range []string{"log.segment.bytes", "message.max.bytes"} { // the restore begins a segment
			if size := s.Get("broker."+key, ""); size != "" {
				settings[key] = size
			}
		}
		restore.Tier = settings
		restored, err = restore.Run(ctx, log)
		return err
	})
	if err != nil {
		return fmt.Errorf("restoring from tiered storage: %w", err)
	}
	r.report(out, restored, prepared)
	return r.reportTier(out, restored, s)
}

// reportTier adds what is particular to a restore from tiered storage. Its error says what may be lost.
func (r *restoreTool) reportTier(out io.Writer, restored broker.Restored, s *server.Settings) error {
	fmt.Fprintf(out, "The records are still in tiered storage: start the server with broker.tier.url=%s.\n", r.tierURL)
	if r.keyFile == "" && s.Get("secrets.key.file", "") == "" {
		fmt.Fprintf(out, "No --key-file was given. Before the start, copy the old server's key to %s, "+
			"or its sealed secrets can't be read.\n", broker.KeyFile(r.dataDir))
	}
	for _, err := range restored.Damage {
		fmt.Fprintf(out, "Given up, with all that depends on it: %v\n", err)
	}

	if len(restored.Damage) > 0 {
		return exit.MayHaveLostf("the restore is complete as of %s, but for what was given up", restored.Time.Format(time.RFC3339))
	}
	if !restored.MayHaveLost {
		fmt.Fprintln(out, "The old broker was stopped then. Nothing is lost, unless it has run without tiered storage since.")
		return nil
	}
	return exit.MayHaveLostf("the restore is complete, but what the old broker acknowledged after %s (%v ago) is lost. "+
		"While its uploads worked, that is the last broker.tier.upload.ms of its writes",
		restored.Time.Format(time.RFC3339), time.Since(restored.Time).Round(time.Second))
}

// preparation is what a restore has found out about the connectors.
type preparation struct {
	stopped    worker.Stopped
	withoutKey []string // the connectors with secrets whose key is not in --key-file
}

// prepare checks the keyring, unless that is nil, and stops the connectors of a restored broker.
func (r *restoreTool) prepare(
	ctx context.Context, b *broker.Broker, configTopic string, keyring *providers.Keyring, log *slog.Logger,
) (p preparation, err error) {
	clients, err := kafka.New(kafka.Config{
		Bootstrap: []string{b.AdvertisedAddr()},
		Dialer:    func(ctx context.Context, _, _ string) (net.Conn, error) { return b.Dial(ctx, "restore") },
	}, log)
	if err != nil {
		return p, err
	}

	if keyring != nil {
		keyIDs, err := worker.SealingKeyIDs(ctx, clients, configTopic, log)
		if err != nil {
			return p, fmt.Errorf("reading the connectors to check --key-file: %w", err)
		}
		if p.withoutKey, err = r.checkKeys(keyring, keyIDs); err != nil {
			return p, err
		}
	}

	if !r.startsConnectors {
		if p.stopped, err = worker.StopAll(ctx, clients, configTopic, log); err != nil {
			return p, fmt.Errorf("stopping the connectors: %w; give the server's --config, or --start-connectors", err)
		}
	}
	return p, nil
}

// checkKeys returns the sorted names of the connectors that need a key which the keyring lacks. It returns an error only if
// the keyring has none of the keys, since the old server too may have lacked some after a rotation.
func (r *restoreTool) checkKeys(keyring *providers.Keyring, keyIDs map[string][]string) (withoutKey []string, err error) {
	hasAny := false
	for connector, ids := range keyIDs {
		hasAny = hasAny || slices.ContainsFunc(ids, keyring.HasKey)
		if slices.ContainsFunc(ids, func(id string) bool { return !keyring.HasKey(id) }) {
			withoutKey = append(withoutKey, connector)
		}
	}
	slices.Sort(withoutKey)

	if len(withoutKey) > 0 && !hasAny {
		first := withoutKey[0]
		return nil, fmt.Errorf("--key-file %s opens none of the sealed secrets: those of connector %q need the key %s. "+
			"Give the old server's keys/secrets.key, or its secrets.key.file. If that is lost, restore without --key-file, "+
			"and set the secrets again", r.keyFile, first, keyIDs[first][0])
	}
	return withoutKey, nil
}

func (r *restoreTool) report(out io.Writer, restored broker.Restored, prepared preparation) {
	fmt.Fprintf(out, "%s now holds cluster %s as of %s.\n", r.dataDir, restored.ClusterID, restored.Time.Format(time.RFC3339))
	fmt.Fprintln(out, "Users, passwords and ACLs are those of that time, too: repeat later changes.")

	if topics := restored.ExpiredTopics; len(topics) > 0 {
		fmt.Fprintf(out, "The backup is older than the retention.ms of these topics, so the server deletes their records "+
			"5 minutes after its start: %q\nTo have time to raise it, start with a larger broker.log.retention.check.interval.ms.\n",
			topics)
	}
	if len(prepared.withoutKey) > 0 {
		fmt.Fprintf(out, "%s lacks the key for the secrets of the connectors %q.\n"+
			"Add that key as a further line to the server's key file before the start, or set those secrets again.\n",
			r.keyFile, prepared.withoutKey)
	}

	stopped := prepared.stopped
	if len(stopped.Pipelines)+len(stopped.Connectors) > 0 {
		fmt.Fprintln(out, "These were running, and are stopped now. Start the server, and then those that you want:")
	}
	for _, name := range quotedForShell(stopped.Pipelines) {
		fmt.Fprintln(out, "  penstock pipeline apply -f FILE && penstock pipeline resume", name)
	}
	if len(stopped.Connectors) > 0 {
		fmt.Fprintln(out, "  penstock connector resume", strings.Join(quotedForShell(stopped.Connectors), " "))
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
