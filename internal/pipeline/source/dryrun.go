package source

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/requests/plans"
	"github.com/penstockio/penstock/internal/pipeline/source/documents"
	"github.com/penstockio/penstock/internal/pipeline/source/joined"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
	"github.com/penstockio/penstock/internal/pipeline/source/tableread"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// A pipeline's plan comes from a dry run of its source task. The dry run starts from the offset and the tables that the
// real task has stored, and defines the tables as the database has them now. The engine then makes its usual decisions.
// The task is never started, so it reads no log, and the engine's records are discarded.

// PlanOptions say which rows a dry run may read.
type PlanOptions struct {
	WantsSamples bool                 // see [plans.PlanRequest]
	Reader       sourcedb.TableReader // nil unless the database can read tables without its stream
}

// Plan makes a dry run, in place of [Engine.Open]. define passes all tables and omissions to the engine.
func (e *Engine) Plan(
	ctx context.Context, options PlanOptions, define func() (sourcedb.Inventory, error),
) (none plans.Source, err error) {
	run := &dryRun{engine: e, reader: options.Reader}
	e.documents.onSurveyed = run.recordIdentityChange
	if err := e.Open(ctx); err != nil {
		return none, err
	}
	sent, err := readSentNames(ctx, e.Tables)
	if err != nil {
		return none, err
	}

	err = e.defineAll(func() (err error) {
		run.inventory, err = define()
		return err
	})
	if err != nil {
		return none, err
	}

	e.state.isCaughtUp = true
	if err := e.documents.Survey(ctx, true); err != nil {
		return none, err
	}
	if err := run.addStructures(); err != nil {
		return none, err
	}
	e.Statuses.showUnmatchedRules()
	e.Statuses.showFilterWarnings()

	plan := run.describe()
	run.sampleVectors(ctx, plan)
	if options.WantsSamples {
		run.sampleValues(ctx, plan)
	}

	result := plans.Source{Plan: *plan, Renames: sent.renames(e.Tables)}
	if e.Structures != nil {
		result.WhyUnseen, err = e.db.WhyWritesAreUnseen()
	}
	return result, err
}

// dryRun turns what an engine has decided into a plan.
type dryRun struct {
	engine    *Engine
	inventory sourcedb.Inventory
	reader    sourcedb.TableReader // see [PlanOptions]
}

// recordIdentityChange makes a joined table add the change of its replica identity to the plan instead of executing it.
func (d *dryRun) recordIdentityChange(name tablestream.Name, t *joined.Surveyed) {
	if t.CompleteIdentity == nil {
		return
	}

	t.CompleteIdentity = func() error {
		change := tablescan.SourceChange{Kind: "replica identity", Name: name.String(), Detail: t.IdentityStatement}
		if !slices.Contains(d.inventory.Changes, change) {
			d.inventory.Changes = append(d.inventory.Changes, change)
		}
		return nil
	}
}

// addStructures reads the full schema for a plan, and adds the objects that belong to no table to its omissions.
func (d *dryRun) addStructures() error {
	if d.engine.Structures == nil {
		return nil
	}
	if err := d.engine.Structures.readDue(); err != nil {
		return err
	}

	others, err := d.engine.Structures.reader.ListOtherObjects(refsOf(d.engine.Tables.live()))
	for _, other := range others {
		if !slices.ContainsFunc(d.engine.Omissions.all, func(listed sourcedb.Omission) bool { return listed.Table == other.Table }) {
			d.engine.Omissions.all = append(d.engine.Omissions.all, other)
		}
	}
	return err
}

