package replica_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/replica/replicatest"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/originals"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/internal/test/tier"
)

// keeper is a target that stores the originals of texts in the place of their fields.
type keeper struct {
	*memory
	audited []*replica.Table
	finding *replica.Finding
}

var _ interface {
	replica.Customizer
	replica.OriginalKeeper
	replica.Auditor
} = (*keeper)(nil)

func (*keeper) FormsOf(*replica.Table, replica.Column) tablestream.Forms {
	return tablestream.MySQLValue
}

func (*keeper) CompareExactly(context.Context, *replica.Table, *tablestream.Definition, []replica.Column) error {
	return nil
}

func (*keeper) Customize(d *tablestream.Definition) []tablestream.Column {
	return replica.MarkOriginals(d)
}

func (*keeper) Fidelity() string { return "originals" }

func (k *keeper) Audit(_ context.Context, t *replica.Table, _ string) (*replica.Finding, error) {
	k.audited = append(k.audited, t)
	return k.finding, nil
}

func (k *keeper) Write(ctx context.Context, s *replica.Step, batches []*replica.Batch) error {
	var plain []*replica.Batch
	for _, b := range batches {
		b = cloneBatch(b)
		for i, row := range b.Rows {
			b.Rows[i] = withOriginalsAsFields(b.Schema, row)
		}
		plain = append(plain, b)
	}
	return k.memory.Write(ctx, s, plain)
}

func withOriginalsAsFields(schema *connectapi.Schema, row []byte) (plain []byte) {
	var fields [][]byte
	in := connectapi.NewReader(row)
	for _, f := range schema.Fields() {
		start := in.Offset()
		in.Skip(f.Schema)
		fields = append(fields, row[start:in.Offset()])
	}

	for o := range tablestream.Originals(in.Rest()).All() {
		fields[o.Column] = connectapi.AppendBytes(connectapi.AppendNotNull(nil), o.Data)
	}
	return slices.Concat(fields...)
}

// textSource sends the table "a", which has the text column v. It writes a value with an original as "field/original".
type textSource struct {
	*pipeline
	definition     tablestream.Definition
	sendsOriginals bool
	loss           tablestream.Loss
	generation     int64
}

func newTextSource(t *testing.T, target replica.Target) *textSource {
	columns := []tablestream.Column{{ID: "1", Name: "v", Schema: tablestream.Schema{Schema: connectapi.StringSchema}}}
	definition := tablestream.Definition{Name: replica.Name{Table: "a"}, Epoch: "e", Columns: columns}
	return &textSource{pipeline: newPipeline(t, target), definition: definition}
}

func (s *textSource) send(h streamformat.Header, data []byte) {
	must(s.t, s.definition.Seal())
	h.Position, h.Millis, h.SendsOriginals = streamformat.Position{0, s.position}, time.Now().UnixMilli(), s.sendsOriginals
	s.topics["a"] = append(s.topics["a"], (&streamformat.Record{Header: h, Definition: &s.definition, Data: data}).Append(nil))
}

// loadNothing sends a load without rows.
func (s *textSource) loadNothing() {
	s.generation++
	s.send(streamformat.Header{Kind: streamformat.LoadBegin, Generation: s.generation}, nil)
	s.send(streamformat.Header{Kind: streamformat.LoadEnd, Generation: s.generation}, nil)
	s.run()
}

func (s *textSource) change(op streamformat.Op, values ...string) {
	for _, value := range values {
		s.position++
		field, original, hasOriginal := strings.Cut(value, "/")
		c := streamformat.Change{Op: op, Position: streamformat.Position{0, s.position}, Row: connectapi.AppendString(nil, field)}
		if hasOriginal {
			c.Originals = c.Originals.Append(tablestream.Original{Form: tablestream.MySQLValue, Loss: s.loss, Data: []byte(original)})
		}
		s.send(streamformat.Header{Kind: streamformat.Changes, HasOriginals: hasOriginal}, streamformat.AppendChange(nil, &c))
	}
}

// expect lets the task work, and fails the test unless the table then has some values and needs no load.
func (s *textSource) expect(m *memory, want string) {
	s.t.Helper()
	s.run()

	var values []string
	for _, row := range m.read(s.t, "a") {
		values = append(values, row["v"])
	}
	slices.Sort(values)

	if got := strings.Join(values, " "); got != want || s.statusOf("a").NeedsLoad {
		s.t.Errorf("the table has %q, want %q. The status is %+v", got, want, s.report())
	}
}

