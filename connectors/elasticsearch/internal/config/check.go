package config

import (
	"errors"
	"fmt"
	"net"
	"net/url"
	"strconv"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/document"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/mapping"
	"github.com/penstockio/penstock/connectors/internal/awsiam"
	"github.com/penstockio/penstock/internal/format/changeevent"
	"github.com/penstockio/penstock/internal/settingname"
)

// problems collects what is wrong with a configuration.
type problems []error

func (p *problems) add(key, format string, args ...any) {
	name, cause := settingname.Phrase(key), fmt.Errorf(format, args...)
	err := fmt.Errorf("Invalid value for %s: %w", name, cause) //nolint:staticcheck // Kafka's words
	*p = append(*p, connectapi.ConfigError(key, err))
}

// choose returns the choice that a value names, in any case. If it names none, that is a problem.
func (p *problems) choose(key, value string, choices ...string) string {
	for _, choice := range choices {
		if IsWord(value, choice) {
			return choice
		}
	}
	p.add(key, "%q is none of %s", value, strings.Join(choices, ", "))
	return choices[0]
}

// Check returns the settings, or all that can be found wrong without asking a server.
func Check(cfg Config, shape connectapi.RecordShape) (*Settings, error) {
	s := &Settings{Config: cfg, Shape: shape}

	var p problems
	s.checkURLs(&p)
	s.checkCredentials(&p)
	s.checkProxy(&p)
	s.checkDocuments(&p)
	s.checkTargets(&p)
	s.checkVersions(&p)
	s.checkAcceptedLoss(&p)
	s.checkReplicas(&p)

	if inFlight := int64(s.BatchSize) * int64(s.InFlight); int64(s.Buffered) < inFlight {
		p.add("max.buffered.records", "%d is less than batch.size x max.in.flight.requests = %d", s.Buffered, inFlight)
	}
	if len(p) > 0 {
		return nil, errors.Join(p...)
	}
	return s, nil
}

func (s *Settings) checkAcceptedLoss(p *problems) {
	if s.LossAccepted == "" {
		return
	}

	var err error
	if s.LossAcceptedUntil, err = time.Parse(time.RFC3339, s.LossAccepted); err != nil {
		p.add(AcceptedLossKey, "%q is no time; take the one in the task's warning, such as 2026-01-31T10:00:00Z", s.LossAccepted)
	}
}

func (s *Settings) checkURLs(p *problems) {
	const key = "connection.url"
	needsTLS := p.choose("elastic.security.protocol", s.Protocol, "PLAINTEXT", "SSL") == "SSL"
	p.choose(SSLPrefix+"truststore.type", s.TrustType, "JKS", "PKCS12", "PEM")
	p.choose(SSLPrefix+"keystore.type", s.KeyType, "JKS", "PKCS12", "PEM")
	p.choose(SSLPrefix+"endpoint.identification.algorithm", s.VerifyHost, "https", "")

	if len(s.URLs) == 0 {
		p.add(key, "no URL is given; write http://host:9200")
	}
	for _, text := range s.URLs {
		u, err := url.Parse(strings.TrimRight(text, "/"))
		switch {
		case err != nil: // the error may show a password
			p.add(key, "one of the URLs cannot be understood; write http://host:9200")
		case u.User != nil:
			p.add(key, "%s holds a user; put it into %s and %s",
				u.Redacted(), settingname.Of("connection.username"), settingname.Of("connection.password"))
		case u.Scheme != "http" && u.Scheme != "https" || u.Host == "":
			p.add(key, "%q is no http or https URL; write http://host:9200", text)
		case needsTLS && u.Scheme != "https":
			p.add(key, "%s is not https, which elastic.security.protocol=SSL demands", text)
		default:
			s.Servers = append(s.Servers, u)
		}
	}
}

