package http

import (
	"context"
	"errors"
	"regexp"
	"strconv"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/idlekeys"
)

const maxLanes = 64

// SinkConfig is the configuration of the sink.
type SinkConfig struct {
	URL         string `connect:"http.url,old_name=http.api.url,required,affects=connection" doc:"Where records are sent. Its path and query may have ${topic}, ${key}, ${key.FIELD}, ${value.FIELD} and ${header.NAME}."`
	Method      string `connect:"request.method,default=POST,one_of=POST|PUT|PATCH" doc:"Method of the requests."`
	ContentType string `connect:"http.headers.content.type,default=" doc:"Their Content-Type. Default: application/json for the format json. Unless the class has a Java name, also for a value that is sent as JSON, and application/x-ndjson for lines of those."`
	Format      string `connect:"request.body.format,default=string,one_of=string|json" doc:"With string, text and bytes are sent as they are, and other values as JSON. With json, all are JSON."`
	Decimals    string `connect:"decimal.format,default=NUMERIC,one_of=BASE64|NUMERIC" doc:"How decimals are written in JSON. With a Java class name the default is BASE64."`
	Times       string `connect:"time.format,default=ISO,one_of=ISO|NUMERIC" doc:"Whether dates and times are text of ISO 8601, or numbers in the unit of their schema. With a Java class name the default is NUMERIC."`
	OnNull      string `connect:"behavior.on.null.values,default=ignore,one_of=ignore|log|fail|delete" doc:"What happens with a tombstone. delete sends DELETE, and needs the key in the URL."`

	IsBatching bool   `connect:"batching.enabled,default=false,importance=high" doc:"Whether a request has several records. With http.api.url, setting batch.max.size is enough."`
	BatchSize  int    `connect:"batch.max.size,default=500,min=1,max=1000000" doc:"Most records of a request."`
	BatchBytes int    `connect:"batch.max.bytes,default=1048576,min=1" doc:"Most bytes of a body. A larger record is sent alone."`
	IsArray    bool   `connect:"batch.json.as.array,default=true" doc:"Whether a body of the format json is an array, even for one record."`
	Prefix     string `connect:"batch.prefix,default=,importance=low" doc:"Text before the records of a batch."`
	Separator  string `connect:"batch.separator,default=,importance=low" doc:"Text between them. Default: a line break, and a comma in an array or with http.api.url."`
	Suffix     string `connect:"batch.suffix,default=,importance=low" doc:"Text after them. Default: a line break, except after an array or with http.api.url."`

	Lanes             int    `connect:"http.max.in.flight,default=1,min=1,max=64" doc:"Concurrent requests of a task. Records with the same key keep their order."`
	IdempotencyHeader string `connect:"http.idempotency.header,default=Idempotency-Key" doc:"Header whose value is the same whenever the same records are sent; empty: none."`
	MaxRetries        int    `connect:"max.retries,default=-1,min=-1" doc:"Retries after a status other than 429 and 502 to 504, before the record fails; -1: no limit."`
	RetriedCodes      string `connect:"retry.on.status.codes,default=,importance=low" doc:"Statuses that are retried besides 408, 425, 429 and 5xx, such as 404,409-410."`

	Refusals string              `connect:"http.refusals,default=fail,one_of=fail|hold" doc:"With fail, errors.tolerance decides about a refused record. With hold, its partition is retried with backoff while the others go on, and a task sends one request at a time."`
	Secret   connectapi.Password `connect:"http.signing.secret,default=" doc:"Signs each request as the Standard Webhooks specification says. It should be whsec_ and base64, such as the output of openssl rand -base64 32."`

	Connection
}

