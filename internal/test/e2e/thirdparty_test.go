package e2e

import (
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

//tier:long These tests run hand-written connectors with real servers.

// thirdPartyServer returns a server that has the plugin in testdata/thirdparty, and the one for files.
func thirdPartyServer(t *testing.T) *testenv.Penstock {
	t.Helper()
	s := newServer(t, "file")
	build := exec.Command("go", "build", "-trimpath", "-o", filepath.Join(s.PluginPath, "penstock-connector-thirdparty"), "./testdata/thirdparty")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("building the plugin: %v\n%s", err, out)
	}
	s.Start(t)
	return s
}

// awaitCondition waits until the condition with a code is as wanted. One that the connector does not have is empty.
func awaitCondition(t *testing.T, s *testenv.Penstock, connector, code string, isWanted func(api.ConditionGroup) bool) {
	t.Helper()
	testenv.Eventually(t, time.Minute, "the condition "+code+" of "+connector+" is as wanted", func() bool {
		status, err := s.Client().Status(t.Context(), connector)
		var found api.ConditionGroup
		if i := slices.IndexFunc(status.Conditions, func(c api.ConditionGroup) bool { return c.Code == code }); i >= 0 {
			found = status.Conditions[i]
		}
		return err == nil && isWanted(found)
	})
}

func isAbsentCondition(c api.ConditionGroup) bool { return c.Code == "" }

func TestTheSinkOfAThirdPartyIsFixedByItsRemedies(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := thirdPartyServer(t)
	sh := newShell(t, s.REST, s.Broker)
	in, out := filepath.Join(s.Dir, "in.txt"), filepath.Join(s.Dir, "out.txt")
	write(t, in, "alpha\namber\nbravo\n")
	s.Create(t, "in", config{"connector.class": "file-source", "file": in, "topic": "lines"})
	s.Create(t, "out", config{"connector.class": "notes", "path": out, "topics": "lines"})

	awaitCondition(t, s, "out", "line-cut", func(c api.ConditionGroup) bool {
		return c.Count == 3 && len(c.Subjects) == 2 && len(c.Tasks) == 1 && c.StoredAt != ""
	})
	sh.expect(1, "connector status out", "line-cut (data-loss), count 3 It concerns: column a; column b",
		"To rebuild the target, run penstock connector fix out line-cut", "To set width=80, run penstock connector fix out too-narrow")
	const series = `penstock_group_conditions{code="line-cut",connector="out",severity="data-loss"} 2`
	if page := call(t, s, http.MethodGet, "/metrics", ""); !strings.Contains(page.body, series) {
		t.Errorf("the metrics lack %s", series)
	}

	sh.expect(0, "connector fix out too-narrow --yes")
	awaitCondition(t, s, "out", "too-narrow", isAbsentCondition)
	sh.expect(0, "connector fix out line-cut --yes --wait 2m")
	awaitCondition(t, s, "out", "line-cut", isAbsentCondition)

	if got := readFile(t, out); got != "alpha\namber\nbravo\n" {
		t.Errorf("the rebuilt file has %q", got)
	}
	sh.expect(3, "connector fix out line-cut --yes", "has no condition")
}

func TestARemedyIsOfferedOnlyToAConnectorThatIsCapableOfIt(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := thirdPartyServer(t)
	sh := newShell(t, s.REST, s.Broker)
	in := filepath.Join(s.Dir, "in.txt")
	write(t, in, "alpha\n")
	sink := config{"connector.class": "notes", "path": filepath.Join(s.Dir, "out.txt"), "topics": "lines", "frozen": "true"}
	s.Create(t, "in", config{"connector.class": "file-source", "file": in, "topic": "lines"})
	s.Create(t, "out", sink)

	awaitCondition(t, s, "out", "line-cut", func(c api.ConditionGroup) bool { return c.StoredAt != "" && c.Remedy == nil })
	sh.expect(4, "connector fix out line-cut --yes", "can't fix")
	sh.expect(4, "connector reload out --yes", "can't be reloaded with these settings (frozen)")

	sink["topics"] = "other"
	info, err := s.Client().PutConfig(t.Context(), "second", sink)
	if err != nil || !strings.Contains(strings.Join(info.Warnings, "\n"), "connector out has the same file") {
		t.Errorf("a sink with the same file has the warnings %q (%v)", info.Warnings, err)
	}

	sh.expect(0, "connector stop out --wait 1m")
	sh.expect(3, "connector acknowledge out --code other")
	awaitCondition(t, s, "out", "line-cut", func(c api.ConditionGroup) bool { return c.StoredAt != "" && len(c.Tasks) == 0 })
	sh.expect(0, "connector acknowledge out --code line-cut")
	awaitCondition(t, s, "out", "line-cut", isAbsentCondition)
}

func TestTheSourceOfAThirdPartyResyncsATable(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := thirdPartyServer(t)
	sh := newShell(t, s.REST, s.Broker)
	sh.expect(0, "topic create shop-requests")
	s.Create(t, "in", config{"connector.class": "feed", "feed": "shop"})
	awaitCondition(t, s, "in", "rows-missed", func(c api.ConditionGroup) bool { return c.StoredAt != "" && c.Remedy != nil })

	sh.expect(0, "connector fix in rows-missed --yes")

	awaitCondition(t, s, "in", "rows-missed", isAbsentCondition)
}
