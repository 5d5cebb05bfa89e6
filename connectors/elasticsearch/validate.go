package elasticsearch

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/elastic/go-elasticsearch/v8/esapi"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/replicas"
)

// checkTimeout limits how long one request of a validation may take.
const checkTimeout = 5 * time.Second

// validate checks a configuration, and whether a server would take documents with it.
func validate(ctx context.Context, cfg Config) ([]connectapi.Finding, error) {
	set, err := check(cfg, connectapi.ShapeOf(ctx))
	if err != nil {
		return connectapi.FindingsOf(err)
	}

	idle, err := set.warnOfIdleKeys()
	if err != nil {
		return nil, err
	}

	// One server is enough: tasks leave the others out while they are away.
	var errs []error
	for _, u := range set.urls {
		findings, err := validateAt(ctx, set, u)
		if err == nil && set.IsEnabled {
			return findings, nil // the warnings are about records, and replicas have none
		}
		if err == nil {
			return slices.Concat(findings, set.warnOfDuplicatesAndLoss(), set.warnOfMissingDeletes(),
				set.warnOfUnknownNames(), idle), nil
		}
		errs = append(errs, err)
	}

	findings, err := connectapi.FindingsOf(errors.Join(errs...))
	return append(findings, idle...), err
}

// serverCheck asks one server about a configuration. It sends no request twice.
type serverCheck struct {
	set    *settings
	client *cluster.Client
}

func (c serverCheck) ask(ctx context.Context, request esapi.Request) (status int, reply []byte, err error) {
	return c.client.Do(ctx, min(c.set.ReadTimeout, checkTimeout), cluster.MaxShortReply, request)
}

// validateAt returns an error if the server can't be used, and otherwise what it has against the configuration.
func validateAt(ctx context.Context, set *settings, u *url.URL) ([]connectapi.Finding, error) {
	client, err := set.newClient(u)
	if err != nil {
		return nil, err
	}
	defer client.Close()

	c := serverCheck{set, client}
	if err := c.checkProduct(ctx); err != nil {
		return nil, err
	}
	return append(c.checkResources(ctx), c.checkPrivileges(ctx)...), nil
}

// serverInfo is the answer to GET /.
type serverInfo struct {
	Tagline string `json:"tagline"`
	Version struct {
		Number       string `json:"number"`
		Distribution string `json:"distribution"`
	} `json:"version"`
}

func (i serverInfo) isOpenSearch() bool {
	return i.Version.Distribution == "opensearch" || strings.Contains(i.Tagline, "OpenSearch")
}

func (i serverInfo) isKnown() bool {
	return i.Version.Number != "" && (i.isOpenSearch() || strings.Contains(i.Tagline, "for Search"))
}

func (i serverInfo) hasDataStreams() bool {
	var major, minor int
	_, _ = fmt.Sscanf(i.Version.Number, "%d.%d", &major, &minor) // what is missing counts as 0
	return i.isOpenSearch() || major > 7 || major == 7 && minor >= 9
}

func (c serverCheck) checkProduct(ctx context.Context) error {
	status, reply, err := c.ask(ctx, esapi.InfoRequest{})
	if err != nil {
		return c.client.ConnectionProblem(err)
	}

	var info serverInfo
	answer := c.client.StatusText(status, reply)
	switch {
	case status == http.StatusUnauthorized, status == http.StatusForbidden, status == http.StatusProxyAuthRequired:
		return c.client.Refusal(status, answer)
	case status != http.StatusOK || json.Unmarshal(reply, &info) != nil || !info.isKnown():
		return connectapi.ConfigError("connection.url", fmt.Errorf(
			"%s answers, but is no Elasticsearch and no OpenSearch (%s): check host, port and path", c.client.Hosts(), answer))
	case c.set.writeOp == cluster.OpCreate && !info.hasDataStreams():
		return connectapi.ConfigError("data.stream.type",
			fmt.Errorf("data streams need Elasticsearch 7.9 or later, and this is %s", info.Version.Number))
	}
	return nil
}

// checkResources checks that the targets exist which the connector must not create.
func (c serverCheck) checkResources(ctx context.Context) []connectapi.Finding {
	var errs []string
	for _, name := range slices.Compact(slices.Sorted(maps.Values(c.set.resourceByTopic))) {
		if status, _, _ := c.ask(ctx, esapi.IndicesExistsRequest{Index: cluster.InPath(name)}); status == http.StatusNotFound {
			errs = append(errs, missingResourceError(name).Error())
		}
	}

	if len(errs) == 0 {
		return nil
	}
	return []connectapi.Finding{{Key: resourceMappingKey, Errors: errs}}
}

func missingResourceError(name string) error {
	return connectapi.ConfigError(resourceMappingKey,
		fmt.Errorf("there is no index, alias or data stream %s, and with external.resource.usage none is created", name))
}

// privilege is a privilege on indices that the connector uses.
type privilege struct {
	name       string
	use        string
	isRequired bool // otherwise a task can work without it
}

func (s *settings) privileges() []privilege {
	if s.IsEnabled {
		return replicaPrivileges
	}

	write := privilege{"index", "to write documents", true}
	if s.writeOp == cluster.OpCreate || s.generatesIDs {
		write.name = "create_doc"
	} else if s.writeOp == cluster.OpIndex {
		write.name = "create" // which includes replacing a document
	}

	all := []privilege{write, {"view_index_metadata", "to check mappings and to notice a lost index", false}}
	if s.onNull == "delete" {
		all = append(all, privilege{"delete", "to delete documents", true})
	}
	if s.resourceByTopic == nil {
		all = append(all, privilege{"create_index", "to create a missing index", false})
	}
	if s.ReloadID != "" {
		all = append(all, privilege{"manage", "to replace an index", true})
	}
	return all
}

