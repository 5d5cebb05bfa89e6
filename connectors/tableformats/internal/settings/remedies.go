package settings

import "fmt"

// StartAgain is the remedy if the topic does not tell the order of changes.
const StartAgain = "Stop the connector, drop the table (penstock lake drop), set the offsets of its topics to the end " +
	"(penstock connector offsets set --to latest --topic), resume, and resync the table " +
	"(penstock connector snapshot)"

// HowToStartAgain returns the steps that fill a table from its source, and leave out what its topic has now.
func (s *Settings) HowToStartAgain(table, topic string) string {
	offsets := fmt.Sprintf("set the offsets of its topic to the end (penstock connector offsets set %s --to latest --topic %s)",
		s.Connector, topic)
	return fmt.Sprintf("Stop the connector, drop the table (penstock lake drop %s %s), %s, resume, and have the source load "+
		"the table again (penstock connector snapshot)", s.Connector, table, offsets)
}

// HowToFillAgain returns the remedy for a table that lacks records. A reset alone would leave out those below its last one.
func (s *Settings) HowToFillAgain(table string) string {
	return fmt.Sprintf("To fill it again: stop the connector, drop the table if it exists (penstock lake drop %s %s), reset the "+
		"offsets, and resume. If the topic no longer has all records, also resync the table (penstock "+
		"connector snapshot). A snapshot alone leaves the rows that were deleted", s.Connector, table)
}
