package registry

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/kafkatest"
	"github.com/penstockio/penstock/runtime/schemas"
)

// registryWith returns a registry whose topic has these keys and values.
func registryWith(t *testing.T, keysAndValues ...string) *Registry {
	t.Helper()
	_, clients := kafkatest.NewCluster(t)
	r := newRegistry(t, clients)
	if err := r.readToEnd(t.Context()); err != nil { // creates the topic
		t.Fatal(err)
	}

	producer, err := clients.Raw("other-registry")
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	for pair := range slices.Chunk(keysAndValues, 2) {
		record := &kgo.Record{Topic: DefaultTopic, Key: []byte(pair[0]), Value: []byte(pair[1])}
		if err := producer.ProduceSync(t.Context(), record).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	return r
}

func schemaKey(subject string, version int) string {
	return fmt.Sprintf(`{"keytype":"SCHEMA","subject":%q,"version":%d,"magic":1}`, subject, version)
}

func deleteForGood(t *testing.T, r *Registry, subject string) {
	t.Helper()
	for _, isPermanent := range []bool{false, true} {
		if _, err := r.DeleteSubject(t.Context(), subject, isPermanent); err != nil {
			t.Fatal(err)
		}
	}
}

func TestIDOfARemovedSchemaIsNotGivenAgainAfterCompaction(t *testing.T) {
	r := registryWith(t)
	removed := mustRegister(t, r, "a", person(idField))
	deleteForGood(t, r, "a")

	// Compaction leaves everything but the schema and its tombstone, which is the last record.
	consumer, err := r.clients.Raw("compactor", kgo.ConsumeTopics(DefaultTopic))
	if err != nil {
		t.Fatal(err)
	}
	defer consumer.Close()
	var compacted []string
	for isAtEnd := false; !isAtEnd; {
		for _, record := range consumer.PollFetches(t.Context()).Records() {
			isAtEnd = record.Value == nil
			if string(record.Key) != schemaKey("a", 1) {
				compacted = append(compacted, string(record.Key), string(record.Value))
			}
		}
	}

	if next := mustRegister(t, registryWith(t, compacted...), "b", person(emailField)); next.ID <= removed.ID {
		t.Errorf("the id %d was given again", next.ID)
	}
}

func TestClearSubjectRemovesOnlyDeletedVersions(t *testing.T) {
	for _, subject := range []string{`"a"`, `null`} {
		r := registryWith(t,
			schemaKey("a", 1), `{"subject":"a","version":1,"id":1,"schema":"\"int\"","deleted":true}`,
			schemaKey("a", 2), `{"subject":"a","version":2,"id":2,"schema":"\"long\"","deleted":false}`,
			`{"keytype":"CLEAR_SUBJECT","subject":`+subject+`,"magic":0}`, `{"subject":`+subject+`}`)

		numbers, err := r.VersionNumbers(t.Context(), "a", Filter{Deleted: true})

		if err != nil || !slices.Equal(numbers, []int{2}) {
			t.Errorf("after subject %s was cleared the versions are %v, %v", subject, numbers, err)
		}
	}
}

func TestSchemaWithTwoIDsIsFoundAfterOneIsRemoved(t *testing.T) {
	const guid = "11111111-2222-3333-4444-555555555555"
	r := registryWith(t,
		schemaKey("a", 1), `{"subject":"a","version":1,"id":1,"guid":"`+guid+`","schema":"\"int\""}`,
		schemaKey("b", 1), `{"subject":"b","version":1,"id":2,"guid":"`+guid+`","schema":"\"int\""}`)

	deleteForGood(t, r, "a")

	if _, err := r.ByGUID(t.Context(), guid); err != nil {
		t.Error(err)
	}
	if v := mustRegister(t, r, "c", schemas.Schema{Type: schemas.Avro, Text: `"int"`}); v.ID != 2 || v.GUID != guid {
		t.Errorf("in another subject it has the id %d and the GUID %s", v.ID, v.GUID)
	}
}

func TestLatestVersionCanBeDeletedAgainAndAgain(t *testing.T) {
	r := registryWith(t)
	mustRegister(t, r, "a", person(idField))
	mustRegister(t, r, "a", person(idField, phoneField))

	for _, want := range []int{2, 1} {
		if got, err := r.DeleteVersion(t.Context(), "a", schemas.Latest, false); got != want || err != nil {
			t.Errorf("version %d was deleted (%v), want %d", got, err, want)
		}
	}
}

func TestReferenceFromAnotherContextProtectsTheVersionThatItNames(t *testing.T) {
	r := registryWith(t)
	id := schemas.Schema{Type: schemas.Avro, Text: `{"type":"fixed","name":"ID","size":4}`}
	mustRegister(t, r, "id", id)
	mustRegister(t, r, ":.shared:id", id)
	mustRegister(t, r, "ids", schemas.Schema{
		Type:       schemas.Avro,
		Text:       `{"type":"array","items":"ID"}`,
		References: []schemas.Reference{{Name: "ID", Subject: ":.shared:id", Version: 1}},
	})

	_, err := r.DeleteSubject(t.Context(), ":.shared:id", false)

	wantCode(t, err, schemas.ReferenceExists)
	deleteForGood(t, r, "id")
	deleteForGood(t, r, "ids")
	deleteForGood(t, r, ":.shared:id")
}