// checkPrivileges asks what the user may do with the indices. It finds nothing if the server has no such API, like
// OpenSearch, or Elasticsearch without security.
func (c serverCheck) checkPrivileges(ctx context.Context) []connectapi.Finding {
	indices, privileges := c.set.knownIndices(), c.set.privileges()
	if len(indices) == 0 {
		return nil
	}

	var names []string
	for _, p := range privileges {
		names = append(names, p.name)
	}
	question := map[string]any{"index": []any{map[string]any{"names": indices, "privileges": names}}}
	status, reply, err := c.ask(ctx, esapi.SecurityHasPrivilegesRequest{Body: cluster.JSONBody(question)})

	var answer struct {
		Index map[string]map[string]bool `json:"index"`
	}
	if err != nil || status != http.StatusOK || json.Unmarshal(reply, &answer) != nil || len(answer.Index) == 0 {
		return nil
	}

	finding := connectapi.Finding{Key: c.client.IdentityKey()}
	for _, p := range privileges {
		lacking := slices.DeleteFunc(slices.Clone(indices), func(index string) bool { return answer.Index[index][p.name] })
		if len(lacking) == 0 {
			continue
		}

		text := fmt.Sprintf("the privilege %s is missing on %.500s; it is needed %s", p.name, strings.Join(lacking, ", "), p.use)
		if p.isRequired {
			finding.Errors = append(finding.Errors, text)
		} else {
			finding.Warnings = append(finding.Warnings, text)
		}
	}
	return []connectapi.Finding{finding}
}

// knownIndices returns the indices that the connector will use, as far as its configuration tells.
func (s *settings) knownIndices() []string {
	if s.IsEnabled {
		return []string{replicas.StateIndex}
	}

	topics := s.topics()
	if s.resourceByTopic != nil {
		topics = slices.Collect(maps.Keys(s.resourceByTopic))
	} else if s.shape.MayRename() {
		return nil
	}

	indices := map[string]bool{}
	for _, topic := range topics {
		if served, err := s.servedName(topic); err == nil {
			indices[served] = true
			indices[served+s.reloadSuffix()] = true
		}
	}
	return slices.Sorted(maps.Keys(indices))
}

// topics returns the topics that the configuration lists. With topics.regex there are none.
func (s *settings) topics() []string {
	return strings.FieldsFunc(s.Raw["topics"], func(r rune) bool { return r == ',' || r <= ' ' })
}

// warnOfDuplicatesAndLoss warns of settings with which the index does not get each record exactly once.
func (s *settings) warnOfDuplicatesAndLoss() []connectapi.Finding {
	warn := func(key, text string) []connectapi.Finding {
		return []connectapi.Finding{{Key: key, Warnings: []string{text}}}
	}

	switch {
	case s.generatesIDs:
		return warn("use.autogenerated.ids", "a record that is sent again becomes a second document; key.ignore=true in its place avoids that")
	case s.writeOp == cluster.OpCreate && !s.KeyIgnore:
		return warn("key.ignore", "a data stream keeps only the first record of each key; set key.ignore=true to keep all")
	case !s.KeyIgnore && s.shape.SplitsByTime():
		return warn("key.ignore", "with an index for each period, updates and deletes do not reach the documents of earlier "+
			"ones. Leave the TimestampRouter out, or set key.ignore=true if records never replace each other")
	case s.writeOp == cluster.OpUpdate && s.shape.Schemaless && s.shape.Unwrapped != connectapi.NoRecords:
		return warn("write.method", "UPSERT keeps the values of columns that are dropped, and without schemas no task can warn "+
			"of that. Change events have the whole row, so INSERT is the better choice")
	}
	return nil
}

// warnOfMissingDeletes warns if documents are to be deleted, but other settings keep that from ever happening.
func (s *settings) warnOfMissingDeletes() []connectapi.Finding {
	const key = "behavior.on.null.values"
	warn := func(reason string) []connectapi.Finding {
		return []connectapi.Finding{{Key: key, Warnings: []string{"deleted rows stay in the index, because " + reason}}}
	}
	if !isWord(s.Raw[key], "delete") {
		return nil
	}

	if s.generatesIDs {
		return warn("with use.autogenerated.ids a delete does not name the document of its row")
	}
	if s.KeyIgnore || strings.TrimSpace(s.Raw["topic.key.ignore"]) != "" {
		return warn("with key.ignore or topic.key.ignore a delete does not name the document of its row")
	}
	if by := s.shape.TombstonesDroppedBy; by.Setting != "" {
		return warn("the transform " + by.Transform + " passes on no null value. Set " + by.Setting + "=tombstone")
	}
	return nil
}

// warnOfBypassedQueue warns if there is a dead letter queue that will not get the records that the task drops.
func warnOfBypassedQueue(values map[string]string) []connectapi.Finding {
	queue := strings.TrimSpace(values["errors.deadletterqueue.topic.name"])
	if queue == "" || workerSkipsFailures(values) {
		return nil
	}

	warnings := []string{"records that this key drops are only logged; " +
		"set errors.tolerance=all in its place to get them into the dead letter queue " + queue}
	var findings []connectapi.Finding
	if mode := values[onMalformedKey]; isWord(mode, "warn") || isWord(mode, "ignore") {
		findings = append(findings, connectapi.Finding{Key: onMalformedKey, Warnings: warnings})
	}
	if isWord(values[dropInvalidKey], "true") {
		findings = append(findings, connectapi.Finding{Key: dropInvalidKey, Warnings: warnings})
	}
	return findings
}
