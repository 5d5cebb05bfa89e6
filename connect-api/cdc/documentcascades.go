package cdc

import (
	"slices"

	"github.com/penstockio/penstock/connect-api/tablescan"
)

// A cascade that the log lacks may change documents in three ways:
//
//   - From a row to those that it embeds. The change of that row leads to the documents anyway.
//   - To the root. The worker finds the documents by their values, like the rows of a table.
//   - Otherwise the rows that led to the documents may be gone, so all of them are verified.

// missedDocuments has the ids of the documents that need a cascade of their own for one of a table.
type missedDocuments struct {
	byValue, whole []TableID
}

func (r *Replicator) documentsMissedBy(c *cascade) *missedDocuments {
	q, missed := &r.cascades, &missedDocuments{}
	for _, d := range r.documents.all {
		if d.plan == nil || c.Table.Namespace == "" { // a load follows, or it is a cascade of documents
			continue
		}

		isMissed := func(l *link) bool { return !d.plan.Follows(l.Table.name(), l.forDocuments()) }
		switch {
		case len(c.Columns) == 0 && d.spec.Uses(c.Table.name()), slices.ContainsFunc(q.later(c), isMissed):
			missed.whole = append(missed.whole, d.id())
		case len(c.Columns) == 0 || !slices.ContainsFunc(q.linksOf(c), isMissed):
		case idOf(d.plan.Root()) == c.Table && d.plan.RootFields(c.Columns) != nil:
			missed.byValue = append(missed.byValue, d.id())
		default:
			missed.whole = append(missed.whole, d.id())
		}
	}
	return missed
}

// documentWithID returns the documents that an id stands for, or nil.
func (r *Replicator) documentWithID(id TableID) *document {
	if id.Namespace != "" {
		return nil
	}
	return r.documentNamed(id.Name)
}

// planDocumentCascade returns nil unless a cascade is one of documents that can be found by its values.
func (r *Replicator) planDocumentCascade(c *cascade) *tablescan.Cascade {
	d := r.documentWithID(c.Table)
	if d == nil || d.plan == nil {
		return nil
	}

	ofRoot := cascade{Table: idOf(d.plan.Root()), Parent: c.Parent, Columns: c.Columns}
	links, fields := r.cascades.linksOf(&ofRoot), d.plan.RootFields(c.Columns)
	if fields == nil || len(links) != 1 || !slices.Equal(links[0].Columns, c.Columns) {
		return nil
	}
	link := tablescan.Link{Topic: d.stream.route.Topic, Columns: fields, IgnoresCase: links[0].IgnoresCase}
	return &tablescan.Cascade{Links: []tablescan.Link{link}, Values: slices.Clone(c.Values)}
}
