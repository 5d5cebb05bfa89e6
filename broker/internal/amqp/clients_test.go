package amqp_test

import (
	"bytes"
	"context"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestClients(t *testing.T) {
	tier.In(t, tier.Clients)
	runClients(t, startBroker(t, t.TempDir()).AMQPAddr())
}

func TestRabbitMQPassesTheSameTests(t *testing.T) {
	tier.In(t, tier.Clients)
	runClients(t, testenv.StartRabbitMQ(t).Addr())
}

func runClients(t *testing.T, address string) {
	testenv.Need(t, "amqp-clients")
	t.Run("amqp091-go", func(t *testing.T) { runScenarios(t, address) })

	installed := filepath.Join(testenv.Cache(), "amqp-clients")
	for name, command := range map[string][]string{
		"pika":   {installed + "/venv/bin/python", "testdata/with_pika.py"},
		"celery": {installed + "/venv/bin/python", "testdata/with_celery.py"},
		"java":   {"java", "-XX:TieredStopAtLevel=1", "-cp", installed + "/lib/*", "testdata/WithJava.java"},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 4*patience)
			defer cancel()
			output, err := exec.CommandContext(ctx, command[0], append(command[1:], urlOf(address))...).CombinedOutput()
			if err != nil || !bytes.Contains(output, []byte("passed")) {
				t.Errorf("%v\n%s", err, output)
			}
		})
	}
}