func (d *dryRun) describe() *plans.SourcePlan {
	plan := &plans.SourcePlan{Changes: d.inventory.Changes, Databases: d.inventory.Databases}
	for _, s := range d.engine.streams.sorted() {
		if !s.isSilent && !s.isDropped() {
			plan.Tables = append(plan.Tables, d.describeStream(s))
		}
	}

	for _, id := range d.inventory.Uncaptured {
		name := id.TableName()
		plan.LeftOut = append(plan.LeftOut, plans.LeftOutTable{Name: name.String(), Reason: d.whyUncaptured(name)})
	}
	for _, o := range d.engine.Omissions.all {
		plan.LeftOut = append(plan.LeftOut, plans.LeftOutTable{Name: o.String(), Reason: o.Reason})
	}

	for _, c := range d.engine.status.Conditions() {
		isOfTable := c.Code == CodeTablePaused || c.Code == CodeTableFailed
		if c.Severity != connectapi.SeverityInfo && !isOfTable {
			plan.Warnings = append(plan.Warnings, c.Message)
		}
	}
	return plan
}

func (d *dryRun) whyUncaptured(name tablestream.Name) string {
	reason := d.engine.rules.WhyLeftOut(name)
	if d.engine.Tables.byName[name] != nil {
		reason += keptRows
	}
	return reason
}

func (d *dryRun) describeStream(s *tableStream) plans.PlannedTable {
	t := plans.PlannedTable{Name: s.name, Problem: s.obstacle.forDocuments().Cause}
	t.Topic, t.Definition, t.Domain, t.SlowLoad = s.route.Topic, s.definition, d.inventory.Domain, s.whyRows()
	t.BaseEpoch = s.base
	report := streamformat.DecodeColumnReport(s.columns)
	t.Hidden, t.Waiting, t.MoreWaiting = s.hidden, report.Waiting, report.MoreWaiting
	if d.engine.Structures != nil {
		t.Structure = d.engine.Structures.structureOf(s)
	}
	if s.load.isRequired && s.load.isRepeated {
		t.LoadReason = s.load.Reason
	}

	for _, member := range s.members {
		t.Sources = append(t.Sources, member.Name.String())
		t.Size = sum(t.Size, d.sizeOf(member.Name))
		t.Columns = d.addSourceColumns(t.Columns, &member.Table)
		t.IsFiltered = t.IsFiltered || member.projection != nil && member.projection.HasFilter()
		if member.projection != nil && t.Prefilter == "" {
			t.Prefilter = member.projection.Prefilter(&member.Table, d.engine.db.Dialect())
		}
	}

	if document := s.document; document != nil {
		t.Size = unknownSize
		for _, member := range d.engine.documents.Members(document.Spec) {
			t.Sources = append(t.Sources, member.Table.Name.String())
		}
		if document.Root != nil {
			t.Size.Rows = d.sizeOf(document.Root.Name).Rows
		}
	}

	for _, c := range cmp.Or(s.definition, &tablestream.Definition{}).Columns {
		isListed := func(listed plans.PlannedColumn) bool {
			return cmp.Or(listed.To, listed.Name) == c.Name && listed.Rule != "exclude"
		}
		if slices.ContainsFunc(t.Columns, isListed) {
			continue
		}

		column := plans.PlannedColumn{Name: c.Name}
		if s.document == nil {
			column = d.engine.rules.PlanNewColumn(&s.members[0].Table, c)
		}
		column.Type = describeType(c.Schema.Schema)
		t.Columns = append(t.Columns, column)
	}
	return t
}

// addSourceColumns adds those columns of a table that no other table of its stream has.
func (d *dryRun) addSourceColumns(columns []plans.PlannedColumn, t *rules.Table) []plans.PlannedColumn {
	for i, c := range t.Columns {
		if !slices.ContainsFunc(columns, func(listed plans.PlannedColumn) bool { return listed.Name == c.Name }) {
			column := d.engine.rules.PlanColumn(t, i)
			column.Type = describeType(c.Schema.Schema)
			columns = append(columns, column)
		}
	}
	return columns
}

var unknownSize = tablescan.Size{Rows: -1, Bytes: -1}

func (d *dryRun) sizeOf(name tablestream.Name) tablescan.Size {
	if size, isKnown := d.inventory.Sizes[sourcedb.IDOf(name)]; isKnown {
		return size
	}
	return unknownSize
}

func sum(a, b tablescan.Size) tablescan.Size {
	add := func(x, y int64) int64 {
		if x < 0 || y < 0 {
			return -1
		}
		return x + y
	}
	return tablescan.Size{Rows: add(a.Rows, b.Rows), Bytes: add(a.Bytes, b.Bytes)}
}

