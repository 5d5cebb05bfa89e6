package sink

import (
	"fmt"
	"regexp"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
)

const (
	tableFormatKey = "table.name.format"

	// maxPostgreSQLName is the number of bytes at which PostgreSQL cuts a name.
	maxPostgreSQLName = 63
)

var (
	variable      = regexp.MustCompile(`\$\{[^}]*\}`)
	knownVariable = regexp.MustCompile(`^\$\{(topic|source\.\w+)\}$`)
	unusual       = regexp.MustCompile(`[^a-zA-Z0-9_]`)
)

func (s *settings) checkTableFormat() error {
	if s.TableFormat == "" {
		return connectapi.ConfigErrorf(tableFormatKey, "it is empty; ${topic} names a table after its topic")
	}
	for _, v := range variable.FindAllString(s.TableFormat, -1) {
		if !knownVariable.MatchString(v) {
			return connectapi.ConfigErrorf(tableFormatKey,
				"%s is not known; use ${topic}, or a field such as ${source.table}", v)
		}
	}
	return nil
}

func (s *settings) readTableMap() error {
	s.tableOfTopic = map[string]string{}
	for _, pair := range s.TableMap {
		topic, table, _ := strings.Cut(pair, ":")
		if topic, table = strings.TrimSpace(topic), strings.TrimSpace(table); topic == "" || table == "" {
			return connectapi.ConfigErrorf("topics.to.tables.mapping", "%q must have the form topic:table", pair)
		}
		s.tableOfTopic[topic] = table
	}
	return nil
}

// needsSource reports whether the table of a topic's record depends on the source in its envelope.
func (s *settings) needsSource(topic string) bool {
	return s.tableOfTopic[topic] == "" && strings.Contains(s.TableFormat, "${source.")
}

// tableText returns the name of a record's table, before it is split at its dots.
func (s *settings) tableText(topic string, source connectapi.Value) (text string, err error) {
	if table, ok := s.tableOfTopic[topic]; ok {
		return table, nil
	}

	text = variable.ReplaceAllStringFunc(s.TableFormat, func(v string) string {
		name, isOfSource := strings.CutPrefix(strings.TrimSuffix(v, "}"), "${source.")
		if !isOfSource {
			if s.keepsDots {
				return topic
			}
			return strings.ReplaceAll(topic, ".", "_")
		}

		field, fieldErr := source.Field(name)
		value, _ := field.AppendText(nil)
		if fieldErr != nil || field.IsNull() || len(value) == 0 {
			err = fmt.Errorf("table.name.format has %s, but the record is no change event with that field", v)
		}
		return strings.ReplaceAll(string(value), ".", "_") // a record must not choose the schema
	})
	if s.Normalizes {
		text = unusual.ReplaceAllString(text, "_")
	}
	return text, err
}

// tableName returns the name that a text stands for in the database. It may be too long; see shortName.
func (s *settings) tableName(d sqldb.Dialect, text string) (sqldb.TableName, error) {
	name, err := d.ParseTableName(text)
	if err != nil {
		return name, connectapi.ConfigErrorf(tableFormatKey, "%w. Name the table without the topic's dots", err)
	}

	name.Table = s.identifier(d, name.Table)
	for _, part := range []*string{&name.Catalog, &name.Schema} {
		*part = s.identifier(d, *part)
		if err := checkLength(d, *part); err != nil {
			return name, connectapi.ConfigErrorf(tableFormatKey,
				"%w. Choose a shorter one with topics.to.tables.mapping, or the transform RegexRouter", err)
		}
	}
	return name, nil
}

// identifier returns the name that the database gives to a new table or column.
func (s *settings) identifier(d sqldb.Dialect, name string) string {
	if !s.quotes {
		return d.Fold(name)
	}
	return name
}

// checkLength returns an error if the database would cut a name, so that two could become one. The others refuse it.
func checkLength(d sqldb.Dialect, name string) error {
	if d == sqldb.PostgreSQL && len(name) > maxPostgreSQLName {
		return fmt.Errorf("the name %.300q has %d bytes, and PostgreSQL keeps only %d", name, len(name),
			maxPostgreSQLName)
	}
	return nil
}
