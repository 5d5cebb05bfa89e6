package replica_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/replica/replicatest"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

func newHistory(t *testing.T, target replica.Target) *pipeline {
	p := newPipeline(t, target)
	p.config.Mode = replica.History
	p.restart()
	return p
}

// eventsOf returns the operation and the id of each row of a history, and * for a gap.
func eventsOf(rows []replicatest.Row) string {
	numberOf := func(row replicatest.Row) string { return fmt.Sprintf("%20s", row["_row_number"]) }
	slices.SortFunc(rows, func(a, b replicatest.Row) int { return strings.Compare(numberOf(a), numberOf(b)) })

	var events []string
	for _, row := range rows {
		events = append(events, row["_op"]+row["id"]+row["_unavailable"])
	}
	return strings.Join(events, " ")
}

func (p *pipeline) gapWarning() string {
	for _, c := range p.report().Conditions {
		if c.Code == streamspec.CodeChangesMissing && c.Severity == connectapi.SeverityDataLoss {
			return c.Message
		}
	}
	return ""
}

func TestAHistoryMarksAGapOnlyWhereChangesAreMissing(t *testing.T) {
	for name, c := range map[string]struct {
		header streamformat.Header
		want   string
	}{
		"a released source": {streamformat.Header{Kind: streamformat.Invalid, Reason: "why"}, "r1 t* r2"},
		"a lost log":        {streamformat.Header{Kind: streamformat.Describe, FollowsGap: true, Reason: "why"}, "r1 t* r2"},
		"a rewrite":         {streamformat.Header{Kind: streamformat.Invalid, IsRewrite: true, Reason: "why"}, "r1 t r2"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := loadingMemory{newMemory(true)}
				p := newHistory(t, m)
				p.load("a", 1, 1)

				p.position++
				p.send("a", c.header, nil)
				p.run()
				p.restart()
				p.load("a", 2, 2)

				const warning = "table a may lack changes that were made between 2000-01-01T00:00:00Z and 2000-01-01T00:00:30Z: why"
				got := eventsOf(m.read(t, "a"))
				if got != c.want || strings.HasPrefix(p.gapWarning(), warning) != strings.Contains(c.want, "*") {
					t.Errorf("the history has %s, and the warning is %q", got, p.gapWarning())
				}
			})
		})
	}
}

func TestAHistoryThatSomebodyHasDroppedGoesOnWithAGap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := loadingMemory{newMemory(true)}
		p := newHistory(t, m)
		p.load("a", 1, 1)

		delete(m.tables, replica.Name{Table: "a"})
		p.insert("a", 2)
		p.run()
		p.load("a", 2, 3)

		if got := eventsOf(m.read(t, "a")); got != "c2 t* r3" || p.gapWarning() == "" {
			t.Errorf("the history has %s, and the warning is %q", got, p.gapWarning())
		}
	})
}

func TestWaitingChangesLackAColumnThatIsHiddenSince(t *testing.T) {
	for mode, want := range map[string]string{replica.Mirror: "1", replica.SoftDelete: "1", replica.History: "r1 cid"} {
		t.Run(mode, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := loadingMemory{newMemory(true)}
				p := newPipeline(t, m)
				p.config.Mode = mode
				p.restart()
				p.load("a", 1, 1)

				p.insert("a", 2)
				hiding, err := json.Marshal(streamspec.Hiding{ID: "new", Rules: []streamspec.Rule{
					{Match: "b"}, {Match: "a", Mask: map[string]string{"ID": "hash"}},
				}})
				must(t, err)
				p.config.Hiding = string(hiding)
				p.restart()
				p.run()

				got, isLost := eventsOf(m.read(t, "a")), mode == replica.SoftDelete // it can't store a row without its key
				if got != want || !p.statusOf("a").NeedsLoad || (p.gapWarning() != "") != isLost {
					t.Errorf("the table has %s, with the status %+v", got, p.report())
				}
			})
		})
	}
}

func TestAColumnThatWaitingChangesHaveLostNeedsALoadUnlessItIsDropped(t *testing.T) {
	for _, isDropped := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			m := loadingMemory{newMemory(true)}
			m.traits.ErasesColumns = true
			p := newPipeline(t, m)
			p.load("a", 1, 1)
			send := func(h streamformat.Header, epoch string, columns ...string) {
				d := &tablestream.Definition{Name: replica.Name{Table: "a"}, Epoch: epoch, Key: p.key}
				p.position++
				c := streamformat.Change{Op: streamformat.Insert, Position: streamformat.Position{0, p.position}}
				for i, name := range columns {
					schema := tablestream.Schema{Schema: connectapi.Int64Schema}
					d.Columns = append(d.Columns, tablestream.Column{ID: fmt.Sprint(i + 1), Name: name, Schema: schema})
					c.Row = connectapi.AppendInt(c.Row, int64(p.position)+1)
				}
				must(t, d.Seal())
				h.Kind = streamformat.Changes
				r := streamformat.Record{Header: h, Definition: d, Data: streamformat.AppendChange(nil, &c)}
				p.topics["a"] = append(p.topics["a"], r.Append(nil))
				p.run()
			}

			p.config.Hiding = `{"id": "new", "rules": [{"match": "a", "exclude": ["pin"]}]}`
			p.restart()
			send(streamformat.Header{}, "e", "id", "pin")
			if isDropped {
				send(streamformat.Header{HidingID: "new", BaseEpoch: "e"}, "without", "id")
			} else { // the user has undone the edit before the source has got it
				p.config.Hiding = ""
				p.restart()
				send(streamformat.Header{}, "e", "id", "pin")
			}

			if status := p.statusOf("a"); status.NeedsLoad == isDropped || isDropped && len(m.read(t, "a")) != 3 {
				t.Errorf("dropped: %t. The table has %v, with the status %+v", isDropped, m.read(t, "a"), status)
			}
		})
	}
}

