package connectors

import (
	"context"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/rest/api"
)

func (cc *connectorCommands) reloadCommand() *cobra.Command {
	command := cc.commandForConnectors("reload CONNECTOR [TOPIC...]",
		"Rebuild the indices of a sink while the old ones serve, and then replace those", cobra.MinimumNArgs(1))
	command.Example = "  penstock connector reload search\n" +
		"  penstock connector reload search shop.shop.orders --from-snapshot shop --wait 1h"

	var request api.ReloadRequest
	flags := command.Flags()
	flags.StringVar(&request.FromSnapshot, "from-snapshot", "",
		"have this source resync the tables, instead of reading the topics from their start; auto finds the source")
	flags.BoolVar(&request.Force, "force", false, "even if the new indices may lack documents, or have outdated ones")
	flags.BoolVar(&request.SkipBadRecords, "skip-bad-records", false,
		"skip the records that the sink would skip or drop, instead of stopping at the first")
	limit := flags.Duration("wait", 0, "wait up to this long for the reload to end")
	showsStatus := flags.Bool("status", false, "start none, but show the reload that is under way")
	cancels := flags.Bool("cancel", false, "give up the reload that is under way")
	command.MarkFlagsMutuallyExclusive("status", "cancel", "from-snapshot")
	command.MarkFlagsMutuallyExclusive("status", "cancel", "force")
	command.MarkFlagsMutuallyExclusive("status", "cancel", "skip-bad-records")
	cc.AddYesFlag(command)

	return cc.Remote(command, func(ctx context.Context, args []string) (err error) {
		if err := cc.requirePenstock(ctx, "connector reload"); err != nil {
			return err
		}

		var info api.ReloadInfo
		name := args[0]
		switch request.Topics = args[1:]; {
		case *showsStatus:
			info, err = cc.Worker.Reload(ctx, name)
		case *cancels:
			if info, err = cc.Worker.CancelReload(ctx, name); err == nil {
				cc.NoteWarnings(info.Warnings)
			}
		default:
			info, err = cc.startReload(ctx, name, request)
		}

		if err == nil && *limit > 0 && !*cancels {
			info, err = cc.awaitReload(ctx, name, *limit)
		}
		if err != nil {
			return err
		}

		t := client.NewTable("RELOAD", "STATE", "BACKLOG", "PROBLEM")
		t.Add(info.ID, string(info.State), strconv.FormatInt(info.Backlog, 10), info.Problem)
		return cc.Print(info, t)
	})
}

func (cc *connectorCommands) startReload(ctx context.Context, name string, request api.ReloadRequest) (api.ReloadInfo, error) {
	if err := cc.Confirm(ctx, "rebuild the indices of "+name+" at "+cc.Worker.Base+", and then delete the old ones"); err != nil {
		return api.ReloadInfo{}, err
	}

	info, err := cc.Worker.StartReload(ctx, name, request)
	if err == nil {
		cc.NoteWarnings(info.Warnings)
		cc.Notef("Connector %s writes the new indices. To see how far it is: penstock connector reload %s --status", info.Loader, name)
	}
	return info, err
}

// awaitReload waits until a reload is done. The reload does not depend on that.
func (c *cluster) awaitReload(ctx context.Context, name string, limit time.Duration) (api.ReloadInfo, error) {
	for deadline := time.Now().Add(limit); ; {
		info, err := c.Worker.Reload(ctx, name)
		switch {
		case err != nil || info.State == api.ReloadDone:
			return info, err
		case info.State == api.ReloadCancelled:
			return info, exit.Errorf(exit.Refused, "the reload was cancelled")
		case info.State == api.ReloadFailing:
			return info, exit.Errorf(exit.Refused, "%s. Remove the cause, or give the reload up with --cancel", info.Problem)
		case time.Now().After(deadline):
			return info, exit.Errorf(exit.TimedOut, "the reload is still %s after %v, and goes on", info.State, limit)
		}

		if !wait.Sleep(ctx, client.AwaitInterval) {
			return info, ctx.Err()
		}
	}
}
