package schemas_test

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/penstockio/penstock/internal/test/kafkatest"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/schemas"
	"github.com/penstockio/penstock/runtime/schemas/registry"
)

var levels = []registry.Level{
	registry.None, registry.Backward, registry.Forward, registry.Full,
	registry.BackwardTransitive, registry.ForwardTransitive, registry.FullTransitive,
}

// isCompatible returns what a registry must say at a level.
func (c change) isCompatible(level registry.Level) bool {
	switch level {
	case registry.Backward:
		return c.Backward
	case registry.Forward:
		return c.Forward
	case registry.Full:
		return c.Backward && c.Forward
	case registry.BackwardTransitive:
		return c.TransitiveBackward
	case registry.ForwardTransitive:
		return c.TransitiveForward
	case registry.FullTransitive:
		return c.TransitiveBackward && c.TransitiveForward
	}
	return true
}

// TestLevelsDecideWhatIsCompared asks the registry about all changes at every level.
func TestLevelsDecideWhatIsCompared(t *testing.T) {
	ours := newRegistry(t)
	for i, c := range readChanges(t) {
		t.Run(c.title(), func(t *testing.T) {
			answers, err := ask(t.Context(), ours, c, fmt.Sprintf("subject-%d", i))
			if err != nil {
				t.Fatal(err)
			}
			for _, level := range levels {
				if answers[level] != c.isCompatible(level) {
					t.Errorf("at level %s the new schema is compatible: want %t, got %t", level, c.isCompatible(level), answers[level])
				}
			}
		})
	}
}

// TestAgainstApicurio asks Apicurio's registry the same, and prints what it answers differently. It fails if no reason for
// that is known. It needs Java and Maven.
func TestAgainstApicurio(t *testing.T) {
	tier.In(t, tier.Oracle)
	theirs := newApicurio(t)

	agreements := map[schemas.Type]int{}
	differences := map[schemas.Type]int{}
	for i, c := range readChanges(t) {
		difference := apicurioDifference(t.Context(), theirs, c, fmt.Sprintf("subject-%d", i))
		switch {
		case difference == "" && c.Apicurio == "":
			agreements[c.schemaType]++
		case difference == "":
			t.Errorf("%s: the answers are the same, although the file says: %s", c.title(), c.Apicurio)
		case c.Apicurio == "":
			t.Errorf("%s: %s, for no known reason", c.title(), difference)
		default:
			differences[c.schemaType]++
			t.Logf("%s: %s. %s", c.title(), difference, c.Apicurio)
		}
	}
	for schemaType := range agreements {
		t.Logf("%s: the same answers at all levels for %d changes, different ones for %d",
			schemaType, agreements[schemaType], differences[schemaType])
	}
}

func TestDifferencesFromApicurioAreDocumented(t *testing.T) {
	document, err := os.ReadFile("DIFFERENCES.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range readChanges(t) {
		if c.Apicurio != "" && !strings.Contains(string(document), "- "+c.Apicurio+"\n") {
			t.Errorf("DIFFERENCES.md does not say: %s", c.Apicurio)
		}
	}
}

// apicurioDifference returns at which levels Apicurio answers something else than what is expected, or "".
func apicurioDifference(ctx context.Context, r apicurio, c change, subject string) string {
	answers, err := ask(ctx, r, c, subject)
	if err != nil {
		return fmt.Sprintf("Apicurio answers with the error %q", err)
	}

	var accepted, refused []string
	for _, level := range levels {
		switch {
		case answers[level] == c.isCompatible(level):
		case answers[level]:
			accepted = append(accepted, string(level))
		default:
			refused = append(refused, string(level))
		}
	}
	var parts []string
	if len(accepted) > 0 {
		parts = append(parts, "Apicurio accepts it at "+strings.Join(accepted, ", "))
	}
	if len(refused) > 0 {
		parts = append(parts, "Apicurio refuses it at "+strings.Join(refused, ", "))
	}
	return strings.Join(parts, "; ")
}

// checker is a registry that can be asked whether a schema may become a version of a subject.
type checker interface {
	register(ctx context.Context, subject string, s schemas.Schema) (version int, err error)
	setLevel(ctx context.Context, subject string, level registry.Level) error
	isCompatible(ctx context.Context, subject string, level registry.Level, s schemas.Schema) (bool, error)
}

// ask registers what comes before the new schema, and returns for each level whether that one is compatible.
func ask(ctx context.Context, r checker, c change, subject string) (map[registry.Level]bool, error) {
	if c.First != "" {
		if _, err := registerAny(ctx, r, subject, schemas.Schema{Type: c.schemaType, Text: c.First}); err != nil {
			return nil, err
		}
	}
	oldSchema, err := withReferences(ctx, r, subject, schemas.Schema{Type: c.schemaType, Text: c.Old}, c.OldUses)
	if err != nil {
		return nil, err
	}
	if _, err := registerAny(ctx, r, subject, oldSchema); err != nil {
		return nil, err
	}
	newSchema, err := withReferences(ctx, r, subject, schemas.Schema{Type: c.schemaType, Text: c.New}, c.NewUses)
	if err != nil {
		return nil, err
	}

	answers := map[registry.Level]bool{}
	for _, level := range levels {
		if answers[level], err = r.isCompatible(ctx, subject, level, newSchema); err != nil {
			return nil, err
		}
	}
	return answers, nil
}

