package registry

import (
	"context"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/kafkatest"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/schemas"
)

func newRegistry(t testing.TB, clients *kafka.Clients) *Registry {
	t.Helper()
	r := New(clients, kafka.TopicSpec{Name: DefaultTopic, Replication: 1}, slog.New(slog.DiscardHandler))
	t.Cleanup(r.Close)
	return r
}

// person returns an Avro record with the given fields.
func person(fields ...string) schemas.Schema {
	return schemas.Schema{
		Type: schemas.Avro,
		Text: `{"type":"record","name":"Person","fields":[` + strings.Join(fields, ",") + `]}`,
	}
}

const (
	idField    = `{"name":"id","type":"int"}`
	emailField = `{"name":"email","type":"string"}`
	phoneField = `{"name":"phone","type":["null","string"],"default":null}`
)

func mustRegister(t testing.TB, r *Registry, subject string, s schemas.Schema) schemas.Version {
	t.Helper()
	v, err := r.Register(t.Context(), subject, s, schemas.RegisterOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return v
}

func wantCode(t testing.TB, err error, want schemas.Code) {
	t.Helper()
	if schemas.CodeOf(err) != want {
		t.Errorf("got the error %v with code %d, want code %d", err, schemas.CodeOf(err), want)
	}
}

func TestTheSameSchemaHasOneIDEverywhere(t *testing.T) {
	_, clients := kafkatest.NewCluster(t)
	r := newRegistry(t, clients)

	first := mustRegister(t, r, "people-value", person(idField))
	again := mustRegister(t, r, "people-value", schemas.Schema{Type: schemas.Avro, Text: strings.ReplaceAll(person(idField).Text, ",", " , ")})
	other := mustRegister(t, r, "staff-value", person(idField))
	second := mustRegister(t, r, "people-value", person(idField, phoneField))

	if first.ID != 1 || first.Version != 1 || again.ID != 1 || again.Version != 1 {
		t.Errorf("the same schema is version %d with id %d, and then version %d with id %d", first.Version, first.ID, again.Version, again.ID)
	}
	if other.ID != 1 || other.Version != 1 {
		t.Errorf("in another subject it is version %d with id %d", other.Version, other.ID)
	}
	if second.ID != 2 || second.Version != 2 {
		t.Errorf("the next schema is version %d with id %d", second.Version, second.ID)
	}
}

func TestAnotherWorkerHasWhatOneRegisters(t *testing.T) {
	_, clients := kafkatest.NewCluster(t)
	one, two := newRegistry(t, clients), newRegistry(t, clients)
	if _, err := two.Subjects(t.Context(), Filter{}); err != nil {
		t.Fatal(err)
	}

	registered := mustRegister(t, one, "people-value", person(idField))
	found, err := two.ByID(t.Context(), registered.ID, "")
	if err != nil || found.Text != registered.Text {
		t.Errorf("the other worker has %q, %v", found.Text, err)
	}
	next := mustRegister(t, two, "people-value", person(idField, phoneField))
	if next.Version != 2 || next.ID != 2 {
		t.Errorf("the other worker registers version %d with id %d", next.Version, next.ID)
	}
}

// TestWorkersThatRegisterAtOnceGiveEachIDOnce has several workers register the same and different schemas.
func TestWorkersThatRegisterAtOnceGiveEachIDOnce(t *testing.T) {
	_, clients := kafkatest.NewCluster(t)
	const workers, schemaCount = 3, 8

	var mu sync.Mutex
	idsBySchema := map[int]map[int]bool{}
	var group sync.WaitGroup
	for range workers {
		r := newRegistry(t, clients)
		group.Go(func() {
			for i := range schemaCount {
				field := fmt.Sprintf(`{"name":"f%d","type":"int"}`, i)
				v, err := r.Register(context.Background(), fmt.Sprintf("topic-%d-value", i), person(field), schemas.RegisterOptions{})
				if err != nil {
					t.Error(err)
					return
				}
				mu.Lock()
				if idsBySchema[i] == nil {
					idsBySchema[i] = map[int]bool{}
				}
				idsBySchema[i][v.ID] = true
				mu.Unlock()
			}
		})
	}
	group.Wait()

	owners := map[int]int{}
	for schema, ids := range idsBySchema {
		if len(ids) != 1 {
			t.Errorf("schema %d got the ids %v", schema, ids)
		}
		for id := range ids {
			if owner, isTaken := owners[id]; isTaken {
				t.Errorf("the schemas %d and %d have the same id %d", owner, schema, id)
			}
			owners[id] = schema
		}
	}
}

func TestIncompatibleSchemasAreRefused(t *testing.T) {
	_, clients := kafkatest.NewCluster(t)
	r := newRegistry(t, clients)
	mustRegister(t, r, "people-value", person(idField))

	_, err := r.Register(t.Context(), "people-value", person(idField, emailField), schemas.RegisterOptions{})
	wantCode(t, err, schemas.Incompatible)
	if err == nil || !strings.Contains(err.Error(), "email") || !strings.Contains(err.Error(), "people-value") {
		t.Errorf("the error does not name the field and the subject: %v", err)
	}

	if _, err := r.SetLevel(t.Context(), "people-value", "forward"); err != nil {
		t.Fatal(err)
	}
	if v := mustRegister(t, r, "people-value", person(idField, emailField)); v.Version != 2 {
		t.Errorf("with level forward it became version %d", v.Version)
	}
}

func TestDeletedVersionsStayReadable(t *testing.T) {
	_, clients := kafkatest.NewCluster(t)
	r := newRegistry(t, clients)
	ctx := t.Context()
	first := mustRegister(t, r, "people-value", person(idField))
	mustRegister(t, r, "people-value", person(idField, phoneField))

	_, err := r.DeleteVersion(ctx, "people-value", 1, true)
	wantCode(t, err, schemas.VersionNotDeleted)
	if deleted, err := r.DeleteVersion(ctx, "people-value", 1, false); err != nil || deleted != 1 {
		t.Fatalf("deleting version 1 returns %d, %v", deleted, err)
	}
	_, err = r.DeleteVersion(ctx, "people-value", 1, false)
	wantCode(t, err, schemas.VersionDeleted)
	_, err = r.ByVersion(ctx, "people-value", 1)
	wantCode(t, err, schemas.VersionNotFound)
	if _, err := r.ByID(ctx, first.ID, ""); err != nil {
		t.Errorf("the schema of a deleted version can't be read: %v", err)
	}

	if again := mustRegister(t, r, "people-value", person(idField)); again.Version != 3 || again.ID != first.ID {
		t.Errorf("registered again, it is version %d with id %d", again.Version, again.ID)
	}

	if deleted, err := r.DeleteSubject(ctx, "people-value", false); err != nil || !slices.Equal(deleted, []int{2, 3}) {
		t.Errorf("deleting the subject returns %v, %v", deleted, err)
	}
	_, err = r.DeleteSubject(ctx, "people-value", false)
	wantCode(t, err, schemas.SubjectDeleted)
	if deleted, err := r.DeleteSubject(ctx, "people-value", true); err != nil || !slices.Equal(deleted, []int{1, 2, 3}) {
		t.Errorf("deleting the subject for good returns %v, %v", deleted, err)
	}
	_, err = r.ByID(ctx, first.ID, "")
	wantCode(t, err, schemas.SchemaNotFound)
}

func TestReferencesAreFollowedAndProtected(t *testing.T) {
	_, clients := kafkatest.NewCluster(t)
	r := newRegistry(t, clients)
	mustRegister(t, r, "person", person(idField))

	team := schemas.Schema{
		Type:       schemas.Avro,
		Text:       `{"type":"record","name":"Team","fields":[{"name":"lead","type":"Person"}]}`,
		References: []schemas.Reference{{Name: "Person", Subject: "person", Version: schemas.Latest}},
	}
	registered := mustRegister(t, r, "team", team)
	if registered.References[0].Version != 1 {
		t.Errorf("the reference to the latest version is stored as %d", registered.References[0].Version)
	}
	if ids, err := r.ReferencedBy(t.Context(), "person", 1); err != nil || !slices.Equal(ids, []int{registered.ID}) {
		t.Errorf("the users of the referenced version are %v, %v", ids, err)
	}
	_, err := r.DeleteSubject(t.Context(), "person", false)
	wantCode(t, err, schemas.ReferenceExists)

	team.References = nil
	_, err = r.Register(t.Context(), "other", team, schemas.RegisterOptions{})
	wantCode(t, err, schemas.InvalidSchema)
	team.References = []schemas.Reference{{Name: "Person", Subject: "missing", Version: 1}}
	_, err = r.Register(t.Context(), "other", team, schemas.RegisterOptions{})
	wantCode(t, err, schemas.InvalidSchema)
}

func TestContextsHaveIDsOfTheirOwn(t *testing.T) {
	_, clients := kafkatest.NewCluster(t)
	r := newRegistry(t, clients)
	mustRegister(t, r, "a", person(idField))
	mustRegister(t, r, "b", person(idField, phoneField))
	inContext := mustRegister(t, r, ":.lab:a", person(phoneField))

	if inContext.ID != 1 || inContext.Subject != ":.lab:a" {
		t.Errorf("the first schema of a context is %s with id %d", inContext.Subject, inContext.ID)
	}
	for prefix, want := range map[string][]string{
		"":        {"a", "b"},
		":.lab:":  {":.lab:a"},
		":*:":     {"a", "b", ":.lab:a"},
		":.none:": {},
	} {
		if got, err := r.Subjects(t.Context(), Filter{Prefix: prefix}); err != nil || !slices.Equal(got, want) {
			t.Errorf("the subjects with prefix %q are %v, %v", prefix, got, err)
		}
	}
	if got, err := r.Contexts(t.Context()); err != nil || !slices.Equal(got, []string{".", ".lab"}) {
		t.Errorf("the contexts are %v, %v", got, err)
	}
}

func TestModesRestrictRegistrations(t *testing.T) {
	_, clients := kafkatest.NewCluster(t)
	r := newRegistry(t, clients)
	ctx := t.Context()

	imported := Registration{Subject: "old", Schema: person(idField), ID: 77, Version: 5}
	_, err := r.RegisterVersion(ctx, imported)
	wantCode(t, err, schemas.NotPermitted)
	if _, err := r.SetMode(ctx, "old", "import", false); err != nil {
		t.Fatal(err)
	}
	if v, err := r.RegisterVersion(ctx, imported); err != nil || v.ID != 77 || v.Version != 5 {
		t.Errorf("an imported schema became version %d with id %d, %v", v.Version, v.ID, err)
	}
	imported.Version = 6
	if v, err := r.RegisterVersion(ctx, imported); err != nil || v.Version != 6 {
		t.Errorf("the same schema, imported as version 6, became version %d, %v", v.Version, err)
	}
	imported.Subject, imported.Schema = "old", person(phoneField)
	_, err = r.RegisterVersion(ctx, imported)
	wantCode(t, err, schemas.DifferentID)

	if next := mustRegister(t, r, "new", person(phoneField)); next.ID != 78 {
		t.Errorf("after an imported id 77 the next one is %d", next.ID)
	}
	if _, err := r.SetMode(ctx, "", "READONLY", false); err != nil {
		t.Fatal(err)
	}
	_, err = r.Register(ctx, "new", person(idField), schemas.RegisterOptions{})
	wantCode(t, err, schemas.NotPermitted)
}

// TestTheTopicOfAnotherRegistryIsTakenOver reads records in the form in which Confluent's registry writes them.
func TestTheTopicOfAnotherRegistryIsTakenOver(t *testing.T) {
	_, clients := kafkatest.NewCluster(t)
	r := newRegistry(t, clients)
	if _, err := r.Subjects(t.Context(), Filter{}); err != nil { // creates the topic
		t.Fatal(err)
	}

	producer, err := clients.Raw("other-registry")
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	for _, record := range [][2]string{
		{`{"keytype":"NOOP","magic":0}`, ``},
		{`{"keytype":"CONFIG","subject":null,"magic":0}`, `{"compatibilityLevel":"FULL"}`},
		{`{"keytype":"SCHEMA","subject":"a","version":1,"magic":1}`, `{"subject":"a","version":1,"id":3,"schema":"\"string\"","deleted":false}`},
		{`{"keytype":"SCHEMA","subject":"a","version":2,"magic":1}`, `{"subject":"a","version":2,"id":4,"md5":"eHg=","schemaType":"AVRO","references":[],"metadata":{"tags":null},"ruleSet":null,"schema":"\"int\"","schemaTags":null,"deleted":false}`},
		{`{"keytype":"DELETE_SUBJECT","subject":"a","magic":0}`, `{"subject":"a","version":1}`},
		{`{"keytype":"SCHEMA","subject":"secret","version":1,"magic":1}`, `{"subject":"secret","version":1,"id":1,"metadata":{"tags":{"ssn":["PII"]}},"ruleSet":{"domainRules":[{"name":"encrypt","type":"ENCRYPT"}]},"schema":"\"string\"","deleted":false}`},
		{`{"keytype":"WHAT","magic":0}`, `{}`},
		{`no JSON`, `{}`},
	} {
		row := &kgo.Record{Topic: DefaultTopic, Key: []byte(record[0])}
		if record[1] != "" {
			row.Value = []byte(record[1])
		}
		if err := producer.ProduceSync(t.Context(), row).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}

	latest, err := r.ByVersion(t.Context(), "a", schemas.Latest)
	if err != nil || latest.ID != 4 || latest.Version != 2 || latest.Text != `"int"` {
		t.Errorf("the latest version is %+v, %v", latest, err)
	}
	if level, err := r.Level(t.Context(), "a", true); err != nil || level != Full {
		t.Errorf("the level is %s, %v", level, err)
	}
	if next := mustRegister(t, r, "b", person(idField)); next.ID != 5 {
		t.Errorf("the next id is %d", next.ID)
	}

	// Clients must see that data has to be encrypted, also after a change of the schema.
	if _, err := r.SetLevel(t.Context(), "secret", "NONE"); err != nil {
		t.Fatal(err)
	}
	mustRegister(t, r, "secret", schemas.Schema{Type: schemas.Avro, Text: `"bytes"`})
	for number := 1; number <= 2; number++ {
		v, err := r.ByVersion(t.Context(), "secret", number)
		if err != nil || !v.HasDomainRules() || !strings.Contains(string(v.Metadata), "PII") {
			t.Errorf("version %d is %+v, %v", number, v, err)
		}
	}
	if v := mustRegister(t, r, "public", schemas.Schema{Type: schemas.Avro, Text: `"bytes"`}); v.HasDomainRules() {
		t.Errorf("a new subject with the same schema has got its rules: %+v", v)
	}
}

// TestRecordsHaveTheBytesOfOtherRegistries holds the format of the topic. Keys must never change: an old record would stay
// beside the new one for ever.
func TestRecordsHaveTheBytesOfOtherRegistries(t *testing.T) {
	row := newSchemaRecord(schemaValue{
		Subject: "people-value", Version: 2, ID: 7, Type: schemas.Avro, Schema: `{"type":"string","doc":"<a & b>"}`,
		References: []schemas.Reference{{Name: "x", Subject: "y", Version: 1}},
	})
	for got, want := range map[string]string{
		string(newLastIDRecord(".", 7).Key):   `{"keytype":"NOOP","subject":"__penstock_last_id","magic":0}`,
		string(newLastIDRecord(".", 7).Value): `{"lastId":7}`,
		string(row.Key):                       `{"keytype":"SCHEMA","subject":"people-value","version":2,"magic":1}`,
		string(row.Value): `{"subject":"people-value","version":2,"id":7,"references":[{"name":"x","subject":"y","version":1}],` +
			`"schema":"{\"type\":\"string\",\"doc\":\"<a & b>\"}","deleted":false}`,
		string(recordKey{Type: levelRecord}.encode()):                    `{"keytype":"CONFIG","magic":0}`,
		string(recordKey{Type: modeRecord, Subject: "a"}.encode()):       `{"keytype":"MODE","subject":"a","magic":0}`,
		string(encodeJSON(levelValue{Subject: "a", Level: Full})):        `{"subject":"a","compatibilityLevel":"FULL"}`,
		string(encodeJSON(deleteSubjectValue{Subject: "a", Version: 3})): `{"subject":"a","version":3}`,
	} {
		if got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

func TestGUIDsNeverChange(t *testing.T) {
	const want = "f5ac0693-5c65-85ee-8ca7-1673aba88780"
	if got := hashOf(schemas.Schema{Type: schemas.Avro, Text: `"int"`}).guid(); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestTooLargeSchemasAreRefused(t *testing.T) {
	_, clients := kafkatest.NewCluster(t)
	r := newRegistry(t, clients)
	_, err := r.Register(t.Context(), "large", schemas.Schema{
		Type: schemas.Avro,
		Text: `{"type":"record","name":"Large","doc":"` + strings.Repeat("x", 1<<20) + `","fields":[]}`,
	}, schemas.RegisterOptions{})
	wantCode(t, err, schemas.SchemaTooLarge)
}

// TestIDsFitIntoRecords: they have 32 bits there, and Java's registry takes only positive ones.
func TestIDsFitIntoRecords(t *testing.T) {
	_, clients := kafkatest.NewCluster(t)
	r := newRegistry(t, clients)
	if _, err := r.SetMode(t.Context(), "old", "IMPORT", false); err != nil {
		t.Fatal(err)
	}
	_, err := r.RegisterVersion(t.Context(), Registration{Subject: "old", Schema: person(idField), ID: math.MaxInt32 + 1, Version: 1})
	wantCode(t, err, schemas.InvalidSchema)
	_, err = r.RegisterVersion(t.Context(), Registration{Subject: "old", Schema: person(idField), ID: 1, Version: math.MaxInt32 + 1})
	wantCode(t, err, schemas.InvalidSchema)

	last := Registration{Subject: "old", Schema: person(idField), ID: math.MaxInt32, Version: math.MaxInt32}
	if _, err := r.RegisterVersion(t.Context(), last); err != nil {
		t.Fatal(err)
	}
	_, err = r.Register(t.Context(), "new", person(phoneField), schemas.RegisterOptions{})
	wantCode(t, err, schemas.StoreFailed)
	if got := mustRegister(t, r, "new", person(idField)); got.ID != math.MaxInt32 {
		t.Errorf("a known schema has got the id %d", got.ID)
	}
}

// BenchmarkReadTopic takes a schema from the topic into the view. A registry with 100,000 schemas starts within 100,000 times
// that.
func BenchmarkReadTopic(b *testing.B) {
	v := newView(slog.New(slog.DiscardHandler))
	for i := 0; b.Loop(); i++ {
		v.apply(&kgo.Record{
			Key: fmt.Appendf(nil, `{"keytype":"SCHEMA","subject":"topic%d-value","version":1,"magic":1}`, i),
			Value: fmt.Appendf(nil, `{"subject":"topic%d-value","version":1,"id":%[1]d,"schema":`+
				`"{\"type\":\"record\",\"name\":\"R\",\"fields\":[{\"name\":\"f%[1]d\",\"type\":\"int\"}]}","deleted":false}`, i),
		})
	}
}

func TestGlobalImportModeLooksAtEveryContext(t *testing.T) {
	_, clients := kafkatest.NewCluster(t)
	r := newRegistry(t, clients)
	if _, err := r.Register(t.Context(), ":.lab:people", person(idField), schemas.RegisterOptions{}); err != nil {
		t.Fatal(err)
	}

	_, err := r.SetMode(t.Context(), "", "IMPORT", false)

	wantCode(t, err, schemas.NotPermitted)
}

func TestTopicIsReadOnAfterTheFirstCallerHasLeft(t *testing.T) {
	_, clients := kafkatest.NewCluster(t)
	mustRegister(t, newRegistry(t, clients), "people-value", person(idField))
	r := newRegistry(t, clients)
	gone, cancel := context.WithCancel(t.Context())
	cancel()

	_, _ = r.FindByID(gone, 1, "")

	testenv.Eventually(t, time.Minute, "the topic is read", func() bool { return r.opened.Load() != nil })
}

func TestReferencesOfANewSchemaAreLimited(t *testing.T) {
	_, clients := kafkatest.NewCluster(t)
	r := newRegistry(t, clients)
	mustRegister(t, r, "used", person(idField))

	for _, references := range [][]schemas.Reference{
		slices.Repeat([]schemas.Reference{{Name: "Person", Subject: "used", Version: 1}}, 1001),
		{{Name: strings.Repeat("x", schemas.MaxNameSize+1), Subject: "used", Version: 1}},
	} {
		s := schemas.Schema{Type: schemas.Avro, Text: `"int"`, References: references}

		_, err := r.Register(t.Context(), "user", s, schemas.RegisterOptions{})
		wantCode(t, err, schemas.InvalidSchema)
		_, err = r.CheckCompatibility(t.Context(), "user", nil, s, false)
		wantCode(t, err, schemas.InvalidSchema)
	}
}
