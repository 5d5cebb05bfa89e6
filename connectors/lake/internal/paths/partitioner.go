package paths

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/lake/internal/config"
	"github.com/penstockio/penstock/connectors/lake/internal/joda"
	"github.com/penstockio/penstock/connectors/lake/internal/store"
)

// The patterns of DailyPartitioner and HourlyPartitioner.
const (
	dailyPattern  = "'year'=YYYY/'month'=MM/'day'=dd"
	hourlyPattern = dailyPattern + "/'hour'=HH"
)

// Partitioner knows the time of a record, and its folder below that of its topic.
type Partitioner struct {
	Folder func(r *connectapi.Record) (string, error)
	Time   extractor
	Zone   *time.Location
}

// NewPartitioner returns the partitioner of a configuration. now is the clock of the Wallclock extractor.
func NewPartitioner(c *config.Settings, now func() time.Time) (*Partitioner, error) {
	p := &Partitioner{}
	var zoneErr, extractorErr, folderErr error

	p.Zone, zoneErr = c.Zone()
	p.Time, extractorErr = newExtractor(c, p.Zone, now)
	folderErr = p.chooseFolders(c)
	return p, errors.Join(zoneErr, extractorErr, folderErr)
}

// chooseFolders sets p.Folder.
func (p *Partitioner) chooseFolders(c *config.Settings) error {
	if c.IsAiven() {
		t, err := parseTemplate(c.Template()) // NewNamer reports the error
		if err == nil && t.timeUnits > 0 {
			return p.useTimeFolders(time.Hour, t.timePattern(), "en")
		}
		p.Folder = func(*connectapi.Record) (string, error) { return "", nil }
		return nil
	}

	switch config.Class(c.Partitioner, "Partitioner") {
	case "default":
		p.Folder = partitionFolders{}.folder
		return nil
	case "field":
		return p.useFieldFolders(c.PartitionFields)
	case "daily":
		return p.useTimeFolders(24*time.Hour, dailyPattern, c.Locale)
	case "hourly":
		return p.useTimeFolders(time.Hour, hourlyPattern, c.Locale)
	case "timebased":
		return p.useTimeFolders(c.PartitionSpan, c.PathFormat, c.Locale)
	}
	return connectapi.ConfigErrorf("partitioner.class",
		"%q is none of DefaultPartitioner, FieldPartitioner, TimeBasedPartitioner, "+
			"DailyPartitioner and HourlyPartitioner", c.Partitioner)
}

// partitionFolders names folders by the number of the topic partition. It remembers the names.
type partitionFolders map[int32]string

func (f partitionFolders) folder(r *connectapi.Record) (string, error) {
	name, isKnown := f[r.Original.Partition]
	if !isKnown {
		name = "partition=" + strconv.Itoa(int(r.Original.Partition))
		f[r.Original.Partition] = name
	}
	return name, nil
}

// fieldFolders names folders by fields of the value.
type fieldFolders struct {
	fields     []fieldPath
	buffer     []byte
	lastFolder string // saves an allocation when the next record has the same
}

func (p *Partitioner) useFieldFolders(names []string) error {
	if len(names) == 0 {
		return connectapi.ConfigErrorf("partition.field.name", "is needed by FieldPartitioner")
	}

	f := &fieldFolders{}
	for _, name := range names {
		field := newFieldPath(name)
		if slices.Contains(field.parts, "") {
			return connectapi.ConfigErrorf("partition.field.name", "%q is no field and no path of fields", name)
		}
		f.fields = append(f.fields, field)
	}
	p.Folder = f.folder
	return nil
}

func (f *fieldFolders) folder(r *connectapi.Record) (string, error) {
	f.buffer = f.buffer[:0]
	for i, field := range f.fields {
		if i > 0 {
			f.buffer = append(f.buffer, '/')
		}
		if err := f.appendField(field, r.Value); err != nil {
			return "", err
		}
	}

	if string(f.buffer) != f.lastFolder {
		if err := checkFolderLengths(string(f.buffer)); err != nil {
			return "", err
		}
		f.lastFolder = string(f.buffer)
	}
	return f.lastFolder, nil
}

// appendField appends NAME=VALUE to the buffer.
func (f *fieldFolders) appendField(field fieldPath, value connectapi.Value) error {
	v, err := field.find(value)
	if err != nil {
		return fmt.Errorf("partition.field.name %s: %w", field.name, err)
	}
	if !v.IsNull() && !canNameFolder(v.Schema()) {
		return fmt.Errorf("partition.field.name %s is %s: only integers, strings and booleans name folders",
			field.name, v.Schema())
	}

	var space [64]byte
	text, err := v.AppendText(space[:0])
	if err != nil {
		return err
	}
	f.buffer = append(store.AppendEscaped(f.buffer, field.name), '=')
	if !v.IsNull() && looksLikeNull(string(text)) {
		f.buffer, text = fmt.Appendf(f.buffer, "%%%02X", text[0]), text[1:]
	}
	f.buffer = store.AppendEscaped(f.buffer, string(text))
	return nil
}

