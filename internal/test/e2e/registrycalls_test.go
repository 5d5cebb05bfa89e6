package e2e

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/sr"
	"github.com/twmb/franz-go/pkg/sr/srfake"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// The tests in this file make the calls of other projects' clients for schema registries.

//tier:long It runs the schema registry on a real server.
func TestRegistryAnswersPythonsClient(t *testing.T) {
	tier.In(t, tier.Full, tier.Clients)
	t.Parallel()
	s := server(t)
	runPython(t, "registrycalls.py", s.REST)
}

//tier:long It runs the schema registry on a real server.
func TestRegistryAnswersJavaScriptsClient(t *testing.T) {
	tier.In(t, tier.Full, tier.Clients)
	t.Parallel()
	s := server(t)
	runJavaScript(t, "registrycalls.js", s.REST)
}

// runPython runs a program of testdata/python, and returns its output.
func runPython(t *testing.T, program string, args ...string) string {
	t.Helper()
	py, err := testenv.Python("confluent_kafka.schema_registry")
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	program = filepath.Join(testenv.Root(), "internal/test/e2e/testdata/python", program)
	return outputOf(t, exec.CommandContext(ctx, py, append([]string{program}, args...)...))
}

// runJavaScript runs a program of testdata/javascript, and returns its output.
func runJavaScript(t *testing.T, program string, args ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	program = filepath.Join(testenv.Root(), "internal/test/e2e/testdata/javascript", program)
	return outputOf(t, testenv.JavaScript(ctx, t, program, args...))
}

// outputOf runs a program. If it fails, the test does, too.
func outputOf(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("running %s: %v\n%s%s", cmd, err, out, stderr.String())
	}
	return string(out)
}

// answers returns a function that compares what a call returned with what Confluent's registry answers: a value, or an
// *sr.Error.
func answers(t *testing.T, call string, want any) func(got any, err error) {
	return func(got any, err error) {
		t.Helper()
		var answer *sr.ResponseError
		if errors.As(err, &answer) {
			got = answer.SchemaError()
		} else if err != nil {
			t.Fatalf("%s: %v", call, err)
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s has another answer (-want +got):\n%s", call, diff)
		}
	}
}

// avroRecord returns the schema of an Avro record.
func avroRecord(name, fields string) sr.Schema {
	return sr.Schema{Schema: fmt.Sprintf(`{"type":"record","name":"%s","fields":[%s]}`, name, fields)}
}

// These are versions of a schema. The last one is not compatible with the others.
var (
	orderSchema         = avroRecord("Order", `{"name":"id","type":"long"}`)
	orderWithNoteSchema = avroRecord("Order",
		`{"name":"id","type":"long"},{"name":"note","type":["null","string"],"default":null}`)
	orderWithTotalSchema = avroRecord("Order", `{"name":"id","type":"long"},{"name":"total","type":"double"}`)
)

func newFranzGoRegistryClient(t *testing.T, url string) (context.Context, *sr.Client) {
	t.Helper()
	client, err := sr.NewClient(sr.URLs(url))
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	t.Cleanup(cancel)
	return ctx, client
}

// TestRegistryAnswersFranzGoLikeItsFake makes the calls that franz-go's own fake of a registry answers, too. Both have to
// give the expected answers, so that these do not only fit to Penstock.
func TestRegistryAnswersFranzGoLikeItsFake(t *testing.T) {
	tier.In(t, tier.Full, tier.Clients)
	t.Parallel()
	fake := srfake.New()
	defer fake.Close()

	t.Run("srfake", func(t *testing.T) { checkAnswersToFranzGo(t, fake.URL()) })
	t.Run("penstock", func(t *testing.T) { checkAnswersToFranzGo(t, server(t).REST) })
}

