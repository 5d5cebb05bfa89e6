package http

import (
	"fmt"
	"math"
	"net/http"
	"strings"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/sinktest"
)

func TestValuesAreReadableUnlessTheClassHasAJavaName(t *testing.T) {
	schema := connectapi.NewStruct("row").
		Field("amount", connectapi.NewDecimal(1).MustBuild()).
		Field("day", connectapi.NewDate().MustBuild()).
		Field("at", connectapi.NewSchema(connectapi.TypeInt64).Name("io.debezium.time.MicroTimestamp").MustBuild()).
		Field("f", connectapi.NewSchema(connectapi.TypeFloat64).Optional().MustBuild()).MustBuild()
	amount, err := connectapi.ParseDecimal("1234.5")
	must(t, err)
	at := time.Date(2024, 3, 25, 0, 5, 0, 0, time.UTC)
	value := sinktest.Struct(t, schema, map[string]any{"amount": amount, "day": at, "at": at.UnixMicro(), "f": math.NaN()})

	const (
		java    = "connector.class=io.aiven.kafka.connect.http.HttpSinkConnector"
		iso     = `"day":"2024-03-25","at":"2024-03-25T00:05:00","f":"NaN"}`
		numbers = `"day":19807,"at":1711325100000000,"f":"NaN"}`
	)
	for settings, want := range map[string]string{
		"connector.class=http-sink": `/2024-03-25 application/json {"amount":1234.5,` + iso,
		"batching.enabled=true":     `/2024-03-25 application/x-ndjson {"amount":1234.5,` + iso + "\n",
		"time.format=numeric":       `/19807 application/json {"amount":1234.5,` + numbers,
		java:                        `/19807  {"amount":"MDk=",` + numbers,
		java + ";time.format=ISO":   `/2024-03-25  {"amount":"MDk=",` + iso,
	} {
		const server = "http://127.0.0.1:1"
		e := newTestSender(t, append(strings.Split(settings, ";"), "http.url="+server+"/${value.day}")...).encoder

		m, err := e.encode(0, &connectapi.Record{Value: value})
		must(t, err)

		r := e.request([]message{m})
		expectLines(t, []string{r.url + " " + r.header.Get("Content-Type") + " " + string(r.body)}, server+want)
	}
}

func TestAuthorizationHeaderImpliesItsType(t *testing.T) {
	for setting, want := range map[string]string{
		"connector.class=http-sink": "Key k", "auth.type=none": "", "connector.class=HttpSinkConnector": "",
	} {
		s := startServer(t, nil)

		must(t, sendOne(t, newTestSender(t, "http.url="+s.URL, "http.headers.authorization=Key k", setting)))

		expectLines(t, []string{s.all()[0].Header.Get("Authorization")}, want)
	}
}

func TestQuotedResponseHasNoSecretOfTheRequest(t *testing.T) {
	s := startServer(t, func(w http.ResponseWriter, r received, _ int) {
		echo := fmt.Sprint("refused ", r.RequestURI, r.URL.Query(), strings.Fields(r.Header.Get("Authorization")))
		http.Error(w, echo, http.StatusBadRequest)
	})

	err := sendOne(t, newTestSender(t, "http.url="+s.URL+"/s3cret1?key=s3cret%2B2", "http.headers.authorization=Key s3cret3"))

	if text := fmt.Sprint(err); strings.Contains(text, "s3cret") || !strings.Contains(text, "refused") {
		t.Errorf("got %v", err)
	}
}

func TestSuccessCountsThoughItsBodyBreaksOff(t *testing.T) {
	s := startServer(t, func(w http.ResponseWriter, _ received, _ int) { w.Header().Set("Content-Length", "10") })

	must(t, sendOne(t, newTestSender(t, "http.url="+s.URL)))
}