func TestADeleteWithoutAKeyFindsTheRowWithItsOriginal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := &keeper{memory: newMemory(true)}
		s := newTextSource(t, k)
		s.sendsOriginals = true
		s.loadNothing()
		s.change(streamformat.Insert, "x", "x/first", "x/second", "x/third")
		s.run()

		s.change(streamformat.Delete, "x/second")
		s.change(streamformat.Insert, "y/early", "y/late")
		s.change(streamformat.Delete, "y/early")

		s.expect(k.memory, "first late third x")
	})
}

func TestADeleteWithAnOriginalFindsARowFromBeforeTheUpgrade(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := &keeper{memory: newMemory(true)}
		s := newTextSource(t, k)
		s.loadNothing()
		s.change(streamformat.Insert, "x", "x", "x", "x", "y")
		s.sendsOriginals, s.loss = true, tablestream.LossOfValue
		s.change(streamformat.Insert, "x/new", "x/other")
		s.run()

		s.change(streamformat.Delete, "x/new", "x/new", "x", "x/old")
		s.expect(k.memory, "other x y")

		s.change(streamformat.Delete, "z/never")
		if s.run(); !s.statusOf("a").NeedsLoad {
			t.Error("the delete of a row that the table lacks causes no resync")
		}
	})
}

func TestAKeyWhoseDetailATargetLacksStopsTheTable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMemory(true)
		s := newTextSource(t, m)
		s.definition.Key, s.sendsOriginals = []int{0}, true
		s.loadNothing()
		s.change(streamformat.Insert, "x/usual")
		s.expect(m, "x")

		s.loss = tablestream.LossOfDetail
		s.change(streamformat.Delete, "x/rare")
		s.run()

		status := s.statusOf("a")
		if status.State == connectapi.TableStreaming || !strings.Contains(status.Cause, "column v of its key has the value 'rare'") {
			t.Errorf("the status is %+v", status)
		}
		if rows := m.read(t, "a"); len(rows) != 1 {
			t.Errorf("the table has the rows %v", rows)
		}
	})
}

func TestATableIsAuditedWheneverOriginalsBegin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := &keeper{memory: newMemory(true)}
		s := newTextSource(t, k)
		s.loadNothing()

		for i, step := range []struct {
			sendsOriginals bool
			wantedAudits   int
		}{{false, 0}, {true, 1}, {true, 1}, {false, 1}, {true, 2}} {
			s.restart()
			s.sendsOriginals = step.sendsOriginals
			s.change(streamformat.Insert, "x")
			s.run()

			if len(k.audited) != step.wantedAudits {
				t.Fatalf("after step %d, the table was audited %d times", i, len(k.audited))
			}
		}
	})
}

func TestANewTableWithOriginalsIsNotAudited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := &keeper{memory: newMemory(true)}
		s := newTextSource(t, k)
		s.sendsOriginals = true

		s.loadNothing()
		s.change(streamformat.Insert, "x/y")

		if s.expect(k.memory, "y"); len(k.audited) > 0 {
			t.Error("the table was audited")
		}
	})
}

func TestAColumnThatNeedsOriginalsAfterAnUpgradeIsNoSchemaChange(t *testing.T) {
	for _, mode := range []string{replica.Mirror, replica.History} {
		t.Run(mode, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				k := &keeper{memory: newMemory(true)}
				s := newTextSource(t, k)
				s.config.Mode, s.config.SchemaChanges = mode, replica.Pause
				s.restart()
				s.loadNothing()

				s.sendsOriginals, s.definition.Columns[0].NeedsOriginals = true, true
				s.change(streamformat.Insert, "x")
				s.expect(k.memory, "x")

				if len(k.audited) != 1 || k.audited[0].Columns[0].LacksOriginals != (mode == replica.Mirror) {
					t.Errorf("the audits have got %+v", k.audited)
				}

				s.config.SchemaChanges = replica.Evolve
				s.restart()
				s.definition.Columns[0].Name = "w"
				s.send(streamformat.Header{Kind: streamformat.Describe}, nil)
				s.run()
				s.definition.Columns[0].Name = "v"
				s.change(streamformat.Insert, "y")
				s.expect(k.memory, "x y")
			})
		})
	}
}

func TestAResyncAfterAnAuditGivesAColumnItsOriginals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := &keeper{memory: newMemory(true), finding: &replica.Finding{Text: "column v is wrong"}}
		s := newTextSource(t, k)
		s.config.SchemaChanges = replica.Pause
		s.restart()
		s.loadNothing()

		s.sendsOriginals, s.definition.Columns[0].NeedsOriginals = true, true
		s.send(streamformat.Header{Kind: streamformat.Describe}, nil)
		s.run()
		if status := s.statusOf("a"); !status.NeedsLoad || !strings.Contains(status.Cause, "column v is wrong") {
			t.Fatalf("the status is %+v", status)
		}

		s.loadNothing()
		s.change(streamformat.Insert, "x/y")
		s.expect(k.memory, "y")

		s.sendsOriginals, s.definition.Columns[0].NeedsOriginals = false, false
		s.change(streamformat.Insert, "z")
		s.run()
		if status := s.statusOf("a"); !status.NeedsLoad || !strings.Contains(status.Cause, "another form") {
			t.Errorf("the column that has got originals takes fields. The status is %+v", status)
		}
	})
}

