package e2e

import (
	"context"
	"fmt"
	"maps"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// loginBroker is a broker with a listener for each protocol, and the user shop, who may write to the topic shop. Clients of
// its plain listener are super users.
type loginBroker struct {
	*testenv.Broker
	addresses map[string]string // by protocol
	authority *testenv.Authority
	issuer    *testenv.Issuer
	revoked   testenv.Certificate
}

func startLoginBroker(t *testing.T) *loginBroker {
	t.Helper()
	b := &loginBroker{Broker: testenv.NewBroker(t), authority: testenv.NewAuthority(t), issuer: testenv.NewIssuer(t)}
	b.revoked = b.authority.Issue("shop")
	b.authority.Revoke(b.revoked)

	listeners := "PLAINTEXT://" + b.Addr
	b.addresses = map[string]string{}
	for _, protocol := range []string{"SSL", "SASL_PLAINTEXT", "SASL_SSL"} {
		b.addresses[protocol] = fmt.Sprint("127.0.0.1:", testenv.FreePort())
		listeners += "," + protocol + "://" + b.addresses[protocol]
	}
	settings := b.issuer.Settings("broker.")
	maps.Copy(settings, config{
		"broker.super.users":                        "User:ANONYMOUS",
		"broker.ssl.keystore.location":              b.authority.Issue("broker").File,
		"broker.ssl.truststore.location":            b.authority.File,
		"broker.ssl.principal.mapping.rules":        "RULE:CN=(.*)/$1/",
		"broker.listener.name.ssl.ssl.client.auth":  "required",
		"broker.listener.name.ssl.ssl.crl.location": b.authority.CRLFile,
	})
	var lines string
	for key, value := range settings {
		lines += key + "=" + value + "\n"
	}
	file := filepath.Join(b.Dir, "broker.properties")
	write(t, file, lines)
	b.Args = []string{"--config", file, "--broker-listen", listeners}
	b.Start(t)
	return b
}

func (b *loginBroker) admin(t *testing.T) *kadm.Client {
	t.Helper()
	admin, err := kadm.NewOptClient(kgo.SeedBrokers(b.Addr))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(admin.Close)
	return admin
}

func (b *loginBroker) addShop(t *testing.T) {
	t.Helper()
	admin := b.admin(t)
	_, topicErr := admin.CreateTopic(t.Context(), 1, 1, nil, "shop")
	_, ruleErr := admin.CreateACLs(t.Context(), kadm.NewACLs().Allow("User:shop").AllowHosts("*").Topics("shop").
		Operations(kadm.OpWrite).ResourcePatternType(kadm.ACLPatternLiteral))
	if topicErr != nil || ruleErr != nil {
		t.Fatal(topicErr, ruleErr)
	}

	for _, mechanism := range []kadm.ScramMechanism{kadm.ScramSha256, kadm.ScramSha512} {
		credential := kadm.UpsertSCRAM{User: "shop", Mechanism: mechanism, Iterations: 4096, Password: "shop-secret"}
		if altered, err := admin.AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{credential}); err != nil || !altered.Ok() {
			t.Fatal(altered, err)
		}
	}
}

// loginAttempt is one login of a client program. The program reads a line with these fields, in this order, and with the
// file of the authority at the end. The secret is a password, a token, or the file of a certificate.
type loginAttempt struct {
	address, protocol, mechanism, secret string

	want string // a pattern for what the program prints
}

func (b *loginBroker) attempts() []loginAttempt {
	const (
		refusedPassword = `(?i)invalid (username or password|credentials)`
		refusedToken    = `(?i)invalid_token|authentication ?failed|OAuth`
		refusedTLS      = `(?i)bad.certificate|SslAuthenticationException|broken pipe|connection reset`
	)
	expired := b.issuer.Token("shop", map[string]any{"exp": time.Now().Add(-time.Minute).Unix()})

	attempts := []loginAttempt{
		{b.addresses["SSL"], "SSL", "-", b.authority.Issue("shop").File, "^ok$"},
		{b.addresses["SSL"], "SSL", "-", b.revoked.File, refusedTLS},
	}
	for _, protocol := range []string{"SASL_PLAINTEXT", "SASL_SSL"} {
		add := func(mechanism, secret, want string) {
			attempts = append(attempts, loginAttempt{b.addresses[protocol], protocol, mechanism, secret, want})
		}
		for _, mechanism := range []string{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"} {
			add(mechanism, "shop-secret", "^ok$")
			add(mechanism, "wrong", refusedPassword)
		}
		add("OAUTHBEARER", b.issuer.Token("shop", nil), "^ok$")
		add("OAUTHBEARER", expired, refusedToken)
	}
	return attempts
}

