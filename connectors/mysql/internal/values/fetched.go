package values

import (
	"errors"
	"fmt"

	"github.com/go-mysql-org/go-mysql/client"
	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/penstockio/penstock/connect-api/sourcedb"
)

// Fetched is a result that is in memory, and not yet decoded.
type Fetched struct {
	fields  []*mysql.Field
	packets [][]byte
}

var errNoRoom = errors.New("the result does not fit into memory")

// Fetch reads the result of a query into memory. It calls reserve with the bytes of each row, and fails if that returns
// false. After an error, the connection is of no use.
func Fetch(conn *client.Conn, query string, reserve func(bytes int) bool) (*Fetched, error) {
	statement, fields, err := startQuery(conn, query)
	if err != nil {
		return nil, err
	}

	f, hasRoom := &Fetched{fields: fields}, true
	for {
		packet, err := conn.ReadPacket()
		if err != nil {
			return nil, err
		}

		if len(packet) == 0 || packet[0] != mysql.OK_HEADER {
			if err = errors.Join(readEndOfRows(conn, packet), statement.Close()); !hasRoom {
				return nil, errors.Join(errNoRoom, err)
			}
			return f, err
		}
		if hasRoom = hasRoom && reserve(len(packet)); hasRoom { // the rest is skipped, so that the connection stays usable
			f.packets = append(f.packets, packet)
		}
	}
}

// Len returns the number of rows.
func (f *Fetched) Len() int { return len(f.packets) }

// ReadFetched is like [Table.Select] for a result in memory.
func (t *Table) ReadFetched(f *Fetched, each func(*sourcedb.Row) error) error {
	r := t.newResultReader(f.fields)
	for _, packet := range f.packets {
		if err := r.splitRow(packet); err != nil {
			return fmt.Errorf("reading a row of %s: %w", t.definition.ID, err)
		}
		if err := r.encodeCells(packet); err != nil {
			return err
		}
		if err := each(&r.row); err != nil {
			return err
		}
	}
	return nil
}
