package e2e

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// canary matches each secret of TestNoSecretIsShownOrStored. The rest of its text says where it was planted.
var canary = regexp.MustCompile(`canary-[a-z-]+`)

// canaryServer is a server with users, a provider of each kind, and secrets in its own configuration.
type canaryServer struct {
	*testenv.Penstock
	t       *testing.T
	shell   shell
	secrets string // the folder that providers may read
}

func startCanaryServer(t *testing.T) *canaryServer {
	s := &canaryServer{Penstock: newServer(t, "file", "elasticsearch"), t: t, secrets: t.TempDir()}
	write(t, filepath.Join(s.secrets, "keys.properties"), "password=canary-of-file\n")
	write(t, filepath.Join(s.secrets, "password"), "canary-of-dir")
	write(t, filepath.Join(s.secrets, "admin"), "canary-of-admin")
	s.Env = []string{"CANARY=canary-of-env", "PENSTOCK_BROKER_SSL_KEY_PASSWORD=canary-in-environment"}

	vault := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"data":{"type":"kv","password":"canary-of-vault"}}`) // for the engine, and for the secret
	}))
	t.Cleanup(vault.Close)

	write(t, filepath.Join(s.Dir, "penstock.properties"), `log.level=debug
offset.flush.interval.ms=100
bootstrap.user=admin
bootstrap.password.file=`+s.secrets+`/admin
broker.ssl.keystore.location=`+testenv.NewAuthority(t).Issue("broker").File+`
broker.ssl.keystore.password=canary-of-broker
producer.sasl.jaas.config=M required username="u" password="canary-of-worker";
config.providers=file,dir,env,vault
config.providers.file.class=FileConfigProvider
config.providers.file.param.allowed.paths=`+s.secrets+`
config.providers.dir.class=DirectoryConfigProvider
config.providers.dir.param.allowed.paths=`+s.secrets+`
config.providers.env.class=EnvVarConfigProvider
config.providers.env.param.allowlist.pattern=CANARY
config.providers.vault.class=VaultConfigProvider
config.providers.vault.param.address=`+vault.URL+`
config.providers.vault.param.token=canary-token-of-vault
`)
	s.Args = append(s.Args, "--broker-listen", fmt.Sprintf("SASL_PLAINTEXT://%s,SSL://127.0.0.1:%d", s.Broker, testenv.FreePort()))
	s.Start(t)

	s.shell = newShell(t, s.REST, s.Broker)
	s.shell.expect(0, "context set test --user admin --password-file "+s.secrets+"/admin")
	return s
}

func (s *canaryServer) check(where, text string) {
	s.t.Helper()
	if found := canary.FindString(text); found != "" {
		s.t.Errorf("%s has %s", where, found)
	}
}

// call calls the REST interface as admin, and checks the answer. Its status must be code, unless that is 0.
func (s *canaryServer) call(code int, method, path string, body config) string {
	s.t.Helper()
	content := ""
	if body != nil {
		encoded, _ := json.Marshal(body)
		content = string(encoded)
	}

	login := "Basic " + base64.StdEncoding.EncodeToString([]byte("admin:canary-of-admin"))
	a := call(s.t, s.Penstock, method, path, content, "Authorization", login)
	if code != 0 && a.code != code {
		s.t.Fatalf("%s %s: %d %s, want %d", method, path, a.code, a.body, code)
	}
	s.check(method+" "+path, a.body)
	return a.body
}

func (s *canaryServer) await(path, text string) {
	s.t.Helper()
	testenv.Eventually(s.t, time.Minute, path+" has "+text, func() bool { return strings.Contains(s.call(0, "GET", path, nil), text) })
}

// run runs a command, and checks that it prints a text and no secret.
func (s *canaryServer) run(line, text string) {
	s.t.Helper()
	command := s.shell.command(line)
	command.Env = append(command.Env, s.Env...)
	output, _ := command.CombinedOutput()
	if !strings.Contains(string(output), text) {
		s.t.Errorf("penstock %s did not print %q:\n%s", line, text, output)
	}
	s.check("penstock "+line, string(output))
}

// plantedKeys returns keys that have a secret in each way that a connector can.
func (s *canaryServer) plantedKeys() config {
	return config{
		"some.password":                        "canary-by-name",
		"some.url":                             "https://user:canary-in-url@host/?token=canary-in-query",
		"value.converter.basic.auth.user.info": "user:canary-of-converter",
		"consumer.override.sasl.jaas.config": `org.apache.kafka.common.security.plain.PlainLoginModule required ` +
			`username="u" password="canary-of-override";`,
		"by.file":      "${file:" + s.secrets + "/keys.properties:password}",
		"by.dir":       "before ${dir:" + s.secrets + ":password} after",
		"by.env":       "${env:CANARY}",
		"by.vault":     "https://user:${vault:kv/db:password}@host",
		"mixed.secret": "canary-before${env:CANARY}canary-after",
	}
}

func TestNoSecretIsShownOrStored(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := startCanaryServer(t)
	write(t, s.shell.path("password"), "canary-of-user")
	s.run("user create shop --new-password-file password", "shop")

	s.run("topic create lines", "lines")

	// One sink runs, one writes dead letters, and one fails with an error that quotes its secrets.
	write(t, s.shell.path("in"), "line\n")
	connectors := map[string]config{
		"in":      fileSource(s.shell.path("in"), "lines"),
		"out":     fileSink(s.shell.path("out"), "lines"),
		"letters": fileSink(s.shell.path("letters"), "lines"),
		"failing": fileSink("/none/password=canary-in-path;/${env:CANARY}", "lines"),
	}
	maps.Copy(connectors["letters"], config{
		"value.converter":                   "org.apache.kafka.connect.json.JsonConverter",
		"errors.tolerance":                  "all",
		"errors.deadletterqueue.topic.name": "letters",

		"errors.deadletterqueue.context.headers.enable": "true",
	})
	for name, cfg := range connectors {
		maps.Copy(cfg, s.plantedKeys())
		cfg["name"] = name
		s.call(200, "PUT", "/connector-plugins/"+cfg["connector.class"]+"/config/validate", cfg)
		s.call(201, "PUT", "/connectors/"+name+"/config", cfg)
	}
	s.shell.awaitFile("out", "line\n")
	s.await("/connectors/failing/status", "/none/password=[hidden]")
	s.await("/connectors/letters/offsets", `"kafka_offset":1`)

	// A plugin gets the secret itself. What a server repeats of it is not shown.
	search := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, password, _ := r.BasicAuth()
		w.WriteHeader(http.StatusBadRequest)
		fmt.Fprintf(w, `{"error":{"type":"wrong","reason":"%d bytes: %s"}}`, len(password), password)
	}))
	defer search.Close()
	refused := s.call(0, "PUT", "/connectors/search/config", config{
		"connector.class":     "elasticsearch",
		"topics":              "lines",
		"connection.url":      search.URL,
		"connection.username": "user",
		"connection.password": "canary-of-plugin",
	})
	if want := "16 bytes: [hidden]"; !strings.Contains(refused, want) {
		s.await("/connectors/search/status", want)
	}
	s.call(400, "PATCH", "/connectors/out/config", config{"tasks.max": "password=canary-of-a-mistake"})
	s.call(400, "PATCH", "/connectors/out/config", config{"column.mask.hash.MD5.with.salt.canary-salt": "db.t.c"})

	s.checkThatSavingChangesOnlyWhatDiffers(connectors["out"])
	for name := range connectors {
		for _, path := range []string{"", "/config", "/status", "/tasks", "/tasks-config", "/topics", "/offsets"} {
			s.call(200, "GET", "/connectors/"+name+path, nil)
		}
		s.call(200, "GET", "/api/v1/logs?connector="+name, nil)
	}
	s.call(200, "GET", "/connectors?expand=info&expand=status", nil)
	s.call(200, "GET", "/metrics", nil)
	s.run("doctor", "connector failing")
	s.run("dlq list letters", "lines")
	s.run("user list", "shop")
	s.run("connector get --show-secrets -o yaml", "rest.secrets.plain")
	s.run("server --print-config --config "+s.Dir+"/penstock.properties", "ssl.key.password=[hidden]")

	s.checkTopics()
	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}
	s.check("the log", s.Log())
	s.checkDataDirectory()
}

func (s *canaryServer) checkThatSavingChangesOnlyWhatDiffers(cfg config) {
	changes := func() int { return strings.Count(s.Log(), `msg="connector configuration changed"`) }
	apply := func() {
		encoded, _ := json.Marshal(cfg)
		write(s.t, s.shell.path("out.json"), string(encoded))
		s.run("connector apply -f out.json", "secrets sent")
	}

	var shown config
	if err := json.Unmarshal([]byte(s.call(200, "GET", "/connectors/out/config", nil)), &shown); err != nil {
		s.t.Fatal(err)
	}
	s.call(200, "PUT", "/connectors/out/config", shown)
	apply()
	if changes() != 0 {
		s.t.Error("saving a configuration as it is has changed it")
	}

	cfg["some.password"] = "canary-changed"
	apply()
	if changes() != 1 {
		s.t.Error("apply has not changed a secret")
	}
}

// checkTopics reads all topics, since their files may be compressed.
func (s *canaryServer) checkTopics() {
	login := kgo.SASL(scram.Auth{User: "admin", Pass: "canary-of-admin"}.AsSha512Mechanism())
	all := &tap{cl: client(s.t, s.Penstock, login, kgo.ConsumeRegex(), kgo.ConsumeTopics(".*"), kgo.KeepControlRecords())}

	counts := map[string]int{}
	for _, record := range all.toEnd(s.t) {
		counts[record.Topic]++
		s.check("topic "+record.Topic, fmt.Sprintf("%s %s %s", record.Key, record.Value, record.Headers))
	}
	if counts["connect-configs"] == 0 || counts["connect-access"] == 0 || counts["letters"] == 0 {
		s.t.Errorf("not all topics were read: %v", counts)
	}
}

func (s *canaryServer) checkDataDirectory() {
	hasAuditedSecret := false
	err := filepath.WalkDir(filepath.Join(s.Dir, "data"), func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			content := readFile(s.t, path)
			hasAuditedSecret = hasAuditedSecret || strings.Contains(content, `"secret:vault:kv/db"`)
			s.check(path, content)
		}
		return err
	})
	if err != nil || !hasAuditedSecret {
		s.t.Errorf("the audit log names a secret that was read: %v, error: %v", hasAuditedSecret, err)
	}
}

func TestTheCommandInATraceGivesAConnectorTheRightThatItLacks(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := startCanaryServer(t)
	write(t, s.shell.path("password"), "canary-of-user")
	write(t, s.shell.path("in"), "line\n")
	write(t, s.shell.path("in.properties"), "name=in\nconnector.class=FileStreamSource\ntopic=bank\nerrors.restart.delay.ms=100\nfile="+s.shell.path("in"))
	s.shell.expect(0, "user create shop --new-password-file password")
	s.shell.expect(0, "acl add --allow --user shop --on-connector in --op all")
	const apply = "connector apply -f in.properties --user shop --password-file password"
	s.run(apply, "lacks the right describe on plugin file-source")
	s.shell.expect(0, "acl add --allow --user shop --plugin file-source --op describe")
	s.shell.expect(0, apply)

	const remedy = "acl add --allow --user shop --topic bank --op write"
	s.await("/connectors/in/status", "penstock "+remedy)
	s.shell.expect(0, remedy)

	s.await("/connectors/in/topics", "bank")
}
