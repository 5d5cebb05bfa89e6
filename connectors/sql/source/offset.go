package source

import (
	"errors"
	"fmt"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

// The names in partitions and offsets are those of the Java connectors, which ignore tableIDField and zoneField.
const (
	tableField   = "table"
	idField      = "incrementing"
	millisField  = "timestamp"
	nanosField   = "timestamp_nanos" // of the second, so it repeats the milliseconds
	tableIDField = "table_id"
	zoneField    = "zone_seconds" // by how much the column's time was ahead of UTC
)

var queryPartition = connectapi.NewPartition("query", "query")

func partitionOf(table string) connectapi.Partition {
	return connectapi.NewPartition("protocol", "1", tableField, table)
}

// findOffset returns the partition under which a table's offset is written, and the offset at which it goes on.
func findOffset(
	committed map[connectapi.Partition]connectapi.Offset, db *sqldb.DB, table sqldb.TableName,
) (connectapi.Partition, connectapi.Offset) {
	for _, name := range append(namesOf(db, table), table.Table) {
		if offset := committed[partitionOf(name)]; offset != "" {
			return partitionOf(name), offset
		}
	}
	return partitionOf(table.String()), committed[connectapi.NewPartition(tableField, table.Table)]
}

// position is a place in the order of rows.
type position struct {
	hasTime, hasID bool
	wall           time.Time      // the date and time that the column has, as if they were UTC (I3)
	zone           *time.Location // of the column
	id             int64

	// storedWall is the wall of a stored offset, by the zone in which it was written. It is zero if that is not known.
	storedWall time.Time
}

// isSet reports whether the position keeps any rows from being read.
func (p position) isSet(cfg Config) bool {
	return cfg.usesTime() && p.hasTime || cfg.Mode == "incrementing" && p.hasID
}

// in returns the same position for a column in a zone. If db.timezone was changed since the position was stored, it does
// not move forward, since that would skip rows.
func (p position) in(zone *time.Location) position {
	if p.hasTime && p.zone != zone && !p.wall.Equal(earliestTime) {
		p.wall = wallOf(instantOf(p.wall, p.zone), zone)
	}
	if !p.storedWall.IsZero() && p.storedWall.Before(p.wall) {
		p.wall = p.storedWall
	}
	p.zone, p.storedWall = zone, time.Time{}
	return p
}

func (p position) String() string {
	var parts []string
	if p.hasTime {
		parts = append(parts, p.wall.Format("2006-01-02 15:04:05.999999999"))
	}
	if p.hasID {
		parts = append(parts, fmt.Sprint("id ", p.id))
	}
	return strings.Join(parts, ", ")
}

// offset returns the position as it is stored. tableID is 0 if the database has none.
func (p position) offset(tableID int64) connectapi.Offset {
	var fields []any
	if p.hasID {
		fields = append(fields, idField, p.id)
	}
	if p.hasTime {
		at := p.wall
		if !at.Equal(earliestTime) {
			at = instantOf(p.wall, p.zone)
			// A time that the clocks have skipped comes back as a later one. An earlier one loses no rows.
			at = at.Add(-max(wallOf(at, p.zone).Sub(p.wall), 0))
			fields = append(fields, zoneField, int64(wallOf(at, p.zone).Sub(at)/time.Second))
		}
		fields = append(fields, millisField, at.UnixMilli(), nanosField, at.Nanosecond())
	}
	if tableID != 0 {
		fields = append(fields, tableIDField, tableID)
	}
	return connectapi.NewOffset(fields...)
}

func parseOffset(offset connectapi.Offset) (p position, err error) {
	number := func(name string) (int64, bool) {
		n, fieldErr := offset.Int64(name)
		if fieldErr != nil && !errors.Is(fieldErr, connectapi.ErrNoValue) {
			err = fmt.Errorf("reading the offset %s: %w", offset, fieldErr)
		}
		return n, fieldErr == nil
	}

	p.zone = time.UTC
	if offset == "" {
		return p, nil
	}
	p.id, p.hasID = number(idField)
	millis, hasTime := number(millisField)
	nanos, hasNanos := number(nanosField)
	if nanos < 0 || nanos >= int64(time.Second) {
		return p, fmt.Errorf("in the offset %s, %s must lie between 0 and 999999999", offset, nanosField)
	}

	if p.hasTime = hasTime; hasTime {
		p.wall = time.UnixMilli(millis).UTC()
	}
	if hasTime && hasNanos {
		p.wall = time.Unix(p.wall.Unix(), nanos).UTC()
	}
	if seconds, hasZone := number(zoneField); hasTime && hasZone {
		p.storedWall = p.wall.Add(time.Duration(seconds) * time.Second)
	}
	return p, err
}
