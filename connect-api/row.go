package connectapi

// Row is a row that is being written into a batch, see [Batch.Begin]. The next call of Begin reuses it.
type Row struct {
	Key   Writer
	Value Writer

	batch       *Batch
	route       *Route
	timestamp   int64
	headers     []byte // encoded
	headerCount int
	err         error // the first mistake in a header
}

// Header adds a header. With a nil schema, the value is encoded as JSON.
func (r *Row) Header(name string, s *Schema, value any) {
	v, err := Encode(s, value)
	if err != nil {
		if r.err == nil {
			r.err = addPath("header "+name, err)
		}
		return
	}
	r.EncodedHeader(name, v)
}

// EncodedHeader adds a header whose value is encoded already.
func (r *Row) EncodedHeader(name string, v Value) {
	r.headers = appendHeader(r.headers, name, r.batch.catalog.Schema(v.schema), v.data)
	r.headerCount++
}

// End adds the row to the batch. If something was written that does not fit the schemas, it returns a
// [ValueError], and the batch stays as it was (I4).
func (r *Row) End() error {
	key, err := r.Key.Finish()
	if err != nil {
		return addPath("key", err)
	}
	value, err := r.Value.Finish()
	if err != nil {
		return addPath("value", err)
	}
	if r.err != nil {
		return r.err
	}
	r.batch.AppendEncoded(r.route, r.timestamp, key, value, Headers{count: r.headerCount, encoded: r.headers})
	return nil
}