// TestOtherClientsLogIn runs each client with each mechanism, with and without TLS, and with the right and a wrong secret. The
// same for franz-go is in package broker.
func TestOtherClientsLogIn(t *testing.T) {
	tier.In(t, tier.Clients)
	b := startLoginBroker(t)
	b.addShop(t)
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	t.Cleanup(cancel)
	interpreter, err := testenv.Python("confluent_kafka", "kafka")
	if err != nil {
		t.Fatal(err)
	}

	for name, program := range map[string]*exec.Cmd{
		"Java":         testenv.KafkaTool(ctx, t, "testdata/java/Logins.java"),
		"librdkafka":   exec.CommandContext(ctx, interpreter, "testdata/python/logins.py", "confluent"),
		"kafka-python": exec.CommandContext(ctx, interpreter, "testdata/python/logins.py", "kafka-python"),
		"Sarama":       saramaProgram(ctx, t)("logins"),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			attempts := b.attempts()
			var lines, stderr strings.Builder
			for _, a := range attempts {
				fmt.Fprintln(&lines, a.address, a.protocol, a.mechanism, a.secret, b.authority.File)
			}

			program.Stdin, program.Stderr = strings.NewReader(lines.String()), &stderr
			out, err := program.Output()

			outcomes := strings.Split(strings.TrimSpace(string(out)), "\n")
			if err != nil || len(outcomes) != len(attempts) {
				t.Fatalf("%v\n%s\n%s", err, out, stderr.String())
			}
			for i, a := range attempts {
				// kafka-python sometimes reports the end of the connection, and not the refusal just before it.
				if name == "kafka-python" && a.want != "^ok$" {
					a.want += "|socket disconnected"
				}
				if !regexp.MustCompile(a.want).MatchString(outcomes[i]) {
					t.Errorf("%s, %s: %s, want %s", a.protocol, a.mechanism, outcomes[i], a.want)
				}
			}
		})
	}
}

// Debian's kcat has a librdkafka that repeats its nonce.
func TestKcatLogsInWithSCRAM(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	b := startLoginBroker(t)
	b.addShop(t)

	testenv.Kcat(t, []byte("v\n"), "-P", "-t", "shop", "-b", b.addresses["SASL_SSL"], "-X", "security.protocol=SASL_SSL",
		"-X", "ssl.ca.location="+b.authority.File, "-X", "sasl.mechanism=SCRAM-SHA-512",
		"-X", "sasl.username=shop", "-X", "sasl.password=shop-secret")

	ends, err := b.admin(t).ListEndOffsets(t.Context(), "shop")
	if end, _ := ends.Lookup("shop", 0); err != nil || end.Offset != 1 {
		t.Errorf("the topic ends at %d: %v", end.Offset, err)
	}
}

func TestJavaToolsManageRulesPasswordsAndQuotas(t *testing.T) {
	tier.In(t, tier.Clients)
	b := startLoginBroker(t)
	const acls, configs = "org.apache.kafka.tools.AclCommand", "kafka.admin.ConfigCommand"

	for _, step := range []struct{ class, args, want string }{
		{acls, "--add --allow-principal User:ann --consumer --topic shop. --group g --resource-pattern-type prefixed", "Adding ACLs"},
		{acls, "--list --topic shop.orders --resource-pattern-type match", "(principal=User:ann, host=*, operation=READ, permissionType=ALLOW)"},
		{acls, "--remove --force --topic shop. --resource-pattern-type prefixed", ""},
		{acls, "--list", "resourceType=GROUP, name=g, patternType=PREFIXED"},
		{configs, "--alter --user ann --add-config SCRAM-SHA-512=[iterations=8192,password=x]", "Completed updating config for user ann"},
		{configs, "--alter --user ann --add-config producer_byte_rate=1024", "Completed updating config for user ann"},
		{configs, "--describe --entity-type users", "SCRAM-SHA-512=iterations=8192"},
		{configs, "--describe --user ann", "producer_byte_rate=1024.0"},
	} {
		args := append([]string{"--bootstrap-server", b.Addr}, strings.Fields(step.args)...)

		out, err := testenv.KafkaTool(t.Context(), t, step.class, args...).CombinedOutput()

		if err != nil || !strings.Contains(string(out), step.want) {
			t.Errorf("%s: %v\n%s", step.args, err, out)
		}
	}
}
