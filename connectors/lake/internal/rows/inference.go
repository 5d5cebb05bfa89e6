package rows

import (
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/lake/internal/encoding"
	"github.com/penstockio/penstock/internal/format/infer"
)

// maxSampledRecords is how many records of a topic partition are looked at before they are written.
const maxSampledRecords = 1000

var (
	// jsonTextSchema is that of values without a schema if infer.columns is false.
	jsonTextSchema = connectapi.NewSchema(connectapi.TypeString).Name("io.debezium.data.Json").MustBuild()

	// nullRow is written for a value such as {}, as long as no column is known.
	nullRow = connectapi.NewValue(
		connectapi.NewStruct("").Field(encoding.ValueColumn, connectapi.OptionalStringSchema).MustBuild(),
		connectapi.AppendNull(nil),
	)
)

// InfersColumns reports whether the maker finds the columns of values without a schema.
func (m *Maker) InfersColumns() bool { return m.cfg.InfersColumns && m.formats[0].HasColumns() }

// Sample learns the columns of a value without a schema before it is written, if it is among the first of its partition.
func (m *Maker) Sample(p *Schemas, r *connectapi.Record) {
	if p.sampledRecords < maxSampledRecords {
		p.sampledRecords++
		_, _ = m.widen(p, r, p.shapes[r.Topic]) // an error is found again when the record is written
	}
}

// infer returns the value of a record with an inferred schema. That has the columns of the earlier values of its topic
// partition, too. If the value does not fit those, the columns are found anew. So whether a record fails does not depend
// on the records before it, which may be others after a restart.
func (m *Maker) infer(p *Schemas, r *connectapi.Record) (connectapi.Value, error) {
	if !m.cfg.InfersColumns {
		return connectapi.NewValue(jsonTextSchema, r.Value.Encoded()), r.Value.Check()
	}

	v, err := m.widen(p, r, p.shapes[r.Topic])
	if err != nil {
		if v, err = m.widen(p, r, infer.Shape{}); err != nil {
			return v, fmt.Errorf("finding the columns of a value without a schema: %w. "+
				"Or set infer.columns=false to write its text into one column", err)
		}
		m.warnOfChangedType(r.Original)
	}

	if v.IsNull() {
		return nullRow, nil
	}
	return m.keep(v), nil
}

// widen converts the value of a record with the columns of a known shape and its own, and remembers these columns.
func (m *Maker) widen(p *Schemas, r *connectapi.Record, known infer.Shape) (connectapi.Value, error) {
	v, wider, err := m.converter.Widen(known, r.Value)
	if err != nil || wider == known {
		return v, err
	}

	if _, err := m.formats[0].Layouts.Of(v.Schema()); err != nil {
		return v, err
	}
	remember(&p.shapes, r.Topic, wider)
	return v, nil
}

// keyWithSchema returns the key of a record for a format with columns. The schema of a key that has none is inferred from
// that key alone.
func (m *Maker) keyWithSchema(r *connectapi.Record) (connectapi.Value, error) {
	if r.Key.IsNull() || r.Key.Schema() != nil {
		return r.Key, nil
	}
	if !m.cfg.InfersColumns {
		return connectapi.NewValue(jsonTextSchema, r.Key.Encoded()), r.Key.Check()
	}

	key, err := m.converter.Convert(r.Key)
	if err != nil || key.IsNull() {
		return key, err
	}
	return m.keep(key), nil
}

// CodeMixedTypes is the code of the condition about values without a schema whose columns differ.
const CodeMixedTypes = "mixed-types"

// warnOfChangedType warns of the first record of each topic that does not fit the columns of the earlier ones.
func (m *Maker) warnOfChangedType(origin connectapi.Origin) {
	if subject := (connectapi.Subject{Topic: origin.Topic}); !m.status.Has(CodeMixedTypes, subject) {
		m.status.Set(connectapi.Condition{
			Code:     CodeMixedTypes,
			Subject:  subject,
			Severity: connectapi.SeverityWarning,
			Message: fmt.Sprintf("the JSON at offset %d of %s-%d does not fit the columns of other records, so the files have different "+
				"columns. If that happens often, give the records a schema or set infer.columns=false",
				origin.Offset, origin.Topic, origin.Partition),
		})
	}
}