func checkAnswersToFranzGo(t *testing.T, url string) {
	ctx, client := newFranzGoRegistryClient(t, url)
	subject := "shop/orders-value"
	inherited := sr.WithParams(ctx, sr.DefaultToGlobal)

	// Register and look up.
	answers(t, "register", 1)(client.RegisterSchema(ctx, subject, orderSchema, -1, -1))
	answers(t, "register a known schema", 1)(client.RegisterSchema(ctx, subject, orderSchema, -1, -1))
	created, err := client.CreateSchema(ctx, subject, orderWithNoteSchema)
	guid := created.GUID
	answers(t, "register a second version", sr.SubjectSchema{
		Subject: subject,
		Version: 2,
		ID:      2,
		GUID:    guid, // each registry has its own way to make them
		Schema:  orderWithNoteSchema,
	})(created, err)
	answers(t, "register nonsense", sr.ErrInvalidSchema)(client.CreateSchema(ctx, subject, sr.Schema{Schema: `{"type":`}))
	answers(t, "look up", created)(client.LookupSchema(ctx, subject, orderWithNoteSchema))
	answers(t, "look up an unknown schema", sr.ErrSchemaNotFound)(client.LookupSchema(ctx, subject, orderWithTotalSchema))
	answers(t, "look up in an unknown subject", sr.ErrSubjectNotFound)(client.LookupSchema(ctx, "none", orderSchema))

	// Read.
	answers(t, "get by id", orderWithNoteSchema)(client.SchemaByID(ctx, 2))
	answers(t, "get an unknown id", sr.ErrSchemaNotFound)(client.SchemaByID(ctx, 99))
	byGUID, err := client.SchemaByGUID(ctx, guid)
	answers(t, "get by GUID", orderWithNoteSchema)(byGUID.Schema, err)
	answers(t, "get ids by GUID", []sr.ContextID{{Context: ".", ID: 2}})(client.SchemaIDsByGUID(ctx, guid))
	answers(t, "get the latest version", created)(client.SchemaByVersion(ctx, subject, -1))
	answers(t, "get an unknown version", sr.ErrVersionNotFound)(client.SchemaByVersion(ctx, subject, 99))
	answers(t, "versions of an id", []sr.SubjectVersion{{Subject: subject, Version: 2}})(client.SchemaVersionsByID(ctx, 2))
	answers(t, "subjects", []string{subject})(client.Subjects(ctx))
	answers(t, "latest schemas", []sr.SubjectSchema{created})(client.AllSchemas(sr.WithParams(ctx, sr.LatestOnly)))

	// References.
	customer := avroRecord("Customer", `{"name":"address","type":"Address"}`)
	customer.References = []sr.SchemaReference{{Name: "Address", Subject: "address", Version: 1}}
	answers(t, "register a reference to nothing", sr.ErrInvalidSchema)(client.CreateSchema(ctx, "customer", customer))
	answers(t, "register what is referred to", 3)(
		client.RegisterSchema(ctx, "address", avroRecord("Address", `{"name":"city","type":"string"}`), -1, -1))
	user, err := client.CreateSchema(ctx, "customer", customer)
	answers(t, "register with a reference", customer.References)(user.References, err)
	answers(t, "references", []sr.SubjectSchema{user})(client.SchemaReferences(ctx, "address", 1))

	// Compatibility.
	level := client.Compatibility(ctx)[0]
	answers(t, "global level", sr.CompatBackward)(level.Level, level.Err)
	level = client.Compatibility(inherited, subject)[0]
	answers(t, "inherited level", sr.CompatBackward)(level.Level, level.Err)
	level = client.SetCompatibility(ctx, sr.SetCompatibility{Level: sr.CompatFullTransitive}, subject)[0]
	answers(t, "set a level", sr.CompatFullTransitive)(level.Level, level.Err)
	level = client.Compatibility(ctx, subject)[0]
	answers(t, "get a level", sr.CompatFullTransitive)(level.Level, level.Err)
	answers(t, "remove a level", nil)(nil, client.ResetCompatibility(ctx, subject)[0].Err)
	answers(t, "compatible", sr.CheckCompatibilityResult{Is: true})(client.CheckCompatibility(ctx, subject, -1, orderSchema))

	// Modes.
	mode := client.SetMode(ctx, sr.ModeReadOnly, subject)[0]
	answers(t, "set a mode", sr.ModeReadOnly)(mode.Mode, mode.Err)
	answers(t, "remove a mode", nil)(nil, client.ResetMode(ctx, subject)[0].Err)
	mode = client.Mode(inherited, subject)[0]
	answers(t, "inherited mode", sr.ModeReadWrite)(mode.Mode, mode.Err)

	// Delete.
	answers(t, "delete a version", nil)(nil, client.DeleteSchema(ctx, subject, 1, sr.SoftDelete))
	answers(t, "get a deleted version", sr.ErrVersionNotFound)(client.SchemaByVersion(ctx, subject, 1))
	deleted, err := client.SchemaByVersion(sr.WithParams(ctx, sr.ShowDeleted), subject, 1)
	answers(t, "get a deleted version on purpose", 1)(deleted.ID, err)
	answers(t, "delete an unknown subject", sr.ErrSubjectNotFound)(client.DeleteSubject(ctx, "none", sr.SoftDelete))
	answers(t, "delete a subject", []int{1})(client.DeleteSubject(ctx, "customer", sr.SoftDelete))
}

