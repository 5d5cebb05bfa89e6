package pipelines

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/cmd/penstock/internal/pipelineclient"
	"github.com/penstockio/penstock/rest/api"
)

const cutoverHelp = `Hands the SQL targets of a pipeline over to an application. Stop the application's writes to the source first.

It waits until the targets have caught up. It stops, and the pipeline goes on, if the source is still being written, or if the
copy lacks anything that no flag accepts. Otherwise it sets the sequences, and ends the pipeline for good: it drops the
replication slot, and Penstock's own tables and columns in the targets. Only the table _penstock_cutover stays there, which keeps
pipelines away from the application's rows. The cutover never changes the source's tables. After an interruption, run it again.`

// cutoverFlags are those that both commands for a cutover have.
type cutoverFlags struct {
	verifies bool
	request  api.CutoverRequest
	command  *cobra.Command
}

func (f *cutoverFlags) addTo(command *cobra.Command) {
	f.command = command
	command.Flags().BoolVar(&f.request.Reverses, "reverse", false, "start a pipeline that keeps the old database current, as a way back")
	command.Flags().BoolVar(&f.verifies, "verify", false, "compare all rows first, and do not cut over if they differ")
	command.Flags().BoolVar(&f.request.AllowsMissing, "allow-missing", false,
		"cut over although a target lacks objects of the source, such as triggers, or its schema differs")
	command.Flags().BoolVar(&f.request.AllowsReplaced, "allow-replaced", false,
		"cut over although a target has replaced values that it can't hold")
	command.Flags().BoolVar(&f.request.AllowsUnseen, "allow-unseen-transactions", false,
		"cut over although the source does not show its open transactions")
}

func (s *session) cutoverCommand() *cobra.Command {
	command := &cobra.Command{
		Use:   "cutover {SOURCE TARGET... | -f FILE}",
		Short: "End penstock sync, so that an application can run on its target",
		Long: cutoverHelp + `

It uses the penstock sync that runs in the data directory. If none does, it runs that pipeline itself.`,
		Example: `  penstock cutover mysql://cdc@old/shop postgres://app@new/shop --data-dir ./state
  penstock cutover -f shop.yaml --data-dir ./state --verify`,
	}

	var targets pipelineclient.TargetFlags
	targets.AddTo(command)
	path := command.Flags().StringP("file", "f", "", "pipeline `file` in YAML or JSON, or - for stdin")
	var flags cutoverFlags
	flags.addTo(command)
	command.Flags().Bool("adopt", false, "has no effect; it lets you repeat the arguments of penstock sync")
	s.defaultToDataDir(command)

	return s.forPipelines(command, func(ctx context.Context, args []string) error {
		file, err := s.PipelineToSync(ctx, *path, args, targets)
		if err != nil {
			return err
		}
		stored, err := s.FindStored(ctx, file)
		if err != nil {
			return err
		}

		named, err := storedTargetsOf(file, stored)
		if err != nil {
			return err
		}
		if len(named) < len(stored.Targets) {
			return exit.UsageErrorf("pipeline %s has further targets, and a cutover ends it for all of them: name them all", stored.Name)
		}
		if err := addLogins(&flags.request, file, stored); err != nil {
			return err
		}
		return s.cutOver(ctx, stored.Name, flags)
	})
}

func (s *session) pipelineCutoverCommand() *cobra.Command {
	command := &cobra.Command{
		Use:   "cutover NAME",
		Short: "End a pipeline, so that an application can run on its target",
		Long:  cutoverHelp,
		Args:  cobra.ExactArgs(1),
	}
	var flags cutoverFlags
	flags.addTo(command)

	return s.forPipelines(command, func(ctx context.Context, args []string) error { return s.cutOver(ctx, args[0], flags) })
}