// refusingSwap is a target that refuses to swap in a table with a row of some id.
type refusingSwap struct {
	loadingMemory
	refused *string
}

func (m refusingSwap) Swap(ctx context.Context, s *replica.Step) error {
	for _, row := range m.staged[s.Table.Name].rows {
		if row["id"] == *m.refused {
			return table.Reject(errors.New("a constraint refuses a row"))
		}
	}
	return m.loadingMemory.Swap(ctx, s)
}

func TestARefusedSwapIsTriedAgainWithoutAnotherLoad(t *testing.T) {
	for _, isAtomic := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			m := refusingSwap{loadingMemory{newMemory(isAtomic)}, new("8")}
			p := newPipeline(t, m)
			p.load("a", 1, 7)

			p.load("a", 2, 8)
			p.insert("a", 9)
			p.restart()
			p.send("a", streamformat.Header{Kind: streamformat.Describe, IsSettled: true}, nil)
			p.run()
			if got := p.statusOf("a"); got.State != connectapi.TableFailed || got.NeedsLoad || !strings.Contains(got.Cause, "constraint") {
				t.Errorf("while the swap is refused, the status is %+v", got)
			}

			*m.refused = "none"
			time.Sleep(time.Minute)
			p.run()
			p.send("a", streamformat.Header{Kind: streamformat.Describe, IsSettled: true}, nil)
			p.run()
			if rows, got := m.read(t, "a"), p.statusOf("a"); len(rows) != 2 || got.State != connectapi.TableStreaming {
				t.Errorf("the table has %v, and the status %+v", rows, got)
			}
		})
	}
}

func TestARangeThatIsRepeatedInPartLosesNoRowOfAHistory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := loadingMemory{newMemory(false)}
		p := newHistory(t, m)
		p.beginLoad("a", 1)
		p.writeRange("a", 1, 7)
		p.mark("a", 1, streamformat.RangeMark{Step: streamformat.StepResume, Task: 5})

		// The restarted source hands the range out again, and its first row is another one by now.
		writer := load.WriterClient{Session: replica.NewSession(p.config, p.target)}
		to := load.Destination{Topic: "a", Name: replica.Name{Table: "a"}, Generation: 1, Task: 5}
		if err := writer.Open(t.Context(), to); err == nil {
			t.Error("a writer begins before the sink knows which ranges are published")
		}
		p.run()
		must(t, writer.Open(t.Context(), to))
		must(t, writer.Add(t.Context(), 0, connectapi.AppendInt(nil, 6)))
		p.endLoad("a", 1)

		if got := eventsOf(m.read(t, "a")); got != "r7" {
			t.Errorf("the history has %s", got)
		}
	})
}

func TestTheGapOfADroppedTableIsMarkedAndEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := loadingMemory{newMemory(true)}
		p := newHistory(t, m)
		p.load("a", 1, 1)

		for _, header := range []streamformat.Header{{Kind: streamformat.Invalid, Reason: "why"}, {Kind: streamformat.Drop}} {
			p.position++
			p.send("a", header, nil)
		}
		p.run()
		if got := eventsOf(m.read(t, "a")); got != "r1 t*" || p.gapWarning() == "" {
			t.Errorf("the history has %q, and the warning is %q", got, p.gapWarning())
		}

		p.restart()
		p.position++
		p.send("a", streamformat.Header{Kind: streamformat.Drop, Barrier: 1}, nil)
		p.run()
		if warning := p.gapWarning(); warning != "" {
			t.Errorf("a new task warns again: %s", warning)
		}
	})
}

func TestATableWithPastRowsIgnoresAProvisionalDefinition(t *testing.T) {
	for _, mode := range []string{replica.History, replica.SoftDelete} {
		synctest.Test(t, func(t *testing.T) {
			m := loadingMemory{newMemory(true)}
			p := newPipeline(t, m)
			p.config.Mode = mode
			p.restart()
			p.load("a", 1, 1)
			before := fmt.Sprint(m.read(t, "a"))

			keyless := &tablestream.Definition{Name: replica.Name{Table: "a"}, Epoch: "e", IsProvisional: true}
			keyless.Columns = []tablestream.Column{{ID: "1", Name: "other", Schema: tablestream.Schema{Schema: connectapi.Int64Schema}}}
			must(t, keyless.Seal())
			for _, h := range []streamformat.Header{{Kind: streamformat.Invalid}, {Kind: streamformat.Describe, Barrier: 7}} {
				p.position++
				h.Position = streamformat.Position{0, p.position}
				p.topics["a"] = append(p.topics["a"], (&streamformat.Record{Header: h, Definition: keyless}).Append(nil))
			}
			p.run()

			if after := fmt.Sprint(m.read(t, "a")); after != before || p.statusOf("a").Barrier != 7 {
				t.Errorf("in the mode %s, %s has become %s, with the status %+v", mode, before, after, p.statusOf("a"))
			}
		})
	}
}