// lengthParameter has the declared length of a column in its schema.
const lengthParameter = "__debezium.source.column.length"

// describeType returns the type of a column as its database names it, if the schema has that name.
func describeType(schema *connectapi.Schema) string {
	t := table.TypeOf(schema)
	name := strings.ToLower(t.SourceType())
	length, hasLength := schema.Parameter(lengthParameter)

	switch {
	case name == "":
		return t.String()
	case t.Kind == table.Array:
		return strings.TrimSuffix(strings.TrimPrefix(name, "_"), "[]") + "[]"
	case t.HasScale && t.Precision > 0 && (name == "decimal" || name == "numeric"):
		return fmt.Sprintf("%s(%d,%d)", name, t.Precision, t.Scale)
	case strings.HasSuffix(name, "char") && hasLength && len(length) < 10: // PostgreSQL reports no limit as 2^31 - 1
		return name + "(" + length + ")"
	}
	return name
}

// sampledRows is how many rows a plan reads of a table with vectors.
const sampledRows = 200

// sampleVectors adds the lengths of the texts in the first rows to each planned table that has vectors. It leaves them out for a
// source that can't read rows without a task, and for a table that can't be read, since they only serve an estimate.
func (d *dryRun) sampleVectors(ctx context.Context, plan *plans.SourcePlan) {
	joiner := d.engine.documents.joiner
	if joiner == nil {
		return
	}

	for i := range plan.Tables {
		t := &plan.Tables[i]
		if t.Definition == nil || len(t.Definition.Vectors) == 0 || t.Problem != "" {
			continue
		}

		stream, reader := d.engine.streams.byTopic[t.Topic], tableread.JoinReader{Open: joiner.PrepareJoin()}
		sample := &plans.TextSample{Bytes: make([]int64, len(t.Definition.Vectors))}
		if err := sampleTexts(ctx, &reader, stream, sample); err == nil {
			t.Texts, sample.IsWhole = sample, sample.IsWhole && len(stream.members) <= 1
		}
		reader.Close()
	}
}

func sampleTexts(ctx context.Context, reader *tableread.JoinReader, s *tableStream, sample *plans.TextSample) error {
	count := func(row []byte) error {
		in := connectapi.NewReader(row)
		_, texts, err := s.definition.ReadVectorTexts(&in)
		for i, t := range texts {
			sample.Bytes[i] += int64(len(t.Text))
		}
		return err
	}

	if s.document != nil {
		builder := s.document.NewBuilder(reader)
		if err := readFirstRows(ctx, reader, s.document.Plan.Root(), sample, builder.Add); err != nil {
			return err
		}
		return builder.Flush(ctx, func(_, document []byte) error {
			if document == nil {
				return nil
			}
			return count(document)
		})
	}

	t := s.members[0]
	source := &documents.Table{Table: t.Table, Number: t.Number, Note: t.Note}
	return readFirstRows(ctx, reader, source, sample, func(row *sourcedb.Row) error {
		if matches, err := t.projection.Matches(row); !matches {
			return err
		}
		encoded, err := t.projection.AppendRow(nil, row)
		if err != nil {
			return err
		}
		return count(encoded)
	})
}

func readFirstRows(
	ctx context.Context, reader *tableread.JoinReader, t *documents.Table, sample *plans.TextSample,
	each func(*sourcedb.Row) error,
) error {
	opened, err := reader.Table(ctx, t)
	if err != nil {
		return err
	}
	if len(opened.Key) == 0 { // its scan has no bounds
		return tablescan.ErrNoKey
	}

	scan := opened.Scan(sourcedb.TableRead{})
	last, err := scan.NextBound(sourcedb.Chunk{}, sampledRows)
	if err != nil {
		return err
	}
	sample.IsWhole = last == nil
	return scan.Read(ctx, sourcedb.Chunk{Last: last}, func(_ *sourcedb.Table, row *sourcedb.Row) error {
		sample.Rows++
		return each(row)
	})
}
