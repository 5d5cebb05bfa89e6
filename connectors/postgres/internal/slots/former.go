package slots

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/penstockio/penstock/connectors/postgres/internal/config"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
)

// The slot of a pipeline is named after the pipeline's id and its name. An instance that has lost its data directory comes back with a
// new id, and so with a new slot. Nobody reads the former slot, and the server keeps all WAL for it until the disk is full. The
// connector can't tell a lost instance from one that is only stopped, so it names such a slot, and leaves the decision to the user.

var pipelineSlot = regexp.MustCompile(`^penstock_[a-z0-9]{10}_(\w+)$`)

// formerSlotsQuery lists the idle slots with a pattern, each with the publications that were made together with it.
const formerSlotsQuery = `
SELECT slot_name, (
	SELECT string_agg(quote_ident(p.pubname), ', ' ORDER BY p.pubname)
	FROM pg_publication main JOIN pg_publication p ON p.pubname IN (main.pubname, left(main.pubname, 56) || '_insert')
	WHERE main.pubname <> %s AND obj_description(main.oid, 'pg_publication') ~ (' the slot ' || slot_name || '$'))
FROM pg_replication_slots
WHERE database = current_database() AND NOT active AND slot_name <> %s AND slot_name ~ %s ORDER BY 1 LIMIT 5`

// DescribeFormerSlots returns a warning about the idle slots of other instances of the pipeline, or "" if there are none.
func DescribeFormerSlots(s *config.Settings, conn *server.Conn) (string, error) {
	own := pipelineSlot.FindStringSubmatch(s.Slot)
	if !s.IsReplica || own == nil {
		return "", nil
	}

	pattern := "^penstock_[a-z0-9]{10}_" + own[1] + "$"
	rows, err := conn.Query(fmt.Sprintf(formerSlotsQuery,
		server.QuoteText(s.Publication), server.QuoteText(s.Slot), server.QuoteText(pattern)))
	if err != nil {
		return "", fmt.Errorf("looking for the slots of former instances: %w", err)
	}

	var warnings []string
	for _, row := range rows {
		statements := server.DropSlotSQL(row[0])
		if publications := row[1]; publications != "" {
			statements += "; DROP PUBLICATION " + publications
		}
		warnings = append(warnings, fmt.Sprintf("slot %s belongs to another instance of this pipeline, such as one whose data "+
			"directory is lost. Nobody reads that slot, so the server keeps WAL for it until its disk is full. If that instance "+
			"will not run again, run this in the source: %s;", row[0], statements))
	}
	return strings.Join(warnings, " Also, "), nil
}
