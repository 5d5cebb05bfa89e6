package elasticsearch

import (
	"errors"
	"fmt"
	"net"
	"net/url"
	"strconv"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/changeevent"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/document"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/mapping"
)

const (
	fieldTypesKey      = "field.types"
	resourceMappingKey = "topic.to.external.resource.mapping"
)

// settings is a checked configuration.
type settings struct {
	Config
	shape connectapi.RecordShape
	urls  []*url.URL
	proxy *url.URL // nil if there is none

	indexByTopic    map[string]string
	resourceByTopic map[string]string // nil unless the targets must exist already

	lossAcceptedUntil time.Time // zero if no loss is accepted

	writeOp      cluster.Op // for a record with a value
	generatesIDs bool       // Elasticsearch makes the ids
	versionType  string     // as in a bulk request; empty: documents get no external version

	documents document.Options
	scanner   *changeevent.Scanner // for the placeholders

	onNull      string // fail, ignore or delete
	onMalformed string // fail, warn or ignore

	chosenTypes         mapping.Chosen
	topicsWithoutKey    map[string]bool
	topicsWithoutSchema map[string]bool
}

// problems collects what is wrong with a configuration.
type problems []error

func (p *problems) add(key, format string, args ...any) {
	err := fmt.Errorf("Invalid value for configuration "+key+": "+format, args...) //nolint:staticcheck // Kafka's words
	*p = append(*p, connectapi.ConfigError(key, err))
}

// choose returns the choice that a value names, in any case. If it names none, that is a problem.
func (p *problems) choose(key, value string, choices ...string) string {
	for _, choice := range choices {
		if isWord(value, choice) {
			return choice
		}
	}
	p.add(key, "%q is none of %s", value, strings.Join(choices, ", "))
	return choices[0]
}

