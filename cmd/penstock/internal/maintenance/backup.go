package maintenance

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/rest/api"
)

func (s *session) backupCommand() *cobra.Command {
	return s.Administrative(&cobra.Command{
		Use:   "backup [FOLDER]",
		Short: "Copy the data of a running server into a new folder on its machine",
		Long: `Copies all that the bundled broker holds at this moment: records, connectors, offsets, schemas and users, and the key
for secrets. Producers and connectors keep running. Only a super user may do this.

FOLDER is a new folder directly in one of the server's broker.backup.dirs. A bare name is put into the first of them. The
default is a name with the time. The command waits until the copy was checked; an interrupt cancels the backup.
See also penstock restore.`,
		Args: cobra.MaximumNArgs(1),
	}, s.backUp)
}

func (s *session) backUp(ctx context.Context, args []string) error {
	request := api.BackupRequest{Path: time.Now().UTC().Format("penstock-20060102T150405Z")}
	if len(args) > 0 {
		request.Path = args[0]
	}
	backup, err := s.Worker.StartBackup(ctx, request)
	if err != nil {
		return err
	}

	backup, err = s.awaitBackup(ctx, backup)
	if ctx.Err() != nil {
		backup, err = s.Worker.CancelBackup(context.WithoutCancel(ctx))
	}
	if err != nil {
		return err
	}
	if backup.State != api.BackupCompleted {
		return exit.Errorf(exit.Finding, "there is no backup in %s: %s", backup.Path, backup.Error)
	}

	t := client.NewTable("FOLDER", "TIME", "BYTES")
	t.Add(backup.Path, backup.Time.Format(time.RFC3339), backup.Bytes)
	if err := s.Print(backup, t); err != nil || len(backup.Damage) == 0 {
		return err
	}
	return exit.Errorf(exit.Finding, "the server's log is damaged, and so is the backup; keep the earlier ones:\n%s",
		strings.Join(backup.Damage, "\n"))
}

// awaitBackup returns the status of a backup when it has ended.
func (s *session) awaitBackup(ctx context.Context, backup api.Backup) (api.Backup, error) {
	const noteInterval = 10 * time.Second

	lastNote := time.Now()
	for backup.State == api.BackupRunning && wait.Sleep(ctx, client.AwaitInterval) {
		next, err := s.Worker.LastBackup(ctx)
		if err != nil {
			return backup, fmt.Errorf("following the backup in %s: %w", backup.Path, err)
		}
		if next.Path != backup.Path {
			return backup, exit.Errorf(exit.Finding, "the backup has ended, and another has begun since: "+
				"check this one with penstock restore --verify-only %s", backup.Path)
		}

		if backup = next; time.Since(lastNote) > noteInterval {
			s.Notef("%d of %d MiB are copied", backup.CopiedBytes>>20, backup.Bytes>>20)
			lastNote = time.Now()
		}
	}
	return backup, nil
}
