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

// Each program publishes an event in each mode of its SDK, and gets it back from two webhooks: in the binary and in the
// structured mode. Python's also checks the signatures, with the library of Standard Webhooks.
func TestSDKsPublishAndReceive(t *testing.T) {
	tier.In(t, tier.Clients)
	testenv.Need(t, "cloudevents")
	installed, inGo := filepath.Join(testenv.Cache(), "cloudevents"), filepath.Join(t.TempDir(), "client")
	if output, err := exec.Command("go", "build", "-C", "testdata/go", "-trimpath", "-o", inGo, ".").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	s := startServer(t)

	for name, sdk := range map[string]struct {
		command []string
		modes   string
	}{
		"go":         {[]string{inGo}, "binary structured batch"},
		"python":     {[]string{filepath.Join(installed, "venv/bin/python"), "testdata/client.py"}, "binary structured"},
		"javascript": {[]string{"node", "testdata/client.js"}, "binary structured"},
	} {
		t.Run(name, func(t *testing.T) {
			port := fmt.Sprint(testenv.FreePort())
			hook := `"url": "http://127.0.0.1:` + port + `", "secrets": ["` + secret + `"]`
			s.expect(t, 201, "PUT", "/buses/"+name, "{}")
			s.putRule(t, name, "all", `{"region": ["eu"], "data": {"city": ["Köln"]}}`,
				`{"a": {"webhook": {`+hook+`}}, "b": {"webhook": {`+hook+`, "mode": "structured"}}}`)

			printed, err := os.Create(filepath.Join(t.TempDir(), "printed"))
			must(t, err)
			defer printed.Close()
			args := append(sdk.command[1:], s.REST+"/buses/"+name+"/events", port, secret)
			client := exec.CommandContext(t.Context(), sdk.command[0], args...)
			client.Env = append(os.Environ(), "NODE_PATH="+filepath.Join(installed, "node_modules"), "PYTHONUTF8=1")
			client.Stdout, client.Stderr = printed, t.Output()
			must(t, client.Start())
			t.Cleanup(func() { _ = client.Wait() })

			for mode := range strings.FieldsSeq(sdk.modes) {
				testenv.Eventually(t, patience/3, "the "+mode+" event comes back twice", func() bool {
					text, _ := os.ReadFile(printed.Name())
					return strings.Count(string(text), mode+" eu Köln\n") >= 2
				})
			}
		})
	}
}