func (s *Settings) checkCredentials(p *problems) {
	switch {
	case s.UsesIAM() && (s.BearerToken != "" || s.APIKey != "" || s.Username != ""):
		p.add(awsiam.Key, "with aws-iam, requests are signed, so they need no user, API key or token; take one away")
	case s.BearerToken != "" && (s.APIKey != "" || s.Username != ""):
		p.add("connection.bearer.token", "an API key or %s is set too; take one away",
			settingname.Of("connection.username"))
	case s.APIKey != "" && s.Username != "":
		p.add("connection.api.key", "both an API key and %s are set; take one away",
			settingname.Of("connection.username"))
	case (s.Username == "") != (s.Password == ""):
		p.add("connection.username", "%s and %s go together",
			settingname.Of("connection.username"), settingname.Of("connection.password"))
	}
}

func (s *Settings) checkProxy(p *problems) {
	switch {
	case (s.ProxyUsername == "") != (s.ProxyPassword == ""):
		p.add("proxy.username", "proxy.username and proxy.password go together")
	case s.ProxyHost == "" && s.ProxyUsername != "":
		p.add("proxy.host", "it is needed for proxy.username")
	case strings.ContainsAny(s.ProxyHost, "/@"):
		p.add("proxy.host", "it must be only the name or the address of a host")
	case s.ProxyHost != "":
		s.proxy = &url.URL{Scheme: "http", Host: net.JoinHostPort(s.ProxyHost, strconv.Itoa(int(s.ProxyPort)))}
		if s.ProxyUsername != "" {
			s.proxy.User = url.UserPassword(s.ProxyUsername, string(s.ProxyPassword))
		}
	}
}

