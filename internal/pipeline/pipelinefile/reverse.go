package pipelinefile

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/installation"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/rest/api"
)

// OldName is the name of the target in a pipeline that leads back.
const OldName = "old"

var wayBackSuffix = regexp.MustCompile(`-back(\d{0,3})$`)

// WayBackName returns the name of the pipeline that reverses another: shop-back for shop, and shop-back2 for that.
func WayBackName(p api.Pipeline) string {
	name, suffix := p.Name, "-back"
	if parts := wayBackSuffix.FindStringSubmatch(name); parts != nil && p.IsWayBack {
		number, _ := strconv.Atoi(parts[1])
		name, suffix = strings.TrimSuffix(name, parts[0]), fmt.Sprint(suffix, max(number, 1)+1)
	}
	return name[:min(len(name), MaxNameBytes-len(suffix))] + suffix
}

// hasLog reports whether a URL is that of a database which can be both a source and a target.
func hasLog(text string) bool {
	u, err := ParseURL(text)
	return err == nil && u.System().Kind == installation.DatabaseServer
}

// IsSamePlace reports whether two URLs name the same place, whoever logs in.
func IsSamePlace(a, b string) bool {
	x, xErr := ParseURL(MaskedURL(a))
	y, yErr := ParseURL(MaskedURL(b))
	return xErr == nil && yErr == nil && x.Scheme == y.Scheme && x.Host == y.Host && x.Port == y.Port && x.Path == y.Path
}

// NewDatabaseOf returns the name of the target from which a way back can lead.
func NewDatabaseOf(p api.Pipeline) (string, error) {
	names := slices.DeleteFunc(TargetNames(p), func(name string) bool {
		return !hasLog(p.Targets[name].URL) || cmp.Or(p.Targets[name].Mode, "mirror") != "mirror"
	})
	if len(names) != 1 || !hasLog(p.Source.URL) {
		return "", errors.New("the way back needs a source and exactly one target in the mode mirror " +
			"that are PostgreSQL, MySQL or MariaDB")
	}
	return names[0], nil
}

// Reverse returns the pipeline that leads from the target of another back into its source. tables are those in the plan of
// the other. It returns an error if the target lacks something of the source's rows, which the way back would erase.
func Reverse(p api.Pipeline, tables []api.PlannedTable) (api.Pipeline, error) {
	name, err := NewDatabaseOf(p)
	if err != nil {
		return api.Pipeline{}, err
	}
	target := p.Targets[name]
	if target.Names != "" {
		return api.Pipeline{}, fmt.Errorf("targets.%s.names gives the columns other names, so the way back would damage the "+
			"old tables. Use a target without names", name)
	}

	tables = slices.DeleteFunc(slices.Clone(tables), func(t api.PlannedTable) bool { return t.Targets[name].Table == "" })
	types, err := invertZones(tables, name)
	err = errors.Join(err, checkUnchanged(p, tables), checkSettings(p.Source.Config), checkSettings(target.Config))
	if err != nil {
		return api.Pipeline{}, err
	}

	back := api.Pipeline{
		Name:      WayBackName(p),
		IsWayBack: true,
		Source:    api.PipelineSource{URL: target.URL, SSH: target.SSH, Auth: target.Auth},
		Tables:    invertNames(p, tables, name),
		Targets: map[string]api.PipelineTarget{OldName: {
			URL:         strings.TrimRight(identityParameter.ReplaceAllString(p.Source.URL, "$1"), "?&"),
			SSH:         p.Source.SSH,
			Auth:        p.Source.Auth,
			Schema:      streamspec.FullSchema,
			Consistency: streamspec.Transactional,
			Types:       types,
		}},
	}
	if u, _ := ParseURL(target.URL); u.IsPostgreSQL() {
		back.Source.ReplicaIdentity = "auto"
	}
	return back, nil
}

var identityParameter = regexp.MustCompile(`([?&])replica_identity=[^&]*&?`)

// oldNameOf returns the name that a table has in the source.
func oldNameOf(t api.PlannedTable) string {
	if len(t.Sources) > 0 {
		return t.Sources[0]
	}
	return t.Name
}

