package mysql_test

import (
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/connectors/mysql/internal/mysqltest"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestGigabyteTransactionTakesLittleMemory(t *testing.T) {
	tier.In(t, tier.Oracle)
	const rows, updates, maxMB = 1000, 140, 150 // each update logs two images of 4000 bytes for each row

	database := mysqltest.StartServer(t, mysqltest.MySQL)
	session := database.Session(t)
	session.Exec("CREATE DATABASE shop", "CREATE TABLE shop.a (id INT PRIMARY KEY, n INT, v TEXT)")
	insertRows(session, "shop.a", rows, "(%d, 0, REPEAT('x', 4000))")
	penstock := startPenstockFor(t, database, "disabled")
	awaitRecords(t, penstock, rows)

	for i, compression := range []string{"OFF", "ON"} {
		session.Exec("SET binlog_transaction_compression = "+compression, "BEGIN")
		for range updates {
			session.Exec("UPDATE shop.a SET n = n + 1")
		}
		session.Exec("COMMIT")
		awaitRecords(t, penstock, rows+(i+1)*rows*updates)
	}

	plugin, err := exec.Command("pgrep", "-P", strconv.Itoa(penstock.PID()), "-f", "penstock-connector-mysql").Output()
	if err != nil {
		t.Fatal(err)
	}
	status, _ := os.ReadFile("/proc/" + strings.TrimSpace(string(plugin)) + "/status")
	_, peak, _ := strings.Cut(string(status), "VmHWM:")
	var kB int
	if _, err := fmt.Sscan(peak, &kB); err != nil || kB>>10 > maxMB {
		t.Errorf("the plugin took %d MB (%v)", kB>>10, err)
	}
	t.Logf("the plugin took at most %d MB", kB>>10)
}

func awaitRecords(t *testing.T, penstock *testenv.Penstock, count int) {
	admin, err := kadm.NewOptClient(kgo.SeedBrokers(penstock.Broker))
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close()

	testenv.Eventually(t, 5*time.Minute, fmt.Sprint("the topic has ", count, " records"), func() bool {
		ends, _ := admin.ListEndOffsets(t.Context(), "test.shop.a")
		end, _ := ends.Lookup("test.shop.a", 0)
		return end.Offset == int64(count)
	})
}