func (s *Settings) checkDocuments(p *problems) {
	if p.choose("write.method", s.WriteMethod, "INSERT", "UPSERT") == "UPSERT" {
		s.WriteOp = cluster.OpUpdate
	}
	s.GeneratesIDs = s.AutogeneratedIDs && s.WriteOp != cluster.OpUpdate
	s.OnNull = p.choose("behavior.on.null.values", s.OnNull, "fail", "ignore", "delete")
	s.OnMalformed = p.choose(OnMalformedKey, s.OnMalformed, "fail", "warn", "ignore")
	s.Documents = document.Options{
		DecimalsAsText: p.choose("decimal.handling", s.Decimals, "double", "keyword") == "keyword",
		CompactMaps:    s.CompactMaps,
		IsMapped:       !s.SchemaIgnore,
		Placeholders:   changeevent.PlaceholdersOf(s.Placeholder),
	}
	s.Scanner = changeevent.NewScanner(s.Documents.Placeholders)
	s.TopicsWithoutKey, s.topicsWithoutSchema = setOf(s.TopicKeyIgnore), setOf(s.TopicSchemaIgnore)

	// A reload must not replace an index by one that lacks records, unless the user has accepted that.
	if s.ReloadID != "" && !s.ReloadSkip {
		s.OnMalformed, s.DropInvalid = "fail", false
	}

	if s.WriteOp == cluster.OpUpdate && s.KeyIgnore && s.OnNull == "delete" {
		p.add("behavior.on.null.values", "DELETE needs the record's key as the document's id, and key.ignore is true")
	}
	if len(s.KeySeparator) != 1 || s.KeySeparator == `\` {
		p.add("key.separator", "it must be one ASCII character, and no backslash")
	}

	var err error
	if s.ChosenTypes, err = mapping.ParseChosen(s.FieldTypes); err != nil {
		p.add(FieldTypesKey, "%v", err)
	}
}

func (s *Settings) checkTargets(p *problems) {
	var err error
	if s.IndexByTopic, err = parseTopicMap(s.IndexMap); err != nil {
		p.add(IndexMapKey, "%v", err)
	}
	for key, format := range map[string]string{"index.name.format": s.IndexName, "data.stream.namespace": s.StreamNamespace} {
		if strings.Contains(strings.ReplaceAll(format, "${topic}", ""), "${") {
			p.add(key, "only ${topic} is replaced. For a time in the name, use the transform TimestampRouter")
		}
	}

	usage := p.choose("external.resource.usage", s.ResourceUsage,
		"DISABLED", "INDEX", "DATASTREAM", "ALIAS_INDEX", "ALIAS_DATASTREAM")
	namesStream := s.StreamType != "" && !IsWord(s.StreamType, "none")
	if namesStream || strings.HasSuffix(usage, "DATASTREAM") {
		s.checkDataStream(p)
	}

	switch {
	case usage != "DISABLED" && namesStream:
		p.add("data.stream.type", "with external.resource.usage, the names come from %s", ResourceMappingKey)
	case usage != "DISABLED" && len(s.ResourceMap) == 0:
		p.add(ResourceMappingKey, "external.resource.usage needs entries of the form topic:name")
	case usage != "DISABLED":
		if s.ResourceByTopic, err = parseTopicMap(s.ResourceMap); err != nil {
			p.add(ResourceMappingKey, "%v", err)
		}
	case len(s.ResourceMap) > 0:
		p.add("external.resource.usage", "it must say what the names in %s are", ResourceMappingKey)
	case namesStream != (s.StreamDataset != ""):
		p.add("data.stream.type", "data.stream.type and data.stream.dataset go together")
	case len(s.StreamDataset) > maxStreamPart || strings.Contains(s.StreamDataset, "-"):
		p.add("data.stream.dataset", "it may have at most %d bytes, and no hyphen", maxStreamPart)
	default:
		key := "index.name.format"
		if namesStream {
			key = "data.stream.dataset"
		}
		if _, err := s.ServedName("topic"); err != nil {
			p.add(key, "%v", err)
		}
	}
}

func (s *Settings) checkDataStream(p *problems) {
	const why = "documents can only be added to a data stream"
	if s.WriteOp == cluster.OpUpdate {
		p.add("write.method", "%s: use INSERT", why)
	}
	if s.OnNull == "delete" {
		p.add("behavior.on.null.values", "%s: use IGNORE or FAIL", why)
	}
	if s.ReloadID != "" {
		p.add("reload.id", "a data stream can't be reloaded")
	}
	s.WriteOp = cluster.OpCreate
}

func (s *Settings) checkVersions(p *problems) {
	versionType := p.choose("external.version.type", s.VersionType, "external", "external_gte", "none")

	// Updates count versions by themselves. So the deletes beside them get no version either: it could lose to that count.
	if versionType != "none" && s.WriteOp == cluster.OpIndex && !s.GeneratesIDs {
		s.BulkVersionType = versionType
	}

	key := "external.version.header"
	if s.VersionField != "" {
		key = "external.version.field"
	}
	switch {
	case s.VersionsByOffset():
	case s.VersionField != "" && s.VersionHeader != "":
		p.add(key, "external.version.header is set too; take one away")
	case s.BulkVersionType == "":
		p.add(key, "only write.method=INSERT into an index takes a version, and neither with external.version.type=NONE "+
			"nor with use.autogenerated.ids")
	case s.VersionField != "" && s.OnNull == "delete":
		p.add(key, "a tombstone has no fields, so a delete would have no version; use external.version.header")
	}
}

func setOf(list []string) map[string]bool {
	set := map[string]bool{}
	for _, element := range list {
		set[element] = true
	}
	return set
}

// checkReplicas refuses the settings that would choose other indices, ids or mappings, since replicas would ignore them.
func (s *Settings) checkReplicas(p *problems) {
	if !s.IsEnabled {
		return
	}
	if err := s.UseTypes(s.ReplicaTypes, 0); err != nil {
		*p = append(*p, err)
	}

	for _, key := range []string{
		"index.name.format", "topic.index.map", "data.stream.dataset", ResourceMappingKey, "key.fields", "routing.field",
		"external.version.header", "external.version.field", FieldTypesKey, "reload.id",
	} {
		if value := s.Raw[key]; value != "" && value != "${topic}" {
			p.add(key, "it has no effect with replica.enabled, where the table decides names, ids and mappings; remove it")
		}
	}
}
