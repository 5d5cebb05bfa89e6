package convert

import (
	"encoding/pem"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/schemas"
)

func TestWrongAnswersOfARegistryAreNotTheFaultOfARecord(t *testing.T) {
	for name, answer := range map[string]struct {
		status int
		body   string
	}{
		"a wrong path":    {404, `{"error_code":404,"message":"Not Found"}`},
		"a proxy":         {400, `<html>`},
		"another service": {200, `{"status":"ok"}`},
		"read-only":       {422, `{"error_code":42205,"message":"read-only"}`},
		"a flood":         {200, strings.Repeat(" ", 9<<20) + `{"id":1,"schema":"\"int\""}`},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(answer.status)
			_, _ = io.WriteString(w, answer.body)
		}))
		defer server.Close()
		c := registeredConverterFor(t, nil, "AvroConverter", map[string]string{"schema.registry.url": server.URL})

		_, encodeErr := c.Encode(t.Context(), &kgo.Record{Topic: "t"}, value(t, connectapi.Int32Schema, int32(1)))
		_, decodeErr := c.Decode(t.Context(), &kgo.Record{Topic: "t"}, []byte{0, 0, 0, 0, 1, 2})

		if !IsRegistryUnavailable(encodeErr) || !IsRegistryUnavailable(decodeErr) {
			t.Errorf("%s: got %v and %v, want errors after which a task waits", name, encodeErr, decodeErr)
		}
	}
}

func TestALatestVersionWithoutANumberIsAWrongAnswer(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `{"id":1,"schemaType":"PROTOBUF","schema":"message M{}"}`)
	}))
	defer server.Close()
	c := registeredConverterFor(t, nil, "ProtobufConverter", map[string]string{"schema.registry.url": server.URL})

	_, err := c.Encode(t.Context(), &kgo.Record{Topic: "t"}, value(t, connectapi.Int32Schema, int32(1)))

	if !IsRegistryUnavailable(err) {
		t.Errorf("got %v, want an error after which a task waits", err)
	}
}

func TestSchemasFromTheRegistryOfAUserAreTriedInAChild(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `{"id":1,"version":1,"schema":"[`+strings.Repeat(" ", 3000)+`"}`)
	}))
	defer server.Close()
	c, err := New("AvroConverter", Options{Kind: Value, LimitedUser: "shop"}, map[string]string{
		"schema.registry.url":   server.URL,
		"auto.register.schemas": "false",
		"use.latest.version":    "true",
	})
	if err != nil {
		t.Fatal(err)
	}

	_, encodeErr := c.Encode(t.Context(), &kgo.Record{Topic: "t"}, value(t, connectapi.Int32Schema, int32(1)))
	_, decodeErr := c.Decode(t.Context(), &kgo.Record{Topic: "t"}, []byte{0, 0, 0, 0, 1, 2})

	for _, err := range []error{encodeErr, decodeErr} {
		if err == nil || !strings.Contains(err.Error(), "Invalid schema of type AVRO") {
			t.Errorf("got %v, want the error of the trial", err)
		}
	}
}

func TestRegistryWithTLSAndAPasswordIsNeededOnlyForNewSchemas(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if user, password, _ := r.BasicAuth(); user != "shop" || password != "right" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		_, _ = io.WriteString(w, `{"id":7}`)
	}))
	defer server.Close()
	truststore := filepath.Join(t.TempDir(), "ca.pem")
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	if err := os.WriteFile(truststore, certificate, 0o600); err != nil {
		t.Fatal(err)
	}
	withPassword := func(password string) Converter {
		return registeredConverterFor(t, nil, "AvroConverter", map[string]string{
			"schema.registry.url":                     server.URL,
			"schema.registry.ssl.truststore.location": truststore,
			"basic.auth.credentials.source":           "USER_INFO",
			"basic.auth.user.info":                    "shop:" + password,
		})
	}

	_, err := withPassword("s3cret").Encode(t.Context(), &kgo.Record{}, value(t, connectapi.Int32Schema, int32(1)))
	if connectapi.KindOf(err) != connectapi.Config || strings.Contains(err.Error(), "s3cret") {
		t.Errorf("with a wrong password: %v", err)
	}

	c := withPassword("right")
	encode(t, c, connectapi.Int32Schema, int32(1))
	server.Close()
	if got := encode(t, c, connectapi.Int32Schema, int32(1)).Value; string(got) != "\x00\x00\x00\x00\x07\x02" {
		t.Errorf("without the registry the record is %x", got)
	}
}

func TestStoresOfCertificatesMustBeFiles(t *testing.T) {
	for _, key := range []string{"schema.registry.ssl.truststore.location", "schema.registry.ssl.keystore.location"} {
		_, err := New("AvroConverter", Options{Kind: Value}, map[string]string{"schema.registry.url": "https://r", key: "/dev/null"})
		if err == nil || !strings.Contains(err.Error(), "not a regular file") {
			t.Errorf("%s: got %v", key, err)
		}
	}
}

