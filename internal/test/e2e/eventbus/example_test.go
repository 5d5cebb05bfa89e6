package eventbus

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:long These tests run the event bus on a real server.

func TestExampleTurnsAChangedRowIntoASignedCall(t *testing.T) {
	tier.In(t, tier.Oracle)
	db := testenv.SharedMariaDB(t)
	db.Exec(t, "CREATE DATABASE shop; CREATE TABLE shop.orders (id INT PRIMARY KEY, customer TEXT, total INT)")
	t.Setenv("MYSQL_PORT", fmt.Sprint(db.Port))
	t.Setenv("WEBHOOK_PORT", fmt.Sprint(testenv.FreePort()))
	t.Setenv("WEBHOOK_SECRET", secret)

	printed, err := os.Create(filepath.Join(t.TempDir(), "calls"))
	must(t, err)
	defer printed.Close()
	receiver := exec.CommandContext(t.Context(), "python3", filepath.Join(testenv.Root(), "examples/bus/receiver.py"))
	receiver.Stdout = printed
	must(t, receiver.Start())
	t.Cleanup(func() { _ = receiver.Wait() })

	s := startServer(t, "mysql")
	db.Exec(t, `INSERT INTO shop.orders VALUES (7, 'Ann "A"', 20)`)
	s.command(t, "", "bus", "apply", "-f", "examples/bus/shop.yaml")
	s.command(t, "", "connector", "apply", "-f", "examples/bus/orders.yaml")
	awaitSteps(t, s, "shop", "0-0", "unmatched")

	db.Exec(t, "UPDATE shop.orders SET total = 250")

	testenv.Eventually(t, patience, "the receiver prints the call", func() bool {
		text, _ := os.ReadFile(printed.Name())
		return string(text) == `{"order": 7, "text": "Ann \"A\" has ordered for 250"}`+"\n"
	})
}

func TestCommandsManageABus(t *testing.T) {
	tier.In(t, tier.Full)
	hook, s := newReceiver(t, nil), startServer(t)
	t.Setenv("WEBHOOK_PORT", hook.URL[strings.LastIndex(hook.URL, ":")+1:])
	t.Setenv("WEBHOOK_SECRET", secret)
	row := event("e1", "row", `{"op": "u", "after": {"id": 7, "customer": "Ann", "total": 250}}`)
	draft := filepath.Join(t.TempDir(), "rule.yaml")
	must(t, os.WriteFile(draft, []byte("pattern: {type: [row], data: {op: [d]}}"), 0o600))
	expect := func(want, input string, args ...string) {
		t.Helper()
		if output := s.command(t, input, append([]string{"bus"}, args...)...); !strings.Contains(output, want) {
			t.Errorf("penstock bus %v lacks %q:\n%s", args, want, output)
		}
	}

	expect("created", "", "apply", "-f", "examples/bus/shop.yaml")
	expect("updated", s.command(t, "", "bus", "get", "shop"), "apply", "-f", "-")
	expect("db.shop.orders", "", "list")
	expect("billing", "", "rules", "shop")
	expect("Ann has ordered for 250", row, "test", "shop", "-")
	expect("do not fit: data.op", row, "test", "shop", "-", "--rule", draft)
	expect("1 published", row, "publish", "shop", "-")
	awaitSteps(t, s, "shop", "e1", "delivered billing")
	expect("delivered", "", "trace", "shop", "e1")
	expect(hook.URL, "", "status", "shop", "large-orders")
	expect("started", "", "replay", "shop", "--from", "1h", "--rule", "large-orders", "--name", "again")
	expect("again", "", "replays", "shop")
	expect("deleted", "", "cancel", "shop", "again")
	expect("registered", "type: object", "register", "shop", "row", "-")
	expect("bus.shop.row", "", "types", "shop")
	expect("[]", "", "dlq", "shop", "-o", "json")
	expect("updated", "name: shop", "apply", "-f", "-", "--prune")
	expect("[]", "", "rules", "shop", "-o", "json")
	expect("deleted", "", "delete", "shop", "--yes")
}
