package mqtt

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// TestClientsTalkWithKafkaClients runs the programs in testdata with each version, transport and kind of login.
//
// A program subscribes to commands/ID with QoS 2, and then publishes a message with each QoS to data/ID. It prints the QoS
// and the payload of three commands, and disconnects. Its environment has ID, VERSION (4 or 5), SCHEME, PORT, the file CA,
// and either PASSWORD of the user fleet, or the file CERT with a certificate and its key.
func TestClientsTalkWithKafkaClients(t *testing.T) {
	tier.In(t, tier.Clients)
	testenv.Need(t, "mqtt-clients")
	authority := testenv.NewAuthority(t)
	p := startForClients(t, authority)
	logins := map[string]string{"password": "PASSWORD=" + fleetPassword, "certificate": "CERT=" + authority.Issue("fleet").File}

	for name, program := range clientPrograms(t) {
		for _, way := range []string{
			"mqtt password", "mqtts password", "mqtts certificate", "ws password", "wss password", "wss certificate",
		} {
			scheme, login, _ := strings.Cut(way, " ")
			if name == "mosquitto" && strings.HasPrefix(scheme, "ws") { // its tools have no WebSocket
				continue
			}
			for _, version := range []string{"4", "5"} {
				id := strings.Join([]string{name, version, scheme, login}, "-")
				t.Run(id, func(t *testing.T) {
					p.talkWith(t, id, program, "VERSION="+version, "SCHEME="+scheme, "CA="+authority.File, logins[login])
				})
			}
		}
	}
}

const fleetPassword = "a-long-password"

// startForClients starts a broker on which only the user fleet may use MQTT. Kafka clients need no login.
func startForClients(t *testing.T, authority *testenv.Authority) *penstock {
	settings, text := filepath.Join(t.TempDir(), "broker.properties"), ""
	for _, line := range []string{
		"keystore.location=" + authority.Issue("broker").File,
		"truststore.location=" + authority.File,
		"client.auth=requested",
		"principal.mapping.rules=RULE:^CN=(.*)$/$1/",
	} {
		text += "broker.listener.name.mqtt.ssl." + line + "\n"
	}
	must(t, os.WriteFile(settings, []byte(text), 0o600))

	p := startPenstock(t, "data/#=>data,commands/+=>commands", "--config", settings)
	p.run(t, "", "user create admin --super --no-password")
	p.run(t, fleetPassword, "user create fleet")
	p.run(t, "", "acl add --allow --user fleet --mqtt-filter # --op read,write")
	p.run(t, "", "acl add --allow --user * --topic data --topic commands --op read,write")
	return p
}

func clientPrograms(t *testing.T) map[string][]string {
	paho := filepath.Join(t.TempDir(), "paho")
	build := exec.Command("go", "build", "-C", "testdata/paho", "-trimpath", "-ldflags=-w", "-o", paho)
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if output, err := build.CombinedOutput(); err != nil {
		t.Fatalf("building testdata/paho: %v\n%s", err, output)
	}

	return map[string][]string{
		"go":        {paho},
		"python":    {filepath.Join(testenv.Cache(), "mqtt-clients/venv/bin/python"), "testdata/client.py"},
		"node":      {testenv.Program(t, "mqtt-clients", "node"), "testdata/client.js"},
		"mosquitto": {"bash", "testdata/mosquitto.sh", filepath.Join(testenv.Cache(), "mosquitto-clients/usr/bin")},
	}
}

// talkWith runs a program. franz-go reads its messages, and sends it commands.
func (p *penstock) talkWith(t *testing.T, id string, program []string, env ...string) {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	kafka, err := kgo.NewClient(kgo.SeedBrokers(p.Addr), kgo.ConsumeTopics("data"), kgo.DefaultProduceTopic("commands"))
	must(t, err)
	defer kafka.Close()
	produce := func(key, qos string) error {
		headers := []kgo.RecordHeader{{Key: "mqtt.q", Value: []byte(qos)}}
		return kafka.ProduceSync(ctx, &kgo.Record{Key: []byte(key), Value: []byte("command-" + qos), Headers: headers}).FirstErr()
	}
	must(t, produce("ready", "0r")) // for mosquitto.sh

	var output, messages []string
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, program[0], program[1:]...)
	modules := filepath.Join(testenv.Cache(), "mqtt-clients/node_modules")
	cmd.Env = append(append(os.Environ(), env...), "ID="+id, fmt.Sprint("PORT=", p.port), "NODE_PATH="+modules)
	cmd.Stderr, cmd.WaitDelay = &stderr, patience
	polling, stopPolling := context.WithCancel(ctx)
	ended := make(chan error, 1)
	go func() {
		printed, err := cmd.Output()
		output = slices.Sorted(strings.Lines(string(printed)))
		stopPolling()
		ended <- err
	}()

	for len(messages) < 3 && polling.Err() == nil {
		for r := range kafka.PollFetches(polling).RecordsAll() {
			if string(r.Key) == "data/"+id {
				messages = append(messages, fmt.Sprintf("%s %s", r.Value, r.Headers))
			}
		}
	}
	for _, qos := range []string{"0", "1", "2"} {
		must(t, produce(id, qos))
	}

	if err := <-ended; err != nil || strings.Join(output, "") != "0 command-0\n1 command-1\n2 command-2\n" {
		t.Errorf("the program has printed %q, and ended with %v\n%s", output, err, &stderr)
	}
	slices.Sort(messages)
	if got := strings.Join(messages, ", "); got != "data-0 [{mqtt.q 0}], data-1 [{mqtt.q 1}], data-2 [{mqtt.q 2}]" {
		t.Errorf("franz-go has read %s", got)
	}
}
