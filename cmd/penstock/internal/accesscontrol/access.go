package accesscontrol

import (
	"bytes"
	"context"
	"encoding/json"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/internal/access/audit"
	"github.com/penstockio/penstock/rest/api"
)

func (s *session) accessCommand() *cobra.Command {
	return client.ParentCommand("access", "Export, import and check all users and ACLs",
		s.Administrative(&cobra.Command{
			Use:   "export",
			Short: "Print all users, ACLs and quotas as JSON, without passwords",
			Args:  cobra.NoArgs,
		}, s.exportAccess),
		s.Administrative(&cobra.Command{
			Use:   "import FILE",
			Short: "Add what an export has; - is stdin. Nothing is removed, and users keep their passwords",
			Args:  cobra.ExactArgs(1),
		}, s.importAccess),
		s.Administrative(&cobra.Command{
			Use:   "lint",
			Short: "List the users and ACLs that are probably mistakes",
			Args:  cobra.NoArgs,
		}, s.lintAccess),
	)
}

func (s *session) exportAccess(ctx context.Context, _ []string) error {
	if s.Format != client.TableFormat && s.Format != client.JSONFormat {
		return exit.UsageErrorf("an export is JSON: leave out --output")
	}
	export, err := s.Worker.ExportAccess(ctx)
	if err != nil {
		return err
	}

	s.Format = client.JSONFormat
	return s.Print(export, nil)
}

func (s *session) importAccess(ctx context.Context, args []string) error {
	text, err := s.ReadFile(ctx, args[0])
	if err != nil {
		return exit.UsageErrorf("reading the export: %w", err)
	}

	var export api.AccessExport
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields() // a misspelled "deny" would allow
	if err := decoder.Decode(&export); err != nil {
		return exit.UsageErrorf("%s is not what penstock access export prints: %w", args[0], err)
	}
	if err := s.Worker.ImportAccess(ctx, export); err != nil {
		return err
	}

	s.Notef("Users that are new have no password: penstock user passwd gives them one.")
	return s.PrintOutcomes(client.Outcome{Name: args[0], Result: "imported"})
}

func (s *session) lintAccess(ctx context.Context, _ []string) error {
	findings, err := s.Worker.LintAccess(ctx)
	if err != nil {
		return err
	}

	t := client.NewTable("FINDING")
	for _, finding := range findings {
		t.Add(finding)
	}
	if err := s.Print(findings, t); err != nil || len(findings) == 0 {
		return err
	}
	return exit.Errorf(exit.Finding, "some users or ACLs need a look")
}

func (s *session) auditCommand() *cobra.Command {
	command := &cobra.Command{
		Use:   "verify [FOLDER]",
		Short: "Check that no line of the audit log was changed or removed: of the server's, or of the one in a folder",
		Args:  cobra.MaximumNArgs(1),
	}
	return client.ParentCommand("audit", "Work with the audit log", s.Administrative(command, s.verifyAudit))
}

func (s *session) verifyAudit(ctx context.Context, args []string) (err error) {
	var report api.AuditReport
	if len(args) > 0 {
		report = api.NewAuditReport(audit.Verify(args[0]))
	} else if report, err = s.Worker.VerifyAudit(ctx); err != nil {
		return err
	}

	t := client.NewTable("INTACT", "FIRST", "LAST", "HASH OF THE LAST LINE")
	t.Add(report.Problem == "", report.First, report.Last, report.LastHash)
	if err := s.Print(report, t); err != nil || report.Problem == "" {
		return err
	}
	return exit.Errorf(exit.Finding, "%s", report.Problem)
}
