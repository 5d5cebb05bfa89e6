package runtime

import (
	"context"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
)

func TestValidateReportsEachProblemAtItsKey(t *testing.T) {
	r := newTestRuntime(t)
	v, err := r.Validate(context.Background(), map[string]string{
		"name":                              "x",
		connectorClassKey:                   "FileStreamSink",
		"tasks.max":                         "0",
		"topics":                            "a,dlq",
		"topics.regex":                      "b",
		"errors.deadletterqueue.topic.name": "dlq",
		"value.converter":                   "no.Such",
		"transforms":                        "t",
		"transforms.t.type":                 "RegexRouter",
		"errors.tolerance":                  "some",
	})
	if err != nil {
		t.Fatal(err)
	}

	errorsOf := map[string]string{}
	for _, item := range v.Items {
		errorsOf[item.Value.Name] = strings.Join(item.Value.Errors, "; ")
	}
	for key, want := range map[string]string{
		"tasks.max":        "Invalid value 0",
		"topics":           "mutually exclusive",
		"topics.regex":     "DLQ",
		"file":             "Missing required configuration",
		"value.converter":  "no.Such",
		"errors.tolerance": "some",
	} {
		if !strings.Contains(errorsOf[key], want) {
			t.Errorf("%s: %q, want %q", key, errorsOf[key], want)
		}
	}
}

func TestValidateWarnsOfARegistryThatCannotBeUsed(t *testing.T) {
	r := newTestRuntime(t)
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if _, password, _ := req.BasicAuth(); password != "right" {
			w.WriteHeader(http.StatusUnauthorized)
		}
		_, _ = w.Write([]byte("[]"))
	}))
	defer registry.Close()
	const sink = "name=out connector.class=file-sink topics=t file=/dev/null value.converter=io.confluent.connect.avro.AvroConverter "

	for url, want := range map[string]string{
		"http://127.0.0.1:1": "connection refused. Fix that, or remove value.converter.schema",
		"http://a:hunter2@" + registry.Listener.Addr().String(): "responded with 401",
		"http://a:right@" + registry.Listener.Addr().String():   "",
	} {
		v, err := r.Validate(t.Context(), configOf(sink+"value.converter.schema.registry.url="+url))
		if err != nil || len(v.Errors()) > 0 {
			t.Fatal(err, v.Errors())
		}

		got := strings.Join(v.Warnings(), "\n")
		if !strings.Contains(got, want) || want == "" && got != "" || strings.Contains(got, "hunter2") {
			t.Errorf("%s: got the warnings %q, want %q", url, got, want)
		}
	}
}

func TestValidateNamesConnectorsSimilarToAnUnknownClass(t *testing.T) {
	r := newTestRuntime(t)
	_, err := r.Validate(context.Background(), map[string]string{connectorClassKey: "mysqll"})
	if err == nil || !strings.Contains(err.Error(), "file-sink") {
		t.Errorf("got %v", err)
	}
}

func TestASecretDoesNotChangeWhichValuesAreAllowed(t *testing.T) {
	r := newTestRuntime(t)
	const sink = "name=out connector.class=file-sink topics=t file=/dev/null "
	if _, err := r.Validate(t.Context(), configOf(sink+"db.password=restart")); err != nil {
		t.Fatal(err)
	}

	v, err := r.Validate(t.Context(), configOf(sink+"config.action.reload=restart"))

	if err != nil || len(v.Errors()) > 0 {
		t.Errorf("got %v, %v", v.Errors(), err)
	}
}

func TestATransformThatIsNamedOftenIsParsedOnce(t *testing.T) {
	cfg := configOf("name=out connector.class=file-sink topics=t file=/dev/null transforms=a,a,a transforms.a.type=RegexRouter")

	v, err := newTestRuntime(t).Validate(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}

	items := slices.DeleteFunc(v.Items, func(item Item) bool { return item.Value.Name != "transforms.a.regex" })
	if len(items) != 1 {
		t.Errorf("its key has %d items", len(items))
	}
}

func TestNamesThatCannotBeShownAreRefused(t *testing.T) {
	r := newTestRuntime(t)
	for _, name := range []string{"a\xff", "a\n", "\x00a"} {
		cfg := configOf("connector.class=file-sink topics=t file=/dev/null")
		cfg["name"] = name

		if v, err := r.Validate(t.Context(), cfg); err != nil || len(v.Errors()) != 1 {
			t.Errorf("%q: got %v, %v", name, v, err)
		}
	}
}