// Sink is the connector http-sink.
var Sink = connectapi.Sink[SinkConfig]{
	Info: connectapi.Info{
		Name:    "http-sink",
		Version: Version,
		Doc:     "Sends records to an HTTP endpoint, alone or in batches.",
		Aliases: []string{
			"io.aiven.kafka.connect.http.HttpSinkConnector", "io.confluent.connect.http.HttpSinkConnector", "HttpSinkConnector",
		},
		OtherKeys: []connectapi.OtherKey{
			{Pattern: `behavior\.on\.error`, Ignored: "errors.tolerance decides what happens with a record that is refused"},
			{Pattern: `reporter\..*|report\.errors\.as`, Ignored: "responses are not stored; refused records go to the dead letter queue"},
			{Pattern: `kafka\.retry\.backoff\.ms|retry\.backoff\.policy`, Ignored: "retry.backoff.ms is the first pause, which doubles"},
			{Pattern: `http\.(connect|request)\.timeout\.ms`, Ignored: "http.timeout limits a request"},
			{Pattern: `https\.ssl\.key.*`, Ignored: "tls.key and tls.key.password set the client's certificate"},
			{Pattern: `oauth2\.token\.renew\.on\.status\.codes`, Ignored: "a token is renewed before it expires, and after 401"},
			{Pattern: `regex\.(patterns|replacements|separator)`, Refused: "bodies are not rewritten; use a transform"},
		},
		Capabilities: &connectapi.Capabilities{
			YieldsToJar: true,
			AppendsOnly: connectapi.Always,
			Endpoints:   []connectapi.Endpoint{webhookEndpoint("http"), webhookEndpoint("https")},
		},
	},
	Validate: validateSink,
	Open: func(_ context.Context, cfg SinkConfig, host connectapi.SinkContext) (connectapi.SinkTask, error) {
		s, err := newSender(cfg, host)
		if err == nil && cfg.Refusals == "hold" {
			return newHolder(s), nil
		}
		return s, err
	},
}

// validateSink sends no request, since any might have an effect.
func validateSink(_ context.Context, cfg SinkConfig) error {
	_, err := newSender(cfg, nil)
	isSingle := cfg.framing().maxRecords == 1
	return errors.Join(err, cfg.checkSecret(), idlekeys.Warnings[SinkConfig](cfg.Raw, append(cfg.idleKeys(),
		idlekeys.When(isSingle && cfg.BatchSize > 1, "without batching.enabled=true", "batch.max.size", "batch.max.bytes"),
		idlekeys.When(!cfg.IsBatching && !cfg.isConfluent(), "without batching.enabled=true", "batch.prefix", "batch.suffix"),
		idlekeys.When(cfg.Refusals == "hold", "with http.refusals=hold", "http.max.in.flight", "max.retries", "retry.on.status.codes"),
		idlekeys.When(cfg.Format != "json", "without request.body.format=json", "batch.json.as.array"),
	)))
}

// checkSecret warns of a secret from which the receiver's library would make another key than the sink does.
func (c SinkConfig) checkSecret() error {
	if c.Secret == "" || strings.HasPrefix(string(c.Secret), "whsec_") {
		return nil
	}
	return &connectapi.ConfigWarning{Key: "http.signing.secret", Text: "the secret does not begin with whsec_, so its own bytes " +
		"are the key. Libraries for Standard Webhooks decode a secret from base64, and would refuse each signature. " +
		`Make a secret for them with: echo "whsec_$(openssl rand -base64 32)"`}
}

// isConfluent reports whether the configuration was written for Confluent's connector, which has other defaults than Aiven's.
func (c SinkConfig) isConfluent() bool { return c.Raw["http.api.url"] != "" }

// framing is how records make up a body.
type framing struct {
	maxRecords                int
	prefix, separator, suffix string
}

func (c SinkConfig) framing() framing {
	f, isArray := framing{maxRecords: 1}, c.Format == "json" && c.IsArray
	if c.IsBatching || c.isConfluent() && c.Raw["batch.max.size"] != "" {
		f.maxRecords = c.BatchSize
	}

	switch {
	case isArray, c.isConfluent():
		f.separator = ","
	case c.IsBatching:
		f.separator, f.suffix = "\n", "\n"
	}

	for key, part := range map[string]*string{"batch.prefix": &f.prefix, "batch.separator": &f.separator, "batch.suffix": &f.suffix} {
		if text, isSet := c.Raw[key]; isSet && (c.IsBatching || c.isConfluent()) { // as it was written, with its white space
			*part = text
		}
	}
	if isArray {
		f.prefix, f.suffix = f.prefix+"[", "]"+f.suffix
	}
	return f
}

var statusRange = regexp.MustCompile(`^([1-5]\d\d)(-([1-5]\d\d)?)?$`)

// retriedCodes returns the statuses of retry.on.status.codes. A range such as 400- has no end.
func (c SinkConfig) retriedCodes() (map[int]bool, error) {
	codes := map[int]bool{}
	for text := range strings.FieldsSeq(strings.ReplaceAll(c.RetriedCodes, ",", " ")) {
		match := statusRange.FindStringSubmatch(text)
		if match == nil {
			return nil, connectapi.ConfigErrorf("retry.on.status.codes", "%q is neither a status nor a range such as 500-504", text)
		}

		first, _ := strconv.Atoi(match[1])
		last, err := strconv.Atoi(match[3])
		if match[2] == "" {
			last = first
		} else if err != nil {
			last = 599
		}
		for code := first; code <= last; code++ {
			codes[code] = true
		}
	}
	return codes, nil
}
