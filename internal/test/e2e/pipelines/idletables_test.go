package pipelines

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// From 200 tables on, the sink stops fetching quiet topics, and the source keeps what it has read of the catalog.
func TestIdleTablesGetTheirChanges(t *testing.T) {
	tier.In(t, tier.Full)
	const tables = 210
	db := newDatabase(t, postgres)
	for i := range tables {
		db.exec(fmt.Sprintf("CREATE TABLE t%d (id int PRIMARY KEY, n int); INSERT INTO t%[1]d VALUES (1, 0)", i))
	}
	p, targets := newSQLPipeline(db, postgres)
	p.once()
	p.args = append(p.args, "--log-level", "debug")
	p.start()
	p.awaitStreaming()
	testenv.Eventually(t, 2*time.Minute, "all topics are idle", func() bool {
		return strings.Contains(p.output.String(), fmt.Sprint("idle=", tables))
	})

	db.exec("UPDATE t1 SET n = 1")
	targets[0].awaitCount("SELECT n FROM @t1", 1)
	db.exec("UPDATE t2 SET n = 2; ALTER TABLE t3 ADD w int DEFAULT 3; CREATE TABLE added (id int PRIMARY KEY); INSERT INTO added VALUES (4)")

	targets[0].awaitCount("SELECT n FROM @t2", 2)
	targets[0].awaitCount("SELECT w FROM @t3", 3)
	targets[0].awaitCount("SELECT id FROM @added", 4)
}
