package rows

import (
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/lake/internal/encoding"
)

// schemaFamily stands for the versions of one struct in one topic.
type schemaFamily struct {
	topic string
	name  string
}

// projects reports whether a value is projected to the version of its schema that is being written.
func (m *Maker) projects(v connectapi.Value) bool {
	return m.cfg.Compatibility != "NONE" && v.Schema().Type() == connectapi.TypeStruct
}

// project returns the value of a record in the version of its schema that its topic partition writes at present. If the
// value can't be projected to that exactly, or its own version takes precedence, then its own is written from now on.
func (m *Maker) project(p *Schemas, r *connectapi.Record) (connectapi.Value, error) {
	own := r.Value.Schema()
	family := schemaFamily{topic: r.Topic, name: own.Name()}
	current := p.versions[family]
	if own == current {
		return r.Value, nil
	}

	if project := m.projection(own, current); project != nil {
		m.reader.Reset(r.Value.Encoded())
		m.isAltered = false
		if arena := project(m.arena, &m.reader); !m.isAltered {
			return m.grow(arena, current), encoding.CheckEnd(&m.reader)
		}
	}

	if _, err := m.formats[0].Layouts.Of(own); err != nil { // other records must not be projected to it
		return connectapi.Value{}, err
	}
	remember(&p.versions, family, own)
	return r.Value, nil
}

// projection returns the projection between two versions, or nil if schema.compatibility does not ask for it or it is not
// possible. If to is nil, there is none.
func (m *Maker) projection(from, to *connectapi.Schema) projection {
	if to == nil {
		return nil
	}
	pair := [2]*connectapi.Schema{from, to}
	if project, isKnown := m.projections[pair]; isKnown {
		return project
	}

	var project projection
	isOrderKnown := from.Version() > 0 && to.Version() > 0 && from.Version() != to.Version()
	isToOlder := to.Version() < from.Version()
	switch {
	case !isOrderKnown:
		project = projector{isAltered: &m.isAltered}.present(from, to)
	case isToOlder == (m.cfg.Compatibility == "FORWARD"):
		project = projector{isOrderKnown: true, isAltered: &m.isAltered}.present(from, to)
	}

	remember(&m.projections, pair, project)
	return project
}
