package cdc

import (
	"slices"

	"github.com/penstockio/penstock/connect-api/cdc/internal/cascades"
	"github.com/penstockio/penstock/connect-api/cdc/internal/joined"
	"github.com/penstockio/penstock/connect-api/tablescan"
)

// A cascade that the log lacks may change documents in three ways:
//
//   - From a row to those that it embeds. The change of that row leads to the documents anyway.
//   - To the root. The worker finds the documents by their values, like the rows of a table.
//   - Otherwise the rows that led to the documents may be gone, so all of them are verified.

func (r cascadeTables) documentsMissedBy(c *cascades.Cascade) *cascades.Documents {
	q, missed := &r.cascades, &cascades.Documents{}
	for _, d := range r.documents.All() {
		if d.Plan == nil || c.Table.Namespace == "" { // a load follows, or it is a cascade of documents
			continue
		}

		isMissed := func(l *cascades.Link) bool {
			key := ForeignKey{Parent: TableID(l.Parent), Columns: l.Columns, ParentColumns: l.ParentColumns}
			return !d.Plan.Follows(TableID(l.Table).name(), key.forDocuments())
		}
		switch table := TableID(c.Table); {
		case c.IsWhole() && d.Spec.Uses(table.name()), slices.ContainsFunc(q.LinksBelow(c), isMissed):
			missed.Whole = append(missed.Whole, documentID(d))
		case c.IsWhole() || !slices.ContainsFunc(q.LinksOf(c), isMissed):
		case idOf(d.Plan.Root()) == table && d.Plan.RootFields(c.Columns) != nil:
			missed.ByValue = append(missed.ByValue, documentID(d))
		default:
			missed.Whole = append(missed.Whole, documentID(d))
		}
	}
	return missed
}

// documentID returns the ID under which cascades to some documents are queued. Its namespace is empty, so no table has it.
func documentID(d *joined.Document) cascades.TableID { return cascades.TableID{Name: d.Spec.Name} }

// documentWithID returns the documents that an id stands for, or nil.
func (r cascadeTables) documentWithID(id cascades.TableID) *joined.Document {
	if id.Namespace != "" {
		return nil
	}
	return r.documents.Named(id.Name)
}

// planForDocuments returns nil unless a cascade is one of documents that can be found by its values.
func (r cascadeTables) planForDocuments(c *cascades.Cascade) *tablescan.Cascade {
	d := r.documentWithID(c.Table)
	if d == nil || d.Plan == nil {
		return nil
	}

	ofRoot := cascades.Cascade{Table: cascades.TableID(idOf(d.Plan.Root())), Parent: c.Parent, Columns: c.Columns}
	links, fields := r.cascades.LinksOf(&ofRoot), d.Plan.RootFields(c.Columns)
	if fields == nil || len(links) != 1 || !slices.Equal(links[0].Columns, c.Columns) {
		return nil
	}
	link := tablescan.Link{Topic: d.Topic(), Columns: fields, IgnoresCase: links[0].IgnoresCase}
	return &tablescan.Cascade{Links: []tablescan.Link{link}, Values: slices.Clone(c.Values)}
}
