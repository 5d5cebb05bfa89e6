package naming

import (
	"fmt"
	"regexp"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

const (
	// FormatKey is the setting at which a wrong name is reported.
	FormatKey = "table.name.format"

	// maxPostgreSQLName is the number of bytes at which PostgreSQL cuts a name.
	maxPostgreSQLName = 63
)

var (
	variable      = regexp.MustCompile(`\$\{[^}]*\}`)
	knownVariable = regexp.MustCompile(`^\$\{(topic|source\.\w+)\}$`)
	unusual       = regexp.MustCompile(`[^a-zA-Z0-9_]`)
)

// Rules say how tables and columns are named.
type Rules struct {
	Format       string // table.name.format
	Normalizes   bool   // table.name.normalize
	Quotes       bool   // names keep their case
	KeepsDots    bool   // the dots in a topic's name separate catalog, schema and table
	UsesCutNames bool   // see ShortName

	tableOfTopic map[string]string
}

// CheckFormat returns an error if the format is empty, or has an unknown variable.
func (r *Rules) CheckFormat() error {
	if r.Format == "" {
		return connectapi.ConfigErrorf(FormatKey, "it is empty; ${topic} names a table after its topic")
	}
	for _, v := range variable.FindAllString(r.Format, -1) {
		if !knownVariable.MatchString(v) {
			return connectapi.ConfigErrorf(FormatKey,
				"%s is not known; use ${topic}, or a field such as ${source.table}", v)
		}
	}
	return nil
}

// ReadTableMap takes the pairs of topics.to.tables.mapping.
func (r *Rules) ReadTableMap(pairs []string) error {
	r.tableOfTopic = map[string]string{}
	for _, pair := range pairs {
		topic, table, _ := strings.Cut(pair, ":")
		if topic, table = strings.TrimSpace(topic), strings.TrimSpace(table); topic == "" || table == "" {
			return connectapi.ConfigErrorf("topics.to.tables.mapping", "%q must have the form topic:table", pair)
		}
		r.tableOfTopic[topic] = table
	}
	return nil
}

// IsFixed reports whether all records go into one table.
func (r *Rules) IsFixed() bool {
	return !variable.MatchString(r.Format) && len(r.tableOfTopic) == 0
}

// NeedsSource reports whether the table of a topic's record depends on the source in its envelope.
func (r *Rules) NeedsSource(topic string) bool {
	return r.tableOfTopic[topic] == "" && strings.Contains(r.Format, "${source.")
}

// TableText returns the name of a record's table, before it is split at its dots.
func (r *Rules) TableText(topic string, source connectapi.Value) (text string, err error) {
	if table, ok := r.tableOfTopic[topic]; ok {
		return table, nil
	}

	text = variable.ReplaceAllStringFunc(r.Format, func(v string) string {
		name, isOfSource := strings.CutPrefix(strings.TrimSuffix(v, "}"), "${source.")
		if !isOfSource {
			if r.KeepsDots {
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
	if r.Normalizes {
		text = unusual.ReplaceAllString(text, "_")
	}
	return text, err
}

// TableName returns the name that a text stands for in the database. It may be too long; see ShortName.
func (r *Rules) TableName(d sqldb.Dialect, text string) (sqldb.TableName, error) {
	name, err := d.ParseTableName(text)
	if err != nil {
		return name, connectapi.ConfigErrorf(FormatKey, "%w. Name the table without the topic's dots", err)
	}

	name.Table = r.Identifier(d, name.Table)
	for _, part := range []*string{&name.Catalog, &name.Schema} {
		*part = r.Identifier(d, *part)
		if err := CheckLength(d, *part); err != nil {
			return name, connectapi.ConfigErrorf(FormatKey,
				"%w. Choose a shorter one with topics.to.tables.mapping, or the transform RegexRouter", err)
		}
	}
	return name, nil
}

// Identifier returns the name that the database gives to a new table or column.
func (r *Rules) Identifier(d sqldb.Dialect, name string) string {
	if !r.Quotes {
		return d.Fold(name)
	}
	return name
}

// CheckLength returns an error if the database would cut a name, so that two could become one. The others refuse it.
func CheckLength(d sqldb.Dialect, name string) error {
	if d == sqldb.PostgreSQL && len(name) > maxPostgreSQLName {
		return fmt.Errorf("the name %.300q has %d bytes, and PostgreSQL keeps only %d", name, len(name),
			maxPostgreSQLName)
	}
	return nil
}
