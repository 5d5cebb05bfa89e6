package cli

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/spec/pollspec"
	"github.com/penstockio/penstock/rest/api"
)

// targetFlags are the keys of a target that can be given beside URLs. They apply to all targets.
type targetFlags struct {
	schema      string
	consistency string

	changes, every string // of the source
	selection      selection

	isOfCopy bool // plain files can be targets
}

func (f *targetFlags) addTo(command *cobra.Command) {
	flags := command.Flags()
	flags.StringVar(&f.changes, "changes", "", "`log` to read the binlog or WAL, or poll, which needs only SELECT (default: log)")
	flags.StringVar(&f.every, "every", "", "`time` between two rounds of polling (default: 1m)")
	flags.StringVar(&f.schema, "schema", "",
		"`rows`, full for native types, indexes and constraints, or database for all objects (default: rows)")
	flags.StringVar(&f.consistency, "consistency", "", "`table`, or transactional to keep the source's transactions whole (default: table)")
}

func (f targetFlags) check() error {
	switch {
	case f.changes != "" && f.changes != "log" && f.changes != pollspec.Poll:
		return usageErrorf("--changes must be log or poll")
	case !slices.Contains([]string{"", tablestream.RowsSchema, tablestream.FullSchema, tablestream.DatabaseSchema}, f.schema):
		return usageErrorf("--schema must be rows, full or database. To choose the tables of one schema, use --tables 'NAME.*'")
	case f.consistency != "" && f.consistency != tablestream.TableConsistency && f.consistency != tablestream.Transactional:
		return usageErrorf("--consistency must be table or transactional")
	}
	return nil
}

// applyTo returns a copy of a pipeline whose targets have the values of the flags that were given.
func (f targetFlags) applyTo(p api.Pipeline) api.Pipeline {
	p = pipelinefile.EditSources(p, func(_ string, s *api.PipelineSource) {
		s.Changes, s.Every = cmp.Or(f.changes, s.Changes), cmp.Or(f.every, s.Every)
	})
	if f.isOfCopy {
		p.Copy.Step = pollspec.CopyLoads
	}

	p.Targets = maps.Clone(p.Targets)
	for name, target := range p.Targets {
		target.Schema, target.Consistency = cmp.Or(f.schema, target.Schema), cmp.Or(f.consistency, target.Consistency)
		p.Targets[name] = target
	}
	return p
}

// checkSameOptions returns an error that names the first option in which a stored target differs from what was given for it.
func checkSameOptions(given, stored api.PipelineTarget) error {
	if schema := cmp.Or(stored.Schema, tablestream.RowsSchema); given.Schema != "" && given.Schema != schema {
		return fmt.Errorf("schema: %s", schema)
	}
	if consistency := cmp.Or(stored.Consistency, tablestream.TableConsistency); given.Consistency != "" && given.Consistency != consistency {
		return fmt.Errorf("consistency: %s", consistency)
	}
	return nil
}
