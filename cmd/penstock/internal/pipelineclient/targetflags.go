package pipelineclient

import (
	"cmp"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/spec/copies"
	"github.com/penstockio/penstock/internal/pipeline/spec/pollspec"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/rest/api"
)

// TargetFlags are the keys of a target that can be given beside URLs. They apply to all targets.
type TargetFlags struct {
	Schema      string
	consistency string

	AllowsReplaced bool

	Changes, every string // of the source
	Selection      Selection

	IsOfCopy bool // plain files can be targets
}

// AddTo adds the flags to a command.
func (f *TargetFlags) AddTo(command *cobra.Command) {
	flags := command.Flags()
	flags.StringVar(&f.Changes, "changes", "", "`log` to read the binlog or WAL, or poll, which needs only SELECT (default: log)")
	flags.StringVar(&f.every, "every", "", "`time` between two rounds of polling (default: 1m)")
	flags.StringVar(&f.Schema, "schema", "",
		"`rows`, full for native types, indexes and constraints, or database for all objects (default: rows)")
	flags.StringVar(&f.consistency, "consistency", "", "`table`, or transactional to keep the source's transactions whole (default: table)")
}

// AddAllowReplacedTo adds the flag --allow-replaced to a command. A cutover has a flag of that name with a wider meaning.
func (f *TargetFlags) AddAllowReplacedTo(command *cobra.Command) {
	command.Flags().BoolVar(&f.AllowsReplaced, "allow-replaced", false,
		"replace the values that a table can't hold, if it can't get the column _originals (default: the table stops)")
}

func (f TargetFlags) check() error {
	switch {
	case f.Changes != "" && f.Changes != "log" && f.Changes != pollspec.Poll:
		return exit.UsageErrorf("--changes must be log or poll")
	case !slices.Contains([]string{"", streamspec.RowsSchema, streamspec.FullSchema, streamspec.DatabaseSchema}, f.Schema):
		return exit.UsageErrorf("--schema must be rows, full or database. To choose the tables of one schema, use --tables 'NAME.*'")
	case f.consistency != "" && f.consistency != streamspec.TableConsistency && f.consistency != streamspec.Transactional:
		return exit.UsageErrorf("--consistency must be table or transactional")
	}
	return nil
}

// applyTo returns a copy of a pipeline whose targets have the values of the flags that were given.
func (f TargetFlags) applyTo(p api.Pipeline) api.Pipeline {
	p = pipelinefile.EditSources(p, func(_ string, s *api.PipelineSource) {
		s.Changes, s.Every = cmp.Or(f.Changes, s.Changes), cmp.Or(f.every, s.Every)
	})
	if f.IsOfCopy {
		p.Copy.Step = copies.Loads
	}

	p.Targets = maps.Clone(p.Targets)
	for name, target := range p.Targets {
		target.Schema, target.Consistency = cmp.Or(f.Schema, target.Schema), cmp.Or(f.consistency, target.Consistency)
		target.AllowsReplaced = target.AllowsReplaced || f.AllowsReplaced
		p.Targets[name] = target
	}
	return p
}