func (s *session) cutOver(ctx context.Context, name string, flags cutoverFlags) error {
	began := time.Now()
	status, err := s.CatchUp(ctx, name)
	if err != nil {
		return err
	}
	earlier := []api.CutoverStep{{Name: "wait for loads and changes", Millis: time.Since(began).Milliseconds()}}

	if status.State == api.PipelineCutOver {
		earlier = nil
	} else if flags.verifies {
		began = time.Now()
		if err := s.verifyForCutover(ctx, name); err != nil {
			return err
		}
		earlier = append(earlier, api.CutoverStep{Name: "verify", Millis: time.Since(began).Milliseconds()})
	}

	report, err := s.Worker.StartCutover(ctx, name, flags.request)
	if err != nil {
		return err
	}
	if report, err = s.AwaitCutover(ctx, report); err != nil {
		return err
	}

	report.Steps = append(earlier, report.Steps...)
	s.NoteOnce(report.Warnings)
	printed := cutoverTable(report)
	if report.State == api.CutoverDone && report.WayBack != "" {
		dataDir, _ := s.ChooseSocket(flags.command.Flag("data-dir").Value.String()) // the command has done that before
		printed.Footer = describeWayBack(report.WayBack, dataDir) + printed.Footer
	}
	if err := s.Print(report, printed); err != nil {
		return err
	}

	switch {
	case report.State == api.CutoverDone && len(report.Missing) > 0 && !flags.request.AllowsMissing:
		return exit.Errorf(exit.Finding, "pipeline %s is cut over, but the copy lacks objects that --allow-missing has not accepted", name)
	case report.State == api.CutoverDone:
		return nil
	case report.StoppedAt != 0:
		return exit.Errorf(exit.Finding, "pipeline %s has stopped for good, but the cutover is not finished: %s. Run it again",
			name, report.Problem)
	}
	return exit.Errorf(exit.Finding, "pipeline %s is not cut over, and can go on: %s", name, report.Problem)
}

// verifyForCutover prints a report only if a table differs, since the cutover has its own.
func (s *session) verifyForCutover(ctx context.Context, name string) error {
	started, err := s.Worker.Verify(ctx, name, api.VerifyRequest{})
	if err != nil {
		return err
	}
	report, err := s.awaitVerification(ctx, started)
	if err != nil || report.IsEqual {
		return err
	}

	if err := s.Print(report, verificationTable(report, api.VerifyRequest{Repairs: true})); err != nil {
		return err
	}
	return exit.Errorf(exit.Finding, "pipeline %s is not cut over, since it is not verified as equal: %s. To fix that, run "+
		"penstock verify --repair", name, countVerdicts(report))
}

func cutoverTable(c api.Cutover) *client.Table {
	t := client.NewTable("STEP", "TIME")
	for _, step := range c.Steps {
		t.Add(step.Name, fmt.Sprintf("%.1f s", float64(step.Millis)/1000))
	}

	if c.State == api.CutoverDone {
		for _, sentence := range c.Missing {
			t.Footer += "\nMissing: " + sentence
		}
		t.Footer += fmt.Sprintf("\n%s\n%s\n", describeLastVerify(c.Verified), describeOutcome(c))
	}
	return t
}

// describeOutcome returns the last line of a cutover that is done.
func describeOutcome(c api.Cutover) string {
	if len(c.Missing) > 0 {
		return fmt.Sprintf("Pipeline %s is cut over, but the copy lacks what is listed above. Add what the application needs "+
			"before you start it.", c.Pipeline)
	}
	return fmt.Sprintf("Pipeline %s is cut over. The application can use %s now.", c.Pipeline, strings.Join(c.Targets, ", "))
}

func describeLastVerify(v api.CutoverVerified) string {
	all := v.Equal + v.Different + v.Unknown
	switch age := max(time.Since(time.UnixMilli(v.OldestAt)), 0).Round(time.Second); {
	case v.Different > 0:
		return fmt.Sprintf("The last verify found that %d of the %d tables DIFFER from the source.", v.Different, all)
	case v.Equal == 0:
		return "The tables were never verified."
	case v.Unknown > 0:
		return fmt.Sprintf("The last verify found %d of the %d tables equal, %s ago. The others were never verified.", v.Equal, all, age)
	default:
		return fmt.Sprintf("The last verify found all tables equal, %s ago.", age)
	}
}