// looksLikeNull reports whether readers take a folder with this value for that of nulls. They don't if its first
// character is percent-encoded.
func looksLikeNull(text string) bool {
	return strings.EqualFold(text, "null") || text == "__HIVE_DEFAULT_PARTITION__"
}

func canNameFolder(s *connectapi.Schema) bool {
	if s == nil {
		return true
	}
	return s.Type().Primitive() &&
		s.Type() != connectapi.TypeFloat32 && s.Type() != connectapi.TypeFloat64 && s.Type() != connectapi.TypeBytes
}

// fieldPath names a field, which may be nested.
type fieldPath struct {
	name  string // with dots
	parts []string
}

func newFieldPath(name string) fieldPath {
	return fieldPath{name: name, parts: strings.Split(name, ".")}
}

// find returns the field of a value. A field that has the dots in its own name comes before a nested one.
func (p fieldPath) find(v connectapi.Value) (connectapi.Value, error) {
	if s := v.Schema(); len(p.parts) > 1 && s != nil && s.Type() == connectapi.TypeStruct {
		if i := s.FieldIndex(p.name); i >= 0 {
			return v.FieldAt(i)
		}
	}
	return v.Field(p.parts...)
}

// timeFolders names folders by spans of local time. An hour that the clock goes through twice is one folder.
type timeFolders struct {
	time       extractor
	zone       *time.Location
	spanMillis int64
	pattern    *joda.Pattern

	// The folder of the last record is remembered, since most records have the same.
	lastSpanStart  int64
	lastZoneOffset int
	lastFolder     string
}

func (p *Partitioner) useTimeFolders(span time.Duration, pathFormat, locale string) error {
	var spanErr error
	if span < time.Millisecond {
		spanErr = connectapi.ConfigErrorf("partition.duration.ms",
			"is needed by TimeBasedPartitioner: milliseconds above 0")
	}
	pattern, patternErr := parsePathFormat(pathFormat, locale)

	f := &timeFolders{
		time:          p.Time,
		zone:          p.Zone,
		spanMillis:    span.Milliseconds(),
		pattern:       pattern,
		lastSpanStart: math.MinInt64,
	}
	p.Folder = f.folder
	return errors.Join(spanErr, patternErr)
}

func parsePathFormat(pathFormat, locale string) (*joda.Pattern, error) {
	if pathFormat == "" {
		return nil, connectapi.ConfigErrorf("path.format", "is needed by TimeBasedPartitioner, e.g. %s", dailyPattern)
	}

	pattern, err := joda.Parse(pathFormat)
	if err != nil {
		return nil, connectapi.ConfigError("path.format", err)
	}
	example := time.Unix(0, 0).UTC()
	if err := checkPath(pattern.Format(example, example)); err != nil {
		return nil, connectapi.ConfigErrorf("path.format", "%q: %w", pathFormat, err)
	}

	// Many configurations have the locale US. It is no language, so Java takes English.
	language, _, _ := strings.Cut(strings.ReplaceAll(strings.ToLower(cmp.Or(locale, "en")), "_", "-"), "-")
	if language != "en" && language != "us" && pattern.HasWords() {
		return nil, connectapi.ConfigErrorf("locale",
			"%q is not offered: names of months and days are English (en)", locale)
	}
	return pattern, nil
}

func (f *timeFolders) folder(r *connectapi.Record) (string, error) {
	t, err := f.time(r)
	if err != nil {
		return "", err
	}

	t = t.In(f.zone)
	_, zoneOffset := t.Zone()
	localMillis := t.UnixMilli() + int64(zoneOffset)*1000
	spanStart := localMillis - (localMillis%f.spanMillis+f.spanMillis)%f.spanMillis // also before 1970
	if spanStart == f.lastSpanStart && zoneOffset == f.lastZoneOffset {
		return f.lastFolder, nil
	}

	folder := f.pattern.Format(time.UnixMilli(spanStart).UTC(), t)
	if err := checkFolderLengths(folder); err != nil {
		return "", err
	}
	f.lastSpanStart, f.lastZoneOffset, f.lastFolder = spanStart, zoneOffset, folder
	return folder, nil
}
