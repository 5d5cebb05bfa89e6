package doris

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// dialect has what differs between Doris and StarRocks.
type dialect struct {
	product string

	begin, between, end string // stand around the rows of a load
	headers             map[string]string

	deleteMark    string // the member of a row that is 1 for a delete, and else 0
	deleteHeaders map[string]string
}

var (
	dorisDialect = dialect{
		product:       "Doris",
		between:       "\n",
		headers:       map[string]string{"read_json_by_line": "true"},
		deleteMark:    "__DORIS_DELETE_SIGN__",
		deleteHeaders: map[string]string{"hidden_columns": "__DORIS_DELETE_SIGN__"},
	}
	starRocksDialect = dialect{
		product:    "StarRocks",
		begin:      "[",
		between:    ",",
		end:        "]",
		headers:    map[string]string{"strip_outer_array": "true"},
		deleteMark: "__op",
	}
)

// settings are a configuration that was checked.
type settings struct {
	dialect

	servers        []*url.URL
	tls            *tls.Config
	user, password string
	loadHeaders    map[string]string
	labelPrefix    string

	database   string
	tableNames map[string]string // by topic

	readsEvents, appliesDeletes, failsTombstones bool
	zone                                         *time.Location

	maxRows, maxBytes int64
	linger            time.Duration
}

func (s *settings) setServers(key string, addresses []string) error {
	for _, address := range addresses {
		if address = strings.TrimSpace(address); !strings.Contains(address, "://") {
			address = "http://" + address
		}
		u, err := url.Parse(address)
		if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.User != nil {
			return connectapi.ConfigErrorf(key, "%s must list the frontends with commas between them, and without users", key)
		}
		s.servers = append(s.servers, u)
	}

	if len(s.servers) == 0 {
		return connectapi.ConfigErrorf(key, "%s must name a frontend", key)
	}
	return nil
}

func (s *settings) setTableNames(key, text string) error {
	s.tableNames = map[string]string{}
	for pair := range strings.SplitSeq(text, ",") {
		topic, name, _ := strings.Cut(pair, ":")
		switch topic, name = strings.TrimSpace(topic), strings.TrimSpace(name); {
		case topic != "" && name != "":
			s.tableNames[topic] = name
		case strings.TrimSpace(pair) != "":
			return connectapi.ConfigErrorf(key, "%s must be like topic1:table1,topic2:table2, but has %.100q", key, pair)
		}
	}
	return nil
}

var (
	wellFormedPrefix = regexp.MustCompile(`^[\w-]{1,64}$`)
	wellFormedHeader = regexp.MustCompile(`^[\w.-]+=[^\x00-\x1f]*$`)
)

func (s *settings) setCommon(c Common) (err error) {
	s.readsEvents, s.labelPrefix = c.Mode == "debezium_ingestion", c.LabelPrefix
	s.appliesDeletes = s.readsEvents && c.AppliesDeletes

	s.tls, err = c.TLSConfig()
	problems := []error{err}
	if s.zone, err = time.LoadLocation(c.TimeZone); err != nil {
		problems = append(problems, connectapi.ConfigErrorf("database.time_zone", "%q is no time zone, such as Europe/Berlin", c.TimeZone))
	}
	if !wellFormedPrefix.MatchString(c.LabelPrefix) {
		problems = append(problems, connectapi.ConfigErrorf("label.prefix", "label.prefix must have 1 to 64 letters, digits, _ and -"))
	}

	// Without strict_mode, a value that its column can't hold would become null.
	s.loadHeaders = map[string]string{"format": "json", "strict_mode": "true"}
	maps.Copy(s.loadHeaders, s.headers)
	if c.AppliesDeletes { // in the mode normal, the records have the mark themselves
		maps.Copy(s.loadHeaders, s.deleteHeaders)
	}
	for key, value := range c.Raw {
		if name, isProperty := strings.CutPrefix(key, "sink.properties."); isProperty {
			if err := s.setProperty(strings.ToLower(name), value); err != nil {
				problems = append(problems, connectapi.ConfigErrorf(key, "%s: %w", key, err))
			}
		}
	}
	if c.AppliesDeletes {
		problems = append(problems, s.includeDeleteMark())
	}
	return errors.Join(problems...)
}

// parenthesized matches the innermost arguments of a function, whose commas separate no columns.
var parenthesized = regexp.MustCompile(`\([^()]*\)`)

// includeDeleteMark makes sure that the server reads the delete mark although the user lists what it is to read. Otherwise it
// would take each delete for an upsert.
func (s *settings) includeDeleteMark() error {
	hasMark := func(header string) bool {
		return strings.Contains(strings.ToLower(header), strings.ToLower(s.deleteMark))
	}
	columns, paths := s.loadHeaders["columns"], s.loadHeaders["jsonpaths"]
	switch {
	case hasMark(columns) && paths == "", hasMark(paths), s.loadHeaders["delete"] != "":
		return nil
	case paths != "" && s.appliesDeletes && !hasMark(columns): // paths and columns are matched by their positions
		return connectapi.ConfigErrorf("sink.properties.jsonpaths", "deletes would become upserts: add $.%s to "+
			"sink.properties.jsonpaths, and %[1]s at the same place to sink.properties.columns", s.deleteMark)
	case paths != "", s.deleteHeaders == nil: // StarRocks adds its mark to the columns itself
		return nil
	}

	// Doris ignores hidden_columns if columns names any field, and not only expressions.
	entries := columns
	for parenthesized.MatchString(entries) {
		entries = parenthesized.ReplaceAllString(entries, "")
	}
	for entry := range strings.SplitSeq(entries, ",") {
		if strings.TrimSpace(entry) != "" && !strings.Contains(entry, "=") {
			s.loadHeaders["columns"] = columns + "," + s.deleteMark
			break
		}
	}
	return nil
}

// setProperty adds a header to each load.
func (s *settings) setProperty(name, value string) error {
	switch name {
	case "strip_outer_array", "read_json_by_line", "compress_type", "compression": // the sink makes the body
	case "format":
		if !strings.EqualFold(value, "json") {
			return errors.New("the sink only loads JSON; install the jar of the Java connector for other formats")
		}
	case "label", "two_phase_commit", "group_commit", "enable_merge_commit":
		return errors.New("the sink commits each load by itself, with its own label; remove the setting")
	default:
		if !wellFormedHeader.MatchString(name + "=" + value) {
			return errors.New("it is sent as a header of HTTP, so it can't have line breaks or other control characters")
		}
		s.loadHeaders[name] = value
	}
	return nil
}

// tableOf returns the database and the table of a topic.
func (s *settings) tableOf(topic string) (tableName, error) {
	name := cmp.Or(s.tableNames[topic], topic)
	if s.database != "" {
		return tableName{s.database, name}, nil
	}

	database, table, _ := strings.Cut(name, ".")
	if database == "" || table == "" || strings.Contains(table, ".") {
		return tableName{}, fmt.Errorf("%s is not like database.table. Set doris.database or doris.topic2table.map", name)
	}
	return tableName{database, table}, nil
}

type tableName struct{ database, table string }

func (n tableName) String() string { return n.database + "." + n.table }