// TestRegistryRefusesLikeConfluents checks the error codes by which users of franz-go's client know what was wrong.
//
//tier:long It runs the schema registry on a real server.
func TestRegistryRefusesLikeConfluents(t *testing.T) {
	tier.In(t, tier.Full, tier.Clients)
	t.Parallel()
	ctx, client := newFranzGoRegistryClient(t, server(t).REST)
	register := func(subject string, s sr.Schema) (any, error) { return client.RegisterSchema(ctx, subject, s, -1, -1) }
	answers(t, "register", 1)(register("orders", orderSchema))
	answers(t, "register a second version", 2)(register("orders", orderWithNoteSchema))
	answers(t, "register for another subject", 1)(register("other", orderSchema))

	answers(t, "register what is incompatible", sr.ErrIncompatibleSchema)(register("orders", orderWithTotalSchema))
	answers(t, "get a version of an unknown subject", sr.ErrSubjectNotFound)(client.SchemaByVersion(ctx, "none", 1))
	for version, name := range map[int]string{-1: "the latest version", -2: "all versions"} {
		verdict, err := client.CheckCompatibility(ctx, "orders", version, orderWithTotalSchema)
		answers(t, "incompatible with "+name, false)(verdict.Is, err)
	}
	explained, err := client.CheckCompatibility(sr.WithParams(ctx, sr.Verbose), "orders", -1, orderWithTotalSchema)
	answers(t, "why it is incompatible", true)(len(explained.Messages) > 0, err)
	answers(t, "compatible with an unknown version", sr.ErrVersionNotFound)(
		client.CheckCompatibility(ctx, "orders", 99, orderSchema))

	answers(t, "level of a subject without one", sr.ErrSubjectLevelCompatibilityNotConfigured)(
		nil, client.Compatibility(ctx, "orders")[0].Err)
	answers(t, "mode of a subject without one", sr.ErrSubjectLevelModeNotConfigured)(nil, client.Mode(ctx, "orders")[0].Err)
	answers(t, "make a subject read-only", nil)(nil, client.SetMode(ctx, sr.ModeReadOnly, "other")[0].Err)
	answers(t, "register in a read-only subject", sr.ErrOperationNotPermitted)(register("other", orderWithNoteSchema))
	answers(t, "remove the mode", nil)(nil, client.ResetMode(ctx, "other")[0].Err)

	answers(t, "delete a version", nil)(nil, client.DeleteSchema(ctx, "orders", 1, sr.SoftDelete))
	answers(t, "delete it again", sr.ErrSchemaVersionSoftDeleted)(nil, client.DeleteSchema(ctx, "orders", 1, sr.SoftDelete))
	answers(t, "delete a living version for good", sr.ErrSchemaVersionNotSoftDeleted)(
		nil, client.DeleteSchema(ctx, "orders", 2, sr.HardDelete))
	answers(t, "delete a living subject for good", sr.ErrSubjectNotSoftDeleted)(
		client.DeleteSubject(ctx, "other", sr.HardDelete))
	answers(t, "delete a subject", []int{1})(client.DeleteSubject(ctx, "other", sr.SoftDelete))
	answers(t, "delete it again", sr.ErrSubjectSoftDeleted)(client.DeleteSubject(ctx, "other", sr.SoftDelete))
	answers(t, "delete it for good", []int{1})(client.DeleteSubject(ctx, "other", sr.HardDelete))
}

// TestContextInTheAddressOfTheRegistry is about contexts as most clients use them: below /contexts/NAME, all calls are about
// that context.
//
//tier:long It runs the schema registry on a real server.
func TestContextInTheAddressOfTheRegistry(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	ctx, client := newFranzGoRegistryClient(t, server(t).REST)
	inLab := sr.InContext(ctx, ".lab")
	answers(t, "register", 1)(client.RegisterSchema(ctx, "orders", orderSchema, -1, -1))

	created, err := client.CreateSchema(inLab, "orders", orderWithNoteSchema)
	answers(t, "register in a context", sr.SubjectSchema{
		Subject: ":.lab:orders",
		Version: 1,
		ID:      1,
		GUID:    created.GUID,
		Schema:  orderWithNoteSchema,
	})(created, err)
	answers(t, "look up", created)(client.LookupSchema(inLab, "orders", orderWithNoteSchema))
	answers(t, "get by version", created)(client.SchemaByVersion(inLab, "orders", 1))
	answers(t, "get by id", orderWithNoteSchema)(client.SchemaByID(inLab, 1))
	answers(t, "get by id in the default context", orderSchema)(client.SchemaByID(ctx, 1))
	answers(t, "subjects", []string{":.lab:orders"})(client.Subjects(inLab))
	answers(t, "subjects of all contexts", []string{"orders", ":.lab:orders"})(client.Subjects(ctx))
	answers(t, "contexts", []string{".", ".lab"})(client.Contexts(ctx))

	answers(t, "make a context read-only", nil)(nil, client.SetMode(inLab, sr.ModeReadOnly)[0].Err)
	answers(t, "register in it", sr.ErrOperationNotPermitted)(client.RegisterSchema(inLab, "new", orderSchema, -1, -1))
	answers(t, "register outside of it", 1)(client.RegisterSchema(ctx, "new", orderSchema, -1, -1))
	answers(t, "make it writable", nil)(nil, client.ResetMode(inLab)[0].Err)

	answers(t, "delete a context with subjects", sr.ErrContextNotEmpty)(nil, client.DeleteContext(ctx, ".lab"))
	answers(t, "delete its subject", []int{1})(client.DeleteSubject(inLab, "orders", sr.SoftDelete))
	answers(t, "delete its subject for good", []int{1})(client.DeleteSubject(inLab, "orders", sr.HardDelete))
	answers(t, "delete the context", nil)(nil, client.DeleteContext(ctx, ".lab"))
	answers(t, "contexts", []string{"."})(client.Contexts(ctx))
}
