package pipelinefile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/namestyle"
	"github.com/penstockio/penstock/internal/pipeline/spec/copies"
	"github.com/penstockio/penstock/internal/pipeline/spec/pollspec"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/rest/api"
)

// SourceName stands for the source among the names of targets.
const SourceName = "source"

// MaxNameBytes limits the name of a pipeline and of a target.
const MaxNameBytes = 48

const maxTargets = 32

var wellFormedName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_-]*$`)

// ConnectorName returns the name of the connector for a target, or for SourceName. Neither part has a dot, so no two are equal.
func ConnectorName(pipeline, target string) string { return pipeline + "." + target }

// TargetNames returns the names of the targets, sorted.
func TargetNames(p api.Pipeline) []string { return slices.Sorted(maps.Keys(p.Targets)) }

// Check returns what is wrong with the values of a pipeline. Package features says which keys fit its source and targets.
func Check(p api.Pipeline) error {
	if len(p.Targets) == 0 {
		return errors.Join(CheckDraft(p), errTargetCount)
	}
	return CheckDraft(p)
}

var errTargetCount = fmt.Errorf("targets: a pipeline needs from 1 to %d, each with a name and a url", maxTargets)

// CheckDraft is like Check for a pipeline that may have no targets yet.
func CheckDraft(p api.Pipeline) error {
	problems := []error{
		checkName("name", p.Name),
		checkSources(p),
		checkChoice("copy.step", p.Copy.Step, copies.Loads, copies.Finishes),
		checkChoice("schema_changes", p.SchemaChanges, "evolve", "keep_columns", "pause"),
		checkChoice("topics", p.Topics, "debezium"),
		checkMaskSecret(p.MaskSecret),
		checkSchedule(p.Verify),
		checkLoads(p.Loads),
		checkModels(p),
		checkCursorsAndQueries(p),
		checkLayouts(p),
		checkHiding(p),
	}
	if len(p.Targets) > maxTargets {
		problems = append(problems, errTargetCount)
	}

	for i, rule := range p.Tables {
		if rule.Match == "" {
			problems = append(problems, fmt.Errorf(`tables: rule %d needs "match", with the name of a table or a pattern`, i+1))
		}
	}

	for _, name := range slices.Sorted(maps.Keys(p.Documents)) {
		problems = append(problems, checkDocument(name, p.Documents[name]))
	}

	for _, name := range TargetNames(p) {
		if err := checkName("targets", name); err != nil {
			return errors.Join(append(problems, err)...)
		}
		problems = append(problems, checkTarget(name, p.Targets[name]), checkEvents(p, name))
	}
	return errors.Join(problems...)
}

// checkSource checks the only source, or one of several servers.
func checkSource(path string, s api.PipelineSource) error {
	return errors.Join(
		checkURL(path+".url", SourceURL(s)),
		checkTopics(path, s),
		checkAccess(path, s.SSH, s.Auth),
		checkRetainedWAL(path, s.MaxRetainedWAL),
		checkChoice(path+".changes", s.Changes, "log", pollspec.Poll),
		checkInterval(path+".every", s.Every),
		checkInterval(path+".compare_every", s.CompareEvery),
	)
}

// checkDocument leaves the fields to the source, which knows the tables.
func checkDocument(name string, d api.Document) error {
	if err := checkName("documents", name); err != nil {
		return err
	}
	if d.Root == "" {
		return fmt.Errorf(`documents.%s needs "root", the table that has a row for each document`, name)
	}
	return nil
}

func checkTarget(name string, t api.PipelineTarget) error {
	path := "targets." + name
	problems := []error{checkAddress(path, t), checkChoice(path+".mode", t.Mode, "mirror", "soft_delete", "history")}
	problems = append(problems, checkAccess(path, t.SSH, t.Auth), checkChoice(path+".schema", t.Schema, "rows", "full", "database"))
	problems = append(problems, checkChoice(path+".consistency", t.Consistency, "table", "transactional"))
	problems = append(problems, checkChoice(path+".resyncs", t.Resyncs, "compare", ResyncsByLoad))
	problems = append(problems, checkChoice(path+".names", t.Names, string(namestyle.SnakeCase), string(namestyle.Lower)))
	problems = append(problems, checkChoice(path+".past_values", t.PastValues, streamspec.ErasePastValues, streamspec.KeepPastValues))
	if t.Consistency == "transactional" && t.Tasks > 1 {
		problems = append(problems, fmt.Errorf("%s: one task writes all tables of a transactional target; remove tasks", path))
	}
	if name == SourceName {
		problems = append(problems, fmt.Errorf("%s: this name is reserved; choose another", path))
	}
	for i, rule := range t.Types {
		if err := tablestream.TypeRule(rule).Check(); err != nil {
			problems = append(problems, fmt.Errorf("%s.types: entry %d: %w", path, i+1, err))
		}
	}
	if t.Tasks < 0 {
		problems = append(problems, fmt.Errorf("%s.tasks must be at least 1", path))
	}

	isMalformed := func(pattern string) bool { return strings.TrimSpace(pattern) == "" || strings.Contains(pattern, ",") }
	if slices.ContainsFunc(slices.Concat(t.Tables, t.Adopt), isMalformed) {
		problems = append(problems, fmt.Errorf("%s: a pattern in tables or adopt is empty or has a comma; "+
			"write a list such as [a, b], and ? for a comma in a name", path))
	}
	return errors.Join(problems...)
}

// checkAccess leaves the private key to the plugin, since it may also be under config.
func checkAccess(path string, ssh api.SSHTunnel, auth string) error {
	if ssh != (api.SSHTunnel{}) && (ssh.Host == "" || ssh.User == "") {
		return fmt.Errorf("%s.ssh needs a host and a user, as in {host: bastion, user: penstock, key_file: /etc/penstock/key}", path)
	}
	return checkChoice(path+".auth", auth, "password", "aws-iam")
}

// checkMaskSecret allows only a reference, since the file is stored and shown.
func checkMaskSecret(value string) error {
	if reference.FindString(value) != value {
		return errors.New("mask_secret must be a reference to the secret, such as ${env:MASK_SECRET} or ${file:PATH:KEY}")
	}
	return nil
}

func checkSchedule(s api.VerifySchedule) error {
	if s == (api.VerifySchedule{}) {
		return nil
	}
	if s.RowsPerSecond < 0 {
		return errors.New("verify.rows_per_second must be at least 1, or be left out")
	}
	if _, err := ParseInterval(s.Every); err != nil {
		return fmt.Errorf("verify.every %w", err)
	}
	return nil
}

// ParseInterval reads the value of verify.every, which is a duration of Go or a number of days.
func ParseInterval(text string) (time.Duration, error) {
	interval, err := time.ParseDuration(text)
	if days, isInDays := strings.CutSuffix(text, "d"); isInDays {
		var count uint64
		count, err = strconv.ParseUint(days, 10, 16)
		interval = time.Duration(count) * 24 * time.Hour
	}
	if err != nil || interval < time.Second {
		return 0, errors.New("must be a time of at least a second, such as 30m, 12h or 7d")
	}
	return interval, nil
}

func checkInterval(path, text string) error {
	if _, err := ParseInterval(text); err != nil && text != "" {
		return fmt.Errorf("%s %w", path, err)
	}
	return nil
}

// ErrName means that the name of a pipeline or of one of its parts is malformed.
var ErrName = fmt.Errorf("a name has 1 to %d letters, digits, _ and -, and begins with a letter or a digit", MaxNameBytes)

func checkName(path, name string) error {
	if len(name) > MaxNameBytes || !wellFormedName.MatchString(name) {
		return fmt.Errorf("%s: %w", path, ErrName)
	}
	return nil
}

func checkURL(path, text string) error {
	if _, err := ParseURL(text); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}

func checkChoice(path, value string, choices ...string) error {
	if value != "" && !slices.Contains(choices, value) {
		return fmt.Errorf("%s must be %s, or be left out", path, strings.Join(choices, " or "))
	}
	return nil
}

// Equal reports whether two pipelines say the same. An empty list or mapping is the same as none.
func Equal(a, b api.Pipeline) bool {
	first, _ := json.Marshal(a) // texts and numbers always can be
	second, _ := json.Marshal(b)
	return bytes.Equal(first, second)
}

// ParseRetainedWAL returns the bytes of source.max_retained_wal, or 0 if that is empty.
func ParseRetainedWAL(text string) (int64, error) {
	const least, most = 1_000_000, 1 << 60
	if text == "" {
		return 0, nil
	}

	bytes, err := humanize.ParseBytes(text)
	if err != nil || bytes < least || bytes > most {
		return 0, errors.New("it must be a size from 1MB on, such as 50GB")
	}
	return int64(bytes), nil
}

func checkRetainedWAL(path, text string) error {
	if _, err := ParseRetainedWAL(text); err != nil {
		return fmt.Errorf("%s.max_retained_wal: %w", path, err)
	}
	return nil
}

func checkLoads(l api.LoadLimits) error {
	switch {
	case l.Readers < 0 || l.Readers > load.MaxReaders:
		return fmt.Errorf("loads.readers: it must be from 1 to %d, or left out", load.MaxReaders)
	case l.RowsPerSecond < 0:
		return errors.New("loads.rows_per_second: it must be above 0, or left out for no limit")
	}

	if _, err := ParseInterval(l.MaxRangeTime); err != nil && l.MaxRangeTime != "" {
		return fmt.Errorf("loads.max_range_time: it %w", err)
	}
	return nil
}

// ResyncsByLoad is the value of a target's resyncs that makes each of them a load.
const ResyncsByLoad = "load"
