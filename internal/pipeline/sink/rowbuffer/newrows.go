package rowbuffer

import (
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// AddNewRows is AddChanges for a mirror and a record with HasNewRows. It adds the rows as those of a load, which need
// no lookup and can be spooled. A row without a key gets an empty hash, since no change will delete it.
func (rb *Builder) AddNewRows(r *streamformat.Record) error {
	enc, s := rb.Encoder, rb.State
	for c, err := range r.All() {
		if err != nil {
			return err
		}
		if c.Position.Compare(s.Position) <= 0 {
			continue
		}
		s.Position, s.MayOverlap = c.Position, true
		rb.Buffer.Changes++

		in := connectapi.NewReader(c.Row)
		if enc.copyUnhashedRow(&in); in.Err() != nil {
			return in.Err()
		}
		if len(enc.Shape.SourceKey) == 0 {
			s.LastID++
			enc.setInt(replica.RoleID, s.LastID)
			enc.set(replica.RoleHash, []byte{})
		}
		if err := rb.addNew(); err != nil {
			return err
		}
	}
	return nil
}
