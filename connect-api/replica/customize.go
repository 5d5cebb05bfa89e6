package replica

import "github.com/penstockio/penstock/connect-api/tablestream"

// Customizer is a [Target] whose types depend on more than the schemas of the source's columns, such as on its own settings or on
// [tablestream.Definition.Mapping]. It notes all that in parameters of the schemas, which are stored with the table. So an edit looks
// like any other schema change, and only this target has to follow it.
type Customizer interface {
	// Customize returns the columns of a definition with further parameters in their schemas. It returns nil if it adds none.
	Customize(d *tablestream.Definition) []tablestream.Column
}

// customize returns a definition as the target wants it.
func (w *writer) customize(d *tablestream.Definition) (*tablestream.Definition, error) {
	customizer, isCustomizer := w.target.(Customizer)
	if !isCustomizer || d == nil {
		return d, nil
	}

	customized := *d
	if customized.Columns = customizer.Customize(d); customized.Columns == nil {
		return d, nil
	}
	return &customized, customized.Seal()
}

// customization is the last definition that a table has received, and what [writer.customize] has made of it.
type customization struct{ received, customized *tablestream.Definition }

// customizeRecord replaces the definition of a record by the result of [writer.customize]. It keeps the last result, since other
// code compares definitions by their pointers.
func (t *replica) customizeRecord(r *tablestream.Record) error {
	if last := t.customization; r.Definition != last.received && r.Definition != last.customized {
		customized, err := t.customize(r.Definition)
		if err != nil {
			return err
		}
		t.customization = customization{r.Definition, customized}
	}

	r.Definition = t.customization.customized
	return nil
}