// registerAny registers a schema, whatever the subject has already.
func registerAny(ctx context.Context, r checker, subject string, s schemas.Schema) (version int, err error) {
	if version, err = r.register(ctx, subject, s); err != nil {
		return 0, fmt.Errorf("registering %s: %w", s.Text, err)
	}
	return version, r.setLevel(ctx, subject, registry.None)
}

// withReferences registers the schemas that a schema uses, each in a subject of its own, and returns the schema with
// references to them.
func withReferences(
	ctx context.Context, r checker, subject string, s schemas.Schema, uses map[string]string,
) (schemas.Schema, error) {
	for _, name := range slices.Sorted(maps.Keys(uses)) {
		usedSubject := subject + "-" + name
		version, err := registerAny(ctx, r, usedSubject, schemas.Schema{Type: s.Type, Text: uses[name]})
		if err != nil {
			return s, err
		}
		s.References = append(s.References, schemas.Reference{Name: name, Subject: usedSubject, Version: version})
	}
	return s, nil
}

type ownRegistry struct{ *registry.Registry }

func newRegistry(t *testing.T) ownRegistry {
	_, clients := kafkatest.NewCluster(t)
	r := registry.New(clients, kafka.TopicSpec{Name: registry.DefaultTopic, Replication: 1}, slog.New(slog.DiscardHandler))
	t.Cleanup(r.Close)
	return ownRegistry{r}
}

func (r ownRegistry) register(ctx context.Context, subject string, s schemas.Schema) (version int, err error) {
	registered, err := r.RegisterVersion(ctx, registry.Registration{Subject: subject, Schema: s})
	return registered.Version, err
}

func (r ownRegistry) setLevel(ctx context.Context, subject string, level registry.Level) error {
	_, err := r.SetLevel(ctx, subject, string(level))
	return err
}

func (r ownRegistry) isCompatible(
	ctx context.Context, subject string, level registry.Level, s schemas.Schema,
) (bool, error) {
	if err := r.setLevel(ctx, subject, level); err != nil {
		return false, err
	}
	problems, err := r.CheckCompatibility(ctx, subject, nil, s, false)
	return len(problems) == 0, err
}

type apicurio struct{ *sr.Client }

func newApicurio(t *testing.T) apicurio {
	client, err := sr.NewClient(sr.URLs(testenv.StartApicurio(t)))
	if err != nil {
		t.Fatal(err)
	}
	return apicurio{client}
}

func (a apicurio) register(ctx context.Context, subject string, s schemas.Schema) (version int, err error) {
	wire, err := apicurioSchema(s)
	if err != nil {
		return 0, err
	}
	registered, err := a.CreateSchema(ctx, subject, wire)
	return registered.Version, err
}

// apicurioSchema returns a schema as Apicurio needs it: it takes many JSON Schemas for something else if they do not name
// their draft.
func apicurioSchema(s schemas.Schema) (wire sr.Schema, err error) {
	wire.Schema = s.Text
	if s.Type == schemas.JSON && !strings.Contains(s.Text, `"$schema"`) {
		wire.Schema = `{"$schema":"http://json-schema.org/draft-07/schema#"`
		if s.Text != "{}" {
			wire.Schema += ","
		}
		wire.Schema += strings.TrimPrefix(s.Text, "{")
	}
	for _, r := range s.References {
		wire.References = append(wire.References, sr.SchemaReference(r))
	}
	return wire, wire.Type.UnmarshalText([]byte(s.Type))
}

func (a apicurio) setLevel(ctx context.Context, subject string, level registry.Level) error {
	var wire sr.CompatibilityLevel
	if err := wire.UnmarshalText([]byte(level)); err != nil {
		return err
	}
	return a.SetCompatibility(ctx, sr.SetCompatibility{Level: wire}, subject)[0].Err
}

func (a apicurio) isCompatible(
	ctx context.Context, subject string, level registry.Level, s schemas.Schema,
) (bool, error) {
	if err := a.setLevel(ctx, subject, level); err != nil {
		return false, err
	}
	wire, err := apicurioSchema(s)
	if err != nil {
		return false, err
	}

	version := -1 // the latest
	if strings.HasSuffix(string(level), "_TRANSITIVE") {
		version = -2 // all, which Apicurio would compare at the other levels, too
	}
	answer, err := a.CheckCompatibility(ctx, subject, version, wire)
	return answer.Is, err
}