// check returns the settings, or all that can be found wrong without asking a server.
func check(cfg Config, shape connectapi.RecordShape) (*settings, error) {
	s := &settings{Config: cfg, shape: shape}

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

func (s *settings) checkAcceptedLoss(p *problems) {
	if s.LossAccepted == "" {
		return
	}

	var err error
	if s.lossAcceptedUntil, err = time.Parse(time.RFC3339, s.LossAccepted); err != nil {
		p.add(acceptedLossKey, "%q is no time; take the one in the task's warning, such as 2026-01-31T10:00:00Z", s.LossAccepted)
	}
}

func (s *settings) checkURLs(p *problems) {
	const key = "connection.url"
	needsTLS := p.choose("elastic.security.protocol", s.Protocol, "PLAINTEXT", "SSL") == "SSL"
	p.choose(sslPrefix+"truststore.type", s.TrustType, "JKS", "PKCS12", "PEM")
	p.choose(sslPrefix+"keystore.type", s.KeyType, "JKS", "PKCS12", "PEM")
	p.choose(sslPrefix+"endpoint.identification.algorithm", s.VerifyHost, "https", "")

	if len(s.URLs) == 0 {
		p.add(key, "no URL is given; write http://host:9200")
	}
	for _, text := range s.URLs {
		u, err := url.Parse(strings.TrimRight(text, "/"))
		switch {
		case err != nil: // the error may show a password
			p.add(key, "one of the URLs cannot be understood; write http://host:9200")
		case u.User != nil:
			p.add(key, "%s holds a user; put it into connection.username and connection.password", u.Redacted())
		case u.Scheme != "http" && u.Scheme != "https" || u.Host == "":
			p.add(key, "%q is no http or https URL; write http://host:9200", text)
		case needsTLS && u.Scheme != "https":
			p.add(key, "%s is not https, which elastic.security.protocol=SSL demands", text)
		default:
			s.urls = append(s.urls, u)
		}
	}
}

func (s *settings) checkCredentials(p *problems) {
	switch {
	case s.BearerToken != "" && (s.APIKey != "" || s.Username != ""):
		p.add("connection.bearer.token", "an API key or connection.username is set too; take one away")
	case s.APIKey != "" && s.Username != "":
		p.add("connection.api.key", "both an API key and connection.username are set; take one away")
	case (s.Username == "") != (s.Password == ""):
		p.add("connection.username", "connection.username and connection.password go together")
	}
}

func (s *settings) checkProxy(p *problems) {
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

func (s *settings) checkDocuments(p *problems) {
	if p.choose("write.method", s.WriteMethod, "INSERT", "UPSERT") == "UPSERT" {
		s.writeOp = cluster.OpUpdate
	}
	s.generatesIDs = s.AutogeneratedIDs && s.writeOp != cluster.OpUpdate
	s.onNull = p.choose("behavior.on.null.values", s.OnNull, "fail", "ignore", "delete")
	s.onMalformed = p.choose(onMalformedKey, s.OnMalformed, "fail", "warn", "ignore")
	s.documents = document.Options{
		DecimalsAsText: p.choose("decimal.handling", s.Decimals, "double", "keyword") == "keyword",
		CompactMaps:    s.CompactMaps,
		IsMapped:       !s.SchemaIgnore,
		Placeholders:   changeevent.PlaceholdersOf(s.Placeholder),
	}
	s.scanner = changeevent.NewScanner(s.documents.Placeholders)
	s.topicsWithoutKey, s.topicsWithoutSchema = setOf(s.TopicKeyIgnore), setOf(s.TopicSchemaIgnore)

	// A reload must not replace an index by one that lacks records, unless the user has accepted that.
	if s.ReloadID != "" && !s.ReloadSkip {
		s.onMalformed, s.DropInvalid = "fail", false
	}

	if s.writeOp == cluster.OpUpdate && s.KeyIgnore && s.onNull == "delete" {
		p.add("behavior.on.null.values", "DELETE needs the record's key as the document's id, and key.ignore is true")
	}
	if len(s.KeySeparator) != 1 || s.KeySeparator == `\` {
		p.add("key.separator", "it must be one ASCII character, and no backslash")
	}

	var err error
	if s.chosenTypes, err = mapping.ParseChosen(s.FieldTypes); err != nil {
		p.add(fieldTypesKey, "%v", err)
	}
}

func (s *settings) checkTargets(p *problems) {
	var err error
	if s.indexByTopic, err = parseTopicMap(s.IndexMap); err != nil {
		p.add(indexMapKey, "%v", err)
	}
	for key, format := range map[string]string{"index.name.format": s.IndexName, "data.stream.namespace": s.StreamNamespace} {
		if strings.Contains(strings.ReplaceAll(format, "${topic}", ""), "${") {
			p.add(key, "only ${topic} is replaced. For a time in the name, use the transform TimestampRouter")
		}
	}

	usage := p.choose("external.resource.usage", s.ResourceUsage,
		"DISABLED", "INDEX", "DATASTREAM", "ALIAS_INDEX", "ALIAS_DATASTREAM")
	namesStream := s.StreamType != "" && !isWord(s.StreamType, "none")
	if namesStream || strings.HasSuffix(usage, "DATASTREAM") {
		s.checkDataStream(p)
	}

	switch {
	case usage != "DISABLED" && namesStream:
		p.add("data.stream.type", "with external.resource.usage, the names come from %s", resourceMappingKey)
	case usage != "DISABLED" && len(s.ResourceMap) == 0:
		p.add(resourceMappingKey, "external.resource.usage needs entries of the form topic:name")
	case usage != "DISABLED":
		if s.resourceByTopic, err = parseTopicMap(s.ResourceMap); err != nil {
			p.add(resourceMappingKey, "%v", err)
		}
	case len(s.ResourceMap) > 0:
		p.add("external.resource.usage", "it must say what the names in %s are", resourceMappingKey)
	case namesStream != (s.StreamDataset != ""):
		p.add("data.stream.type", "data.stream.type and data.stream.dataset go together")
	case len(s.StreamDataset) > maxStreamPart || strings.Contains(s.StreamDataset, "-"):
		p.add("data.stream.dataset", "it may have at most %d bytes, and no hyphen", maxStreamPart)
	default:
		key := "index.name.format"
		if namesStream {
			key = "data.stream.dataset"
		}
		if _, err := s.servedName("topic"); err != nil {
			p.add(key, "%v", err)
		}
	}
}

func (s *settings) checkDataStream(p *problems) {
	const why = "documents can only be added to a data stream"
	if s.writeOp == cluster.OpUpdate {
		p.add("write.method", "%s: use INSERT", why)
	}
	if s.onNull == "delete" {
		p.add("behavior.on.null.values", "%s: use IGNORE or FAIL", why)
	}
	if s.ReloadID != "" {
		p.add("reload.id", "a data stream can't be reloaded")
	}
	s.writeOp = cluster.OpCreate
}

func (s *settings) checkVersions(p *problems) {
	versionType := p.choose("external.version.type", s.VersionType, "external", "external_gte", "none")

	// Updates count versions by themselves. So the deletes beside them get no version either: it could lose to that count.
	if versionType != "none" && s.writeOp == cluster.OpIndex && !s.generatesIDs {
		s.versionType = versionType
	}

	key := "external.version.header"
	if s.VersionField != "" {
		key = "external.version.field"
	}
	switch {
	case s.versionsByOffset():
	case s.VersionField != "" && s.VersionHeader != "":
		p.add(key, "external.version.header is set too; take one away")
	case s.versionType == "":
		p.add(key, "only write.method=INSERT into an index takes a version, and neither with external.version.type=NONE "+
			"nor with use.autogenerated.ids")
	case s.VersionField != "" && s.onNull == "delete":
		p.add(key, "a tombstone has no fields, so a delete would have no version; use external.version.header")
	}
}

// versionsByOffset reports whether the version of a document is the offset of its record, if it has a version at all.
func (s *settings) versionsByOffset() bool { return s.VersionHeader == "" && s.VersionField == "" }

func setOf(list []string) map[string]bool {
	set := map[string]bool{}
	for _, element := range list {
		set[element] = true
	}
	return set
}

// ignoresKey reports whether a record's id is made of its offset.
func (s *settings) ignoresKey(r *connectapi.Record) bool {
	return s.KeyIgnore || hasTopicOf(s.topicsWithoutKey, r)
}

// ignoresSchema reports whether a record's schema is left out of the mapping.
func (s *settings) ignoresSchema(r *connectapi.Record) bool {
	return s.SchemaIgnore || hasTopicOf(s.topicsWithoutSchema, r)
}

// hasTopicOf reports whether a set has the topic of a record, by its name before or after the transforms.
func hasTopicOf(topics map[string]bool, r *connectapi.Record) bool {
	return len(topics) > 0 && (topics[r.Topic] || topics[r.Original.Topic])
}