// checkUnchanged returns an error if rules change the rows of some tables.
func checkUnchanged(p api.Pipeline, tables []api.PlannedTable) error {
	for _, t := range tables {
		namespace, table, _ := strings.Cut(oldNameOf(t), ".")
		at := slices.IndexFunc(p.Tables, func(r api.TableRule) bool {
			return tablestream.Matches(r.Match, tablestream.Name{Namespace: namespace, Table: table})
		})
		_, isDocument := p.Documents[t.Name[strings.LastIndexByte(t.Name, '.')+1:]]

		var change string
		switch {
		case isDocument || len(t.Sources) > 1:
			change = "is joined or merged from other tables"
		case slices.ContainsFunc(t.Columns, func(c api.PlannedColumn) bool { return c.Rule != "" }):
			change = "has columns that a rule masks, excludes or adds"
		case slices.ContainsFunc(t.Columns, func(c api.PlannedColumn) bool { return c.To != "" }):
			change = "has columns that a rule renames"
		case at >= 0 && p.Tables[at].Where != "":
			change = "is filtered by a rule"
		default:
			continue
		}
		return fmt.Errorf("table %s %s, so the way back would damage the old table. Copy the table as it is, or leave it out",
			t.Name, change)
	}
	return nil
}

// oneWaySetting matches the settings of connectors that change rows, or without which a connection would be less safe.
var oneWaySetting = regexp.MustCompile(
	`(?i)^(column\.(?:in|ex|mask|trunc)|snapshot\.select|skipped\.|connection\.url|db\.timezone)|` +
		`^(decimal|binary|interval|hstore|bigint\.unsigned)\.handling\.mode$|precision\.mode$|ssl|ssh\.|password`)

func checkSettings(config map[string]string) error {
	for _, key := range slices.Sorted(maps.Keys(config)) {
		if oneWaySetting.MatchString(key) {
			return fmt.Errorf("the setting %.60s under config can't be turned round for the way back. "+
				"Remove it, or say the same in the URL or under ssh", key)
		}
	}
	return nil
}

// invertZones returns the entries for the columns that were converted with a zone. All other conversions follow from
// the old types.
func invertZones(tables []api.PlannedTable, target string) (rules []api.TypeRule, _ error) {
	for _, t := range tables {
		for _, c := range t.Targets[target].Columns {
			zone, err := time.LoadLocation(c.Zone)
			at := slices.IndexFunc(t.Columns, func(of api.PlannedColumn) bool { return of.Name == c.Source })
			if err != nil || zone == time.UTC || at < 0 {
				continue
			}

			if _, end := time.Now().In(zone).ZoneBounds(); !end.IsZero() && end.Before(time.Now().AddDate(1, 0, 0)) {
				return nil, fmt.Errorf("column %s of table %s is converted with the zone %s, in which one hour occurs "+
					"twice a year, so the way back would lose which one is meant. Keep the column's type, or use UTC",
					c.Source, t.Name, zone)
			}
			rules = append(rules, api.TypeRule{Column: oldNameOf(t) + "." + c.Name, To: t.Columns[at].Type, Zone: c.Zone})
		}
	}
	return rules, nil
}

// invertNames returns the rules that give tables their old names. If the pipeline takes whole databases or schemas, the way back
// also takes the tables that are created later.
func invertNames(p api.Pipeline, tables []api.PlannedTable, target string) (rules []api.TableRule) {
	takesAll := len(p.Tables) == 0 || slices.ContainsFunc(p.Tables, func(r api.TableRule) bool {
		return r.Match == "*" || strings.HasSuffix(r.Match, ".*")
	})
	hasLists := len(p.Targets[target].Tables) > 0 ||
		p.Source.Config["table.include.list"]+p.Source.Config["table.exclude.list"] != ""
	takesAll = takesAll && !hasLists

	u, _ := ParseURL(p.Targets[target].URL) // NewDatabaseOf has checked it
	patterns := map[string]bool{}
	for _, t := range tables {
		oldName, newName := oldNameOf(t), t.Targets[target].Table
		if !u.IsPostgreSQL() && u.Database() != "" {
			patterns["*"] = true
		} else {
			namespace, _, _ := strings.Cut(newName, ".")
			patterns[namespace+".*"] = true
		}

		if newName != oldName {
			rules = append(rules, api.TableRule{Match: newName, To: oldName})
		} else if !takesAll {
			rules = append(rules, api.TableRule{Match: newName})
		}
	}

	if takesAll {
		for _, pattern := range slices.Sorted(maps.Keys(patterns)) {
			rules = append(rules, api.TableRule{Match: pattern})
		}
	}
	return rules
}
