package pipelines

import (
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// runWagtail runs a command of testdata/wagtail_site.py on a database.
func runWagtail(db *database, schema string, command ...string) string {
	db.t.Helper()
	python := filepath.Join(testenv.Cache(), "wagtail/bin/python")
	args := append([]string{"testdata/wagtail_site.py", db.url, schema}, command...)
	printed, err := exec.CommandContext(db.t.Context(), python, args...).CombinedOutput()
	if err != nil {
		db.t.Fatalf("wagtail %v: %v\n%s", command, err, printed[max(len(printed)-2000, 0):])
	}
	return string(printed)
}

func TestADjangoApplicationIsMigratedWhileItMoves(t *testing.T) {
	tier.In(t, tier.Oracle)
	testenv.Need(t, "wagtail")
	for kind, keys := range map[string]string{
		postgres: "schema: database",
		mySQL: "schema: full, types: [{from: datetime, to: timestamptz}, {column: '*.translation_key', to: uuid}, " +
			"{column: '*.uuid', to: uuid}]",
	} {
		t.Run(kind, func(t *testing.T) {
			db, copied := newDatabase(t, kind), newDatabase(t, postgres)
			runWagtail(db, db.namespace, "migrate", "auth", "0001")
			p := newPipelineOf(t, db.url, kind, targetIn(copied))
			p.useFile(db, "{name: cms, source: {url: 'SOURCE'}, targets: {new: {url: 'TARGET0', consistency: transactional, "+keys+"}}}")
			p.once()
			p.start()

			runWagtail(db, db.namespace, "migrate")
			expectAll(t, runWagtail(db, db.namespace, "edit", "old"), "pages: old+ old-spare+\n")
			t.Log(p.cutOver(0, db.either("is cut over", isComplete), "--verify", "--allow-missing"))

			if kind == postgres {
				// PostgreSQL prints this condition in another way when it has read it back, as it does after pg_restore.
				var definition string
				must(t, db.QueryRow("SELECT pg_get_indexdef('unique_in_progress_workflow'::regclass)").Scan(&definition))
				db.exec("DROP INDEX unique_in_progress_workflow", definition)
				expectSameDump(db, copied)
			} else { // as docs/pipelines/migration.md advises, since the migration below drops it as a constraint
				copied.exec("ALTER TABLE " + db.namespace + ".wagtailredirects_redirect ADD UNIQUE USING INDEX " +
					"wagtailredirects_redirect_old_path_site_id_783622d7_uniq")
			}
			expectAll(t, runWagtail(copied, db.namespace, "edit", "new"), "pages: old++ new+ new-spare+\n")
			runWagtail(copied, db.namespace, "migrate", "wagtailredirects", "zero")
			runWagtail(copied, db.namespace, "migrate")
		})
	}
}