// rigid is a target that can't alter a table.
type rigid struct{ *memory }

func (rigid) Alter(context.Context, *replica.Step) error { return replica.ErrNeedsLoad }

func TestAHistoryThatCannotGetOriginalsPassesItsChangeToItsSuccessor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMemory(true)
		s := newTextSource(t, rigid{m})
		s.config.Mode = replica.History
		s.restart()
		s.loadNothing()

		s.change(streamformat.Insert, "x\x00")
		s.run()

		if rows := m.read(t, "a"); len(rows) != 1 || rows[0]["_originals"] == "" {
			t.Errorf("the history has the rows %v. The status is %+v", rows, s.report())
		}
	})
}

func TestTheOnlyCopyOfATopicRenamesAColumnWithOriginalsInPlace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMemory(true)
		s := newTextSource(t, m)
		s.definition.IsOnlyCopy = true
		s.definition.Columns = append(s.definition.Columns, tablestream.Column{ID: "2", Name: "k", Schema: s.definition.Columns[0].Schema})
		s.definition.Key = []int{1}
		s.loadNothing()
		put := func(value, key string) {
			s.position++
			row := connectapi.AppendString(connectapi.AppendString(nil, value), key)
			c := streamformat.Change{Op: streamformat.Insert, Position: streamformat.Position{0, s.position}, Row: row}
			s.send(streamformat.Header{Kind: streamformat.Changes}, streamformat.AppendChange(nil, &c))
			s.run()
		}
		put("x\x00", "1")

		s.definition.Columns[0].Name = "w"
		put("y", "2")

		if rows := m.read(t, "a"); len(rows) != 2 || s.statusOf("a").State != connectapi.TableStreaming {
			t.Errorf("the table has the rows %v. The status is %+v", rows, s.report())
		}
	})
}

// withNULs returns a system whose source has NULs, which the memory can't hold. Its rows are read with the NULs from _originals.
func withNULs(system replicatest.System) replicatest.System {
	read := system.Read
	system.HasNULs = true
	system.Read = func(t *testing.T, name string) []replicatest.Row {
		rows := read(t, name)
		for _, row := range rows {
			kept, _ := originals.Parse([]byte(row["_originals"])) // most rows have none
			isPast := row["_op"] != "" || row["_is_deleted"] == "true"

			for column, value := range row {
				if strings.Contains(value, "\uFFFD") && (kept[column] != nil || isPast && kept != nil) { // a past row has the names of its time
					row[column] = strings.ReplaceAll(value, "\uFFFD", "\x00")
					delete(kept, column)
				}
			}
			if len(kept) > 0 && !isPast && system.Mode != replica.SoftDelete { // which may have kept columns
				row["c_outdated_originals"] = row["_originals"]
			}
		}
		return rows
	}
	return system
}

//tier:slowrace It takes a minute with the race detector.
func TestReplicasKeepTheValuesThatTheyCannotHold(t *testing.T) {
	tier.In(t, tier.Quick, tier.Chaos)
	for kind, newTarget := range map[string]func(*memory) replica.Target{
		"blocks":   func(m *memory) replica.Target { return m },
		"by key":   func(m *memory) replica.Target { return loadingMemory{m} },
		"receipts": func(m *memory) replica.Target { return &committingMemory{spoolingMemory: spoolingMemory{m}} },
	} {
		for _, mode := range []string{replica.Mirror, replica.SoftDelete, replica.History} {
			for seed := range *seeds / 2 {
				t.Run(fmt.Sprint(kind, "/", mode, "/", seed), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						m := newMemory(kind != "by key")
						target := newTarget(m)

						replicatest.Run(t, seed, withNULs(replicatest.System{
							Read:  m.read,
							Open:  func(*testing.T) replica.Target { return target },
							Pause: func() { time.Sleep(70 * time.Millisecond) },
							Mode:  mode,
							Steps: 60,
						}))
					})
				})
			}
		}
	}
}

func TestTheColumnForOriginalsSplitsNoTransaction(t *testing.T) {
	tier.In(t, tier.Quick, tier.Chaos)
	for seed := range 2 * *seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				system := withNULs(transactionalMemory(seed))
				system.Steps = 60

				replicatest.Run(t, seed, system)
			})
		})
	}
}
