package validation

import (
	"context"
	"encoding/json"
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
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/config"
)

// checkTimeout limits how long one request of a validation may take.
const checkTimeout = 5 * time.Second

// serverCheck asks one server about a configuration. It sends no request twice.
type serverCheck struct {
	set    *config.Settings
	client *cluster.Client
}

func (c serverCheck) ask(ctx context.Context, request esapi.Request) (status int, reply []byte, err error) {
	return c.client.Do(ctx, min(c.set.ReadTimeout, checkTimeout), cluster.MaxShortReply, request)
}

// validateAt returns an error if the server can't be used, and otherwise what it has against the configuration.
func validateAt(ctx context.Context, set *config.Settings, u *url.URL) ([]connectapi.Finding, error) {
	client, err := set.NewClient(u)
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

func (c serverCheck) checkProduct(ctx context.Context) error {
	status, reply, err := c.ask(ctx, esapi.InfoRequest{})
	if err != nil {
		return c.client.ConnectionProblem(err)
	}

	var info cluster.Product
	answer := c.client.StatusText(status, reply)
	switch {
	case status == http.StatusUnauthorized, status == http.StatusForbidden, status == http.StatusProxyAuthRequired:
		return c.client.Refusal(status, answer)
	case status != http.StatusOK || json.Unmarshal(reply, &info) != nil || !info.IsKnown():
		return connectapi.ConfigError("connection.url", fmt.Errorf(
			"%s responds, but is no Elasticsearch and no OpenSearch (%s): check host, port and path", c.client.Hosts(), answer))
	case c.set.WriteOp == cluster.OpCreate && !info.HasDataStreams():
		return connectapi.ConfigError("data.stream.type",
			fmt.Errorf("data streams need Elasticsearch 7.9 or later, and this is %s", info.Version.Number))
	}
	return nil
}

// checkResources checks that the targets exist which the connector must not create.
func (c serverCheck) checkResources(ctx context.Context) []connectapi.Finding {
	var errs []string
	for _, name := range slices.Compact(slices.Sorted(maps.Values(c.set.ResourceByTopic))) {
		if status, _, _ := c.ask(ctx, esapi.IndicesExistsRequest{Index: cluster.InPath(name)}); status == http.StatusNotFound {
			errs = append(errs, config.MissingResourceError(name).Error())
		}
	}

	if len(errs) == 0 {
		return nil
	}
	return []connectapi.Finding{{Key: config.ResourceMappingKey, Errors: errs}}
}

// privilege is a privilege on indices that the connector uses.
type privilege struct {
	name       string
	use        string
	isRequired bool // otherwise a task can work without it
}

func privilegesOf(s *config.Settings) []privilege {
	if s.IsEnabled {
		return replicaPrivileges
	}

	write := privilege{"index", "to write documents", true}
	if s.WriteOp == cluster.OpCreate || s.GeneratesIDs {
		write.name = "create_doc"
	} else if s.WriteOp == cluster.OpIndex {
		write.name = "create" // which includes replacing a document
	}

	all := []privilege{write, {"view_index_metadata", "to check mappings and to notice a lost index", false}}
	if s.OnNull == "delete" {
		all = append(all, privilege{"delete", "to delete documents", true})
	}
	if s.ResourceByTopic == nil {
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
	indices, privileges := c.set.KnownIndices(), privilegesOf(c.set)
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

// replicaPrivileges are those that replicas need on their indices, and on that of their states.
var replicaPrivileges = []privilege{
	{"manage", "to create indices and to move aliases", true},
	{"read", "to read states and to find rows", true},
	{"write", "to write documents", true},
}
