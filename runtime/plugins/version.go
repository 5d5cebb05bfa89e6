package plugins

import (
	"cmp"
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// VersionKey is the key by which a connector chooses among the installed versions of its class (KIP-891).
const VersionKey = "connector.plugin.version"

// PluginKey is the key by which a connector chooses between a Java class and our own connector that replaces it.
const PluginKey = "penstock.plugin"

// The values of PluginKey.
const (
	JavaPlugin   = "java"
	NativePlugin = "native"
)

// Selector names a connector class, and the versions of it that may be used. The newest of those is chosen.
type Selector struct {
	Class    string
	Versions string // empty: all; else a version, or ranges as in Maven, such as [1.2,2.0)
	Plugin   string // JavaPlugin or NativePlugin; anything else: both
}

// SelectorOf returns the selector in a connector's configuration.
func SelectorOf(cfg map[string]string) Selector {
	plugin := strings.ToLower(strings.TrimSpace(cfg[PluginKey]))
	return Selector{Class: strings.TrimSpace(cfg["connector.class"]), Versions: cfg[VersionKey], Plugin: plugin}
}

// AnyVersion returns the selector without its versions.
func (s Selector) AnyVersion() Selector {
	s.Versions = ""
	return s
}

func (s Selector) allowsPlugin(c *ConnectorClass) bool {
	return c.IsJava && s.Plugin != NativePlugin || !c.IsJava && s.Plugin != JavaPlugin
}

// prefersJarTo reports whether a Java class would be chosen over one of our own connectors, if one is installed.
func (s Selector) prefersJarTo(native *ConnectorClass) bool {
	yields := native.Capabilities != nil && native.Capabilities.YieldsToJar
	return yields && s.Plugin != NativePlugin && strings.TrimSpace(s.Class) != native.Name
}

// versionRange is an interval of versions. An empty bound is no limit.
type versionRange struct {
	lowest, highest                 string
	includesLowest, includesHighest bool
}

var (
	rangeSyntax    = regexp.MustCompile(`^([\[(])([^\[\](),]*)(,([^\[\](),]*))?([\])])(,|$)`)
	errRangeSyntax = errors.New("give a version such as 1.2.0, or a range such as [1.2,2.0)")
)

func parseRanges(text string) (ranges []versionRange, err error) {
	text = strings.Join(strings.Fields(text), "")
	if text == "latest" {
		text = ""
	}
	if !strings.ContainsAny(text, "[](),") {
		return []versionRange{{text, text, true, true}}, nil
	}

	for text != "" {
		match := rangeSyntax.FindStringSubmatch(text)
		if match == nil {
			return nil, errRangeSyntax
		}
		text = text[len(match[0]):]

		r := versionRange{match[2], match[4], match[1] == "[", match[5] == "]"}
		if isSingle := match[3] == ""; isSingle {
			r.highest = r.lowest
		}
		ranges = append(ranges, r)
	}
	return ranges, nil
}

func (r versionRange) contains(version string) bool {
	isInside := func(bound string, side int, isIncluded bool) bool {
		order := compareVersions(version, bound)
		return bound == "" || order == side || order == 0 && isIncluded
	}
	return isInside(r.lowest, 1, r.includesLowest) && isInside(r.highest, -1, r.includesHighest)
}

// allows reports whether a version may be used. If the selector is malformed, none may.
func (s Selector) allows(version string) bool {
	if s.Versions == "" {
		return true
	}
	ranges, _ := parseRanges(s.Versions)
	return slices.ContainsFunc(ranges, func(r versionRange) bool { return r.contains(version) })
}

var versionPart = regexp.MustCompile(`[0-9]+|[a-z]+`)

// compareVersions compares versions part by part: 1.2-beta1 < 1.2-rc1 < 1.2 = v1.2.0 = 1.2.0.Final < 1.10.
func compareVersions(a, b string) int {
	partsA, partsB := splitVersion(a), splitVersion(b)
	for i := range max(len(partsA), len(partsB)) {
		numberA, wordA := partAt(partsA, i)
		numberB, wordB := partAt(partsB, i)
		if order := cmp.Or(cmp.Compare(numberA, numberB), cmp.Compare(wordA, wordB)); order != 0 {
			return order
		}
	}
	return 0
}

func splitVersion(version string) []string {
	version, _, _ = strings.Cut(strings.ToLower(version), "+") // what follows describes the build
	return versionPart.FindAllString(strings.TrimSuffix(strings.TrimPrefix(version, "v"), "final"), -1)
}

// partAt returns a part of a version. A missing one is 0, and a word comes before all numbers.
func partAt(parts []string, i int) (number int64, word string) {
	if i >= len(parts) {
		return 0, ""
	}
	number, err := strconv.ParseInt(parts[i], 10, 64)
	if err != nil {
		return -1, parts[i]
	}
	return number, ""
}

// UnknownVersionError is returned if a class is installed, but not in a version that may be used.
type UnknownVersionError struct {
	Selector
	Installed []string
}

func (e *UnknownVersionError) Error() string {
	reason := "the installed versions of " + e.Class + " are " + strings.Join(e.Installed, ", ")
	if _, err := parseRanges(e.Versions); err != nil {
		reason = err.Error() + "; " + reason
	}
	return "Invalid value " + e.Versions + " for configuration " + VersionKey + ": " + reason
}
