package e2e

import (
	"fmt"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/eclipse/paho.golang/paho"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

const oddClientID = "../<b>a+b&c?%2F#"

// serverWithSessions starts a server with two persistent MQTT sessions: that of oddClientID is connected and has a shared
// subscription, and plain is offline with two messages that wait.
func serverWithSessions(t *testing.T) (*testenv.Penstock, shell) {
	s, address := newServer(t), fmt.Sprint("127.0.0.1:", testenv.FreePort())
	s.Args = append(s.Args, "--mqtt-listen", address, "--mqtt-topic-map", "devices/#=>devices,plain/+=>plain")
	s.Start(t)
	sh := newShell(t, s.REST, s.Broker)

	connect := func(id, filter string) net.Conn {
		socket, err := net.Dial("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { socket.Close() })

		client := paho.NewClient(paho.ClientConfig{Conn: socket})
		properties := &paho.ConnectProperties{SessionExpiryInterval: new(uint32(3600))}
		if _, err = client.Connect(t.Context(), &paho.Connect{ClientID: id, Properties: properties}); err == nil {
			_, err = client.Subscribe(t.Context(), &paho.Subscribe{Subscriptions: []paho.SubscribeOptions{{Topic: filter, QoS: 1}}})
		}
		if err != nil {
			t.Fatal(err)
		}
		return socket
	}
	connect(oddClientID, "$share/g/devices/#")
	connect("plain", "plain/7").Close()
	sh.await("mqtt list plain", "offline")
	sh.withInput("7=a\n7=b\n").expect(0, "topic produce plain --key-separator =")
	return s, sh
}

func TestMQTTSessionsAreShownAndEndedOnTheCommandLine(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s, sh := serverWithSessions(t)

	sh.expect(0, "mqtt list --limit 1", oddClientID+" ANONYMOUS connected true 5 127.0.0.1:", "--cursor cGxhaW4AQU5PTllNT1VT")
	sh.expect(0, "mqtt list --limit 1 --cursor cGxhaW4AQU5PTllNT1VT", "plain ANONYMOUS offline")
	sh.await("mqtt show plain -o json", `"waiting": 2`)
	sh.expect(0, "mqtt show plain", "lag: 2", "plain/7 1")
	sh.expect(0, "mqtt show "+oddClientID, "$share/g/devices/# 1 0")
	sh.expect(3, "mqtt show pla", "No MQTT session")
	sh.expect(3, "mqtt show plain --owner ann", `User "ann" has no MQTT session`)

	document := loadOpenAPI(t, s)
	for _, query := range []string{"s", "s?prefix=%FF", "s?prefix=%00&cursor=_w", "?client_id=" + url.QueryEscape(oddClientID)} {
		path := "/api/v1/mqtt/session" + query
		if got := call(t, s, "GET", path, ""); got.code != 200 || document.check("GET", path, got) != nil {
			t.Errorf("%s has got %v: %v", path, got, document.check("GET", path, got))
		}
	}

	sh.expect(2, "mqtt disconnect "+oddClientID, "--yes")
	sh.expect(0, "mqtt disconnect --yes "+oddClientID, "disconnected")
	sh.expect(0, "mqtt list ../", "offline")
	sh.expect(0, "mqtt delete --yes "+oddClientID, "deleted")
	sh.expect(3, "mqtt delete --yes "+oddClientID, "No MQTT session")
}

func TestMQTTSessionsInABrowser(t *testing.T) {
	tier.In(t, tier.Browser)
	testenv.Need(t, "browser")
	s, _ := serverWithSessions(t)
	inBrowser(t, s, "mqtt.test.js")
}

func TestDevicesExampleRunsAsItStands(t *testing.T) {
	tier.In(t, tier.Clients)
	s, es := newServer(t, "elasticsearch"), testenv.SharedElasticsearch(t)
	sh, program := newShell(t, s.REST, s.Broker), filepath.Join(t.TempDir(), "devices")
	local := strings.NewReplacer(
		"bin/penstock ", "", "'", "", "examples/devices/search.yaml", sh.path("search.yaml"),
		"127.0.0.1:1883", fmt.Sprint("127.0.0.1:", testenv.FreePort()), "http://127.0.0.1:9200", es.URL,
	)
	write(t, sh.path("search.yaml"), local.Replace(readFile(t, testenv.Root()+"/examples/devices/search.yaml")))
	commands := strings.Split(local.Replace(strings.Join(commandsOf(t, "examples/devices/README.md"), "\n")), "\n")
	search := func(curl string) (found string) {
		testenv.Eventually(t, time.Minute, curl+" finds a reading", func() bool {
			_, body, _ := es.Do("GET", strings.TrimPrefix(curl, "curl -s "+es.URL), "")
			found = string(body)
			return strings.Contains(found, `"temperature"`)
		})
		return found
	}

	s.Args = append(s.Args, strings.Fields(commands[0])[1:]...)
	s.Start(t)
	goRun := strings.Fields(commands[1])
	build := exec.Command("go", "build", "-C", testenv.Root(), "-trimpath", "-o", program, goRun[2])
	if output, err := build.CombinedOutput(); err != nil {
		t.Fatalf("building the devices: %v\n%s", err, output)
	}
	devices := exec.CommandContext(t.Context(), program, goRun[3:]...)
	devices.Stderr = os.Stderr
	if err := devices.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = devices.Wait() }) // the end of the test kills it

	sh.expect(0, commands[2])
	search(commands[3])
	sh.await(commands[4], "devices/thermostat-7/commands")
	echo, produce, _ := strings.Cut(commands[5], " | ")
	sh.withInput(strings.TrimPrefix(echo, "echo ")+"\n").expect(0, produce)

	if found := search(commands[6]); strings.Count(found, `"thermostat-`) != strings.Count(found, `"thermostat-7"`) {
		t.Errorf("other devices heat too: %s", found)
	}
}