func TestReaderHidesNothingAndSaysWhatItCannotRead(t *testing.T) {
	r := newRegistry(t)
	encode(t, registeredConverterFor(t, r, "JsonSchemaConverter", nil), customer("id"), map[string]any{"id": int32(1)})
	var log strings.Builder
	reader := NewReader(r, slog.New(slog.NewTextHandler(&log, nil)))

	for data, want := range map[string]string{
		"\x00\x00\x00\x00\x01" + `{"id":1,"more":2}`: `{"id":1,"more":2}`,
		`{"schema":"v1","payload":"hi"}`:             `{"schema":"v1","payload":"hi"}`,
		`{"schema":{"type":"int8"},"payload":1}`:     `1`,
		"\x00\x00\x00\x00\x09a":                      `{"base64":"AAAAAAlh"}`,
		"\x00\x00\x00\x00\x09b":                      `{"base64":"AAAAAAli"}`,
	} {
		if got := reader.JSON(t.Context(), &kgo.Record{}, Value, []byte(data)); string(got) != want {
			t.Errorf("%q is shown as %s, want %s", data, got, want)
		}
	}
	if strings.Count(log.String(), "Schema 9 not found") != 1 {
		t.Errorf("the log is %q", log.String())
	}
}

func TestReaderShowsAvroThatCannotBeARow(t *testing.T) {
	r := newRegistry(t)
	list := schemas.Schema{Type: schemas.Avro, Text: `{"type":"record","name":"L","fields":[{"name":"next","type":["null","L"]}]}`}
	if _, err := r.Register(t.Context(), "lists", list, schemas.RegisterOptions{}); err != nil {
		t.Fatal(err)
	}
	reader := NewReader(r, slog.New(slog.DiscardHandler))

	for range 2 {
		if got := reader.JSON(t.Context(), &kgo.Record{}, Value, []byte{0, 0, 0, 0, 1, 2, 0}); string(got) != `{"next":{"L":{"next":null}}}` {
			t.Errorf("got %s", got)
		}
	}
}

func TestReaderIgnoresLogicalTypesInAvroThatCannotBeARow(t *testing.T) {
	const start = `{"type":"record","name":"L","fields":[{"name":"next","type":["null","L"]},{"name":"f",`

	for name, field := range map[string]string{
		"of the type":  `"type":{"type":"bytes","logicalType":"decimal","precision":2000000000,"scale":2000000000}`,
		"of the field": `"type":"string","logicalType":"validated-string","pattern":"other"`,
	} {
		r := newRegistry(t)
		schema := schemas.Schema{Type: schemas.Avro, Text: start + field + "}]}"}
		if _, err := r.Register(t.Context(), "lists", schema, schemas.RegisterOptions{}); err != nil {
			t.Fatal(err)
		}

		got := NewReader(r, slog.New(slog.DiscardHandler)).JSON(t.Context(), &kgo.Record{}, Value, []byte{0, 0, 0, 0, 1, 0, 2, 'x'})

		if !strings.Contains(string(got), `"f":"x"`) {
			t.Errorf("logical type %s: got %s", name, got)
		}
	}
}

func TestSchemasAreFoundInTheContextOfTheirTopic(t *testing.T) {
	r := newRegistry(t)
	for context, topic := range map[string]string{"": "stock", ":.other:": "pay"} { // both get the ids 1 and 2
		part := schemas.Schema{Type: schemas.Avro, Text: `{"type":"record","name":"P","fields":[{"name":"` + topic + `","type":"int"}]}`}
		whole := schemas.Schema{
			Type:       schemas.Avro,
			Text:       `{"type":"record","name":"W","fields":[{"name":"p","type":"P"}]}`,
			References: []schemas.Reference{{Name: "P", Subject: "part", Version: 1}},
		}
		_, partErr := r.Register(t.Context(), context+"part", part, schemas.RegisterOptions{})
		_, wholeErr := r.Register(t.Context(), context+topic+"-value", whole, schemas.RegisterOptions{})
		if err := errors.Join(partErr, wholeErr); err != nil {
			t.Fatal(err)
		}
	}
	c := registeredConverterFor(t, r, "AvroConverter", nil)

	for _, topic := range []string{"stock", "pay"} {
		v, err := c.Decode(t.Context(), &kgo.Record{Topic: topic}, []byte{0, 0, 0, 0, 2, 10})
		if err == nil {
			_, err = v.Field("p", topic)
		}
		if err != nil {
			t.Errorf("topic %s: %v", topic, err)
		}
	}
}
