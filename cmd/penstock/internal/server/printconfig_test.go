package server

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestThePrintedConfigurationCanBeReadAgain(t *testing.T) {
	file := writeFile(t, "w.properties",
		"group.id=mine\nsasl.jaas.config=secret-1\nproducer.ssl.key.password=secret-2\nnonsense=1\nplugin.path=C:\\\\x\n")
	environment := []string{"PENSTOCK_SESSION_TIMEOUT_MS=20000"}
	s, err := LoadSettings(file, environment, map[string]string{"listeners": "127.0.0.1:1"}, KnownKeys())
	if err != nil {
		t.Fatal(err)
	}

	var printed bytes.Buffer
	if err := s.print(&printed, workerParts); err != nil {
		t.Fatal(err)
	}

	text := printed.String()
	for _, want := range []string{
		"# from " + file + "\ngroup.id=mine\n",
		"# from the environment\nsession.timeout.ms=20000\n",
		"# from a flag\nlisteners=127.0.0.1:1\n",
		"# from a default\nheartbeat.interval.ms=500\n",
		"# from " + file + ", and nothing reads it\nnonsense=1\n",
		"sasl.jaas.config=[hidden]",
		"producer.ssl.key.password=[hidden]",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing in\n%s", want, text)
		}
	}
	if strings.Contains(text, "secret-") || strings.Contains(text, "broker.") {
		t.Errorf("a secret, or a key of a broker, was printed:\n%s", text)
	}

	again, err := LoadSettings(writeFile(t, "again.properties", text), nil, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	if again.values["plugin.path"] != `C:\x` || again.values["group.id"] != "mine" {
		t.Errorf("read again: %v", again.values)
	}
}

func TestPrintConfigStartsNothing(t *testing.T) {
	for _, name := range []string{"server", "broker"} {
		output, err := runCommand(name, "--print-config", "--data-dir", filepath.Join(t.TempDir(), "d"))
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(output, "\nbroker.num.partitions=1\n") {
			t.Errorf("%s printed\n%s", name, output)
		}
	}
}

// unsetSettings removes the variables that a server would take for settings, such as PENSTOCK_CACHE, until the test ends.
func unsetSettings(t *testing.T) {
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, envPrefix) {
			t.Setenv(name, "") // so that the value is restored
			os.Unsetenv(name)
		}
	}
}

func TestPrintConfigMarksOnlyKeysThatNothingReads(t *testing.T) {
	unsetSettings(t)
	file := writeFile(t, "w.properties", "response.http.headers.config=add X-A: b\naccess.control.allow.origin=*\n"+
		"config.providers=env\nconfig.providers.env.class=EnvVarConfigProvider\n")
	t.Setenv("PENSTOCK_CONFIG", file)

	for _, arguments := range [][]string{
		{"broker", "--print-config"},
		{"server", "--print-config"},
		{"server", "--print-config", "--join", "127.0.0.1:1"},
	} {
		output, err := runCommand(arguments...)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(output, "X-A") || strings.Contains(output, "nothing reads it") {
			t.Errorf("%v printed\n%s", arguments, output)
		}
	}

	output, err := runCommand("broker", "--print-config", "--config", writeFile(t, "b.properties", "join=a:1\n"))
	if err != nil || !strings.Contains(output, "nothing reads it\njoin=a:1\n") {
		t.Errorf("a broker, which does not read join, printed\n%s%v", output, err)
	}
}

func TestPrintConfigKnowsTheKeysOfConverters(t *testing.T) {
	unsetSettings(t)
	file := writeFile(t, "w.properties", "value.converter.schemas.enable=false\n")

	output, err := runCommand("worker", "--print-config", "--config", file)

	if err != nil || strings.Contains(output, "nothing reads it") {
		t.Errorf("printed %q, %v", output, err)
	}
}

func TestPrintConfigKeepsAValueOnOneLine(t *testing.T) {
	const line = `ssl.truststore.certificates=first\r\nsecond`

	output, err := runCommand("worker", "--print-config", "--config", writeFile(t, "w.properties", line))

	if err != nil || !strings.Contains(output, line) {
		t.Errorf("printed %q, %v", output, err)
	}
}

func TestPrintedConfigurationKeepsTheConvertersOfTheGroup(t *testing.T) {
	output, err := runCommand("server", "--print-config")

	if err != nil || strings.Contains(output, "\nvalue.converter=") {
		t.Errorf("printed %q, %v", output, err)
	}
}

func TestPrintConfigFailsIfTheStartWould(t *testing.T) {
	for line, want := range map[string]string{
		"value.converter=com.example.My":                      "com.example.My",
		"offset.flush.interval.ms=abc":                        "offset.flush.interval.ms",
		"rest.extension.classes=x.Y":                          "Java classes can't be loaded",
		"config.providers=p\nconfig.providers.p.class=x.Y":    "x.Y",
		"security.protocol=SASL_PLAINTEXT":                    "Kerberos",
		"producer.linger.ms=soon":                             "linger.ms",
		"listeners=https://127.0.0.1:1":                       "listeners has https",
		"listeners=127.0.0.1":                                 "listeners=127.0.0.1",
		"connector.client.config.override.policy=com.example": "com.example",
		"broker.num.partitions=many":                          "num.partitions",
	} {
		command := "worker"
		if strings.HasPrefix(line, "broker.") {
			command = "server"
		}

		_, err := runCommand(command, "--print-config", "--config", writeFile(t, "w.properties", line))

		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: the error is %v", line, err)
		}
	}
}

// runCommand runs penstock with some arguments and returns what it prints.
func runCommand(args ...string) (output string, err error) {
	var out bytes.Buffer
	root := &cobra.Command{Use: "penstock", SilenceUsage: true, SilenceErrors: true}
	root.AddCommand(Commands()...)
	root.SetOut(&out)
	root.SetErr(&out)
	root.SetArgs(args)
	err = root.Execute()
	return out.String(), err
}
