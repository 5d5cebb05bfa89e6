package control

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/penstockio/penstock/internal/pipeline/features"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
)

// fill returns the settings for the URL of a source or a target. It refuses a URL that lacks a part, or has one
// that would be ignored.
func (in Input) fill(e *features.Part) (map[string]string, error) {
	if e.Class == nil {
		return nil, in.errNoPlugin(e)
	}

	id := in.ID
	if e.IsSource && in.HasServers {
		id = ServerID(in.ID, e.Name)
	}
	const lowestNumber, highestNumber = 10_000, 1<<31 - 1
	hash := fnv.New32a()
	hash.Write([]byte(id))

	parts := map[string]string{
		"host":     e.URL.Host,
		"port":     e.URL.Port,
		"user":     e.URL.User,
		"password": e.URL.Password,
		"path":     e.URL.Path,
		"database": e.URL.Database(),
		"query":    e.URL.RawQuery,
		"pipeline": in.File.Name,
		"id":       id,
		"site":     in.Site,
		"number":   strconv.Itoa(int(lowestNumber + hash.Sum32()%(highestNumber-lowestNumber))),
	}
	for name, value := range e.URL.Query {
		parts["query."+name] = value
	}
	if identity := e.Source.ReplicaIdentity; identity != "" {
		parts["query."+identityParameter] = identity
	}

	example := ""
	if e.Example != "" {
		example = ", as in " + e.Example
	}
	for _, name := range e.Needs {
		if parts[name] == "" {
			return nil, fmt.Errorf("it needs a %s%s", name, example)
		}
	}

	used := e.Parts()
	if slices.Contains(used, "path") {
		used = append(used, "database")
	}
	for _, name := range []string{"host", "port", "user", "password", "database"} {
		if parts[name] != "" && !slices.Contains(used, name) {
			return nil, fmt.Errorf("a URL with %s:// has no %s%s", e.URL.Scheme, name, example)
		}
	}
	if err := checkParameters(e.URL, used); err != nil {
		return nil, err
	}
	return e.Fill(func(name string) string { return parts[name] }), nil
}

func checkParameters(url *pipelinefile.URL, usedParts []string) error {
	if slices.Contains(usedParts, "query") {
		return nil
	}

	var known []string
	for _, part := range usedParts {
		if name, isParameter := strings.CutPrefix(part, "query."); isParameter {
			known = append(known, name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(url.Query)) {
		if !slices.Contains(known, name) {
			return fmt.Errorf("it has the unknown parameter %.40q. Its parameters are: %s. Other settings go under config",
				name, cmp.Or(strings.Join(known, ", "), "none"))
		}
	}
	return nil
}
