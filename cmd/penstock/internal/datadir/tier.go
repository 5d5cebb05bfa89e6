package datadir

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/broker"
	"github.com/penstockio/penstock/cmd/penstock/internal/server"
)

// tierTool is the command penstock tier, with its arguments.
type tierTool struct {
	configFile string
	url        string
}

func tierCommand() *cobra.Command {
	var t tierTool
	command := &cobra.Command{
		Use:   "tier",
		Short: "Look at what the broker has in tiered storage",
		Long: `These commands read the object store itself, with the settings broker.tier.* of the server's configuration. They
change nothing, and work whether the server runs or not. See also penstock restore --from.`,
	}
	command.PersistentFlags().StringVar(&t.configFile, "config", "", "configuration file of the server")
	command.PersistentFlags().StringVar(&t.url, "url", "", "s3://bucket/prefix or file:///folder (default: broker.tier.url)")

	command.AddCommand(&cobra.Command{
		Use:   "status",
		Short: "Show what a restore would bring back",
		Long:  "Prints the time of the newest complete state and its size. It exits with status 1 if an object is missing.",
		Args:  cobra.NoArgs,
		RunE:  t.inspectWith(broker.InspectTier).run,
	}, &cobra.Command{
		Use:   "verify",
		Short: "Download and check all that a restore would need",
		Long:  "Compares every object with its checksums. It exits with status 1 if one is damaged or missing.",
		Args:  cobra.NoArgs,
		RunE:  t.inspectWith(broker.VerifyTier).run,
	})
	return command
}

func (t *tierTool) inspectWith(inspect func(context.Context, map[string]string) (broker.TierStatus, error)) toolFunc {
	return func(ctx context.Context, out io.Writer, _ *slog.Logger) error {
		s, err := server.LoadSettings(t.configFile, os.Environ(), nil, server.KnownKeys())
		if err != nil {
			return err
		}

		return s.WithTierSettings(t.url, func(settings map[string]string) error {
			status, err := inspect(ctx, settings)
			if err != nil {
				return err
			}
			return printTierStatus(out, &status)
		})
	}
}

func printTierStatus(out io.Writer, s *broker.TierStatus) error {
	state := fmt.Sprintf("%s (%v ago)", s.Time.UTC().Format(time.RFC3339), time.Since(s.Time).Round(time.Second))
	if s.WasStopped {
		state += ", when the broker was stopped"
	}

	table := tabwriter.NewWriter(out, 0, 0, 3, ' ', 0)
	fmt.Fprintf(table, "cluster\t%s\n", s.ClusterID)
	fmt.Fprintf(table, "claims\t%d\n", s.Epoch)
	fmt.Fprintf(table, "complete as of\t%s\n", state)
	fmt.Fprintf(table, "data\t%d bytes in %d objects\n", s.Bytes, s.Objects)
	fmt.Fprintf(table, "a restore downloads\t%d bytes\n", s.RestoreBytes)
	fmt.Fprintf(table, "being uploaded or deleted\t%d bytes\n", s.OtherBytes)
	if err := table.Flush(); err != nil || len(s.Damage) == 0 {
		return err
	}

	for _, err := range s.Damage {
		fmt.Fprintln(out, err)
	}
	return fmt.Errorf("%d objects are damaged or missing: put them back from a copy or an earlier version. A broker "+
		"uploads again what it still has on its disk", len(s.Damage))
}
