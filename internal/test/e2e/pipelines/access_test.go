package pipelines

import (
	"fmt"
	"net/url"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/testenv/mongotest"
	"github.com/penstockio/penstock/internal/test/tier"
)

func portOf(t *testing.T, address string) int {
	u, err := url.Parse(address)
	must(t, err)
	port, err := strconv.Atoi(u.Port())
	must(t, err)
	return port
}

// behindBastion returns a URL that can only be reached through a tunnel.
func behindBastion(address string) string {
	return strings.Replace(address, "127.0.0.1", testenv.BehindBastion, 1)
}

func sshKeyOf(b *testenv.SSHD) string {
	return fmt.Sprintf("ssh: {host: '%s', user: %s, key_file: %s, known_hosts: %s}", b.Addr(), b.User, b.KeyFile, b.KnownHosts)
}

// useURLs has the pipeline run with a file in which the source and the only target have the same further keys.
func (p *pipeline) useURLs(source, target, keys string) {
	const file = "name: shop\nsource: {url: '%s', %[3]s}\ntargets: {copy: {url: '%[2]s', %[3]s}}"
	p.useFile(&database{}, fmt.Sprintf(file, source, target, keys))
}

// awaitCount waits until a query, in which @ stands for the schema, counts so many rows.
func (g *sqlTarget) awaitCount(text string, want int) {
	g.t.Helper()
	testenv.Eventually(g.t, 2*time.Minute, fmt.Sprintf("%s returns %d", text, want), func() bool {
		var count int
		return g.QueryRow(strings.ReplaceAll(text, "@", g.schema)).Scan(&count) == nil && count == want
	})
}

func TestAPipelineRunsThroughABastionThatIsRestarted(t *testing.T) {
	tier.In(t, tier.Full)
	for sourceKind, targetKind := range map[string]string{mariaDB: postgres, postgres: mariaDB} {
		t.Run(sourceKind, func(t *testing.T) {
			db := newDatabase(t, sourceKind)
			db.exec("CREATE TABLE t (id INT PRIMARY KEY); INSERT INTO t VALUES (1), (2)")
			p, targets := newSQLPipeline(db, targetKind)
			copied := targets[0]
			bastion := testenv.StartBastion(t, portOf(t, db.url), portOf(t, copied.url))
			source, target := behindBastion(db.url), behindBastion(copied.url)

			p.useURLs(source, target, strings.Replace(sshKeyOf(bastion), bastion.KnownHosts, os.DevNull, 1))
			p.expectFailure(bastion.Fingerprint + ", is not known")

			p.useURLs(source, target, sshKeyOf(bastion))
			p.start()
			db.exec("INSERT INTO t VALUES (3)")
			copied.awaitCount("SELECT count(*) FROM @t", 3)

			bastion.Kill()
			db.exec("INSERT INTO t VALUES (4)")
			testenv.Eventually(t, time.Minute, "the output names the bastion", func() bool {
				return strings.Contains(p.output.String(), bastion.Addr()+" is unreachable")
			})
			bastion.Start(t)

			copied.awaitCount("SELECT count(*) FROM @t", 4)
			p.kill()
			p.expectVerified()
		})
	}
}

func TestMongoDBIsReadAndWrittenThroughABastion(t *testing.T) {
	tier.In(t, tier.Oracle)
	server := mongotest.Start(t, mongotest.Options{})
	_, err := server.Client.Database("shop").Collection("t").InsertOne(t.Context(), bson.M{"_id": 1})
	must(t, err)
	bastion, address := testenv.StartBastion(t, portOf(t, server.URI())), behindBastion(server.URI())
	p := newPipelineOf(t, "", mongoDB)
	p.useURLs(address+"/shop?directConnection=true", address+"/copy?directConnection=true", sshKeyOf(bastion))

	p.once()

	if documents := documentsIn(t, server.Client.Database("copy").Collection("t")); len(documents) != 1 {
		t.Errorf("the target has %v, want one document", documents)
	}
}

func TestATokenGoesOnlyToAVerifiedServer(t *testing.T) {
	tier.In(t, tier.Full)
	for _, kind := range []string{mariaDB, postgres} {
		t.Run(kind, func(t *testing.T) {
			db, copyDB := newDatabase(t, kind), newDatabase(t, kind)
			db.exec("CREATE TABLE t (id INT PRIMARY KEY)")
			source, target := startRDS(db), startRDS(copyDB)
			keys := "auth: aws-iam, " + sshKeyOf(testenv.StartBastion(t, source.port, target.port))
			p := newPipelineOf(t, db.url, db.either(mySQL, postgres), targetIn(copyDB))
			p.variables = awsVariables(iamSecretKey)

			p.useURLs(source.bareURL(), target.bareURL(), keys)
			p.expectFailure("a token goes only to a verified server")
			if count := source.tokens.Load(); count > 0 {
				t.Errorf("the source has got %d tokens", count)
			}

			p.useURLs(source.bareURL()+db.either("?ssl-mode=required", "?sslmode=require"), target.bareURL(), keys)
			p.expectFailure("a token goes only to a verified server")
			if source.tokens.Load() == 0 || target.tokens.Load() > 0 {
				t.Errorf("the source has got %d tokens, and the target %d", source.tokens.Load(), target.tokens.Load())
			}
		})
	}
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestEachConnectionLogsInWithANewIAMToken(t *testing.T) {
	tier.In(t, tier.Full)
	for sourceKind, targetKind := range map[string]string{mariaDB: postgres, postgres: mariaDB} {
		t.Run(sourceKind, func(t *testing.T) {
			db, copyDB := newDatabase(t, sourceKind), newDatabase(t, targetKind)
			db.exec("CREATE TABLE t (id INT PRIMARY KEY); INSERT INTO t VALUES (1), (2)")
			copied := &sqlTarget{target: targetIn(copyDB), DB: copyDB.DB, t: t, schema: copyDB.either("", db.namespace+".")}
			source, target := startRDS(db), startRDS(copyDB)
			p := newPipelineOf(t, db.url, db.either(mySQL, postgres), copied.target)
			p.useURLs(source.url(), target.url(), "auth: aws-iam, "+sshKeyOf(testenv.StartBastion(t, source.port, target.port)))
			p.variables = awsVariables("wrong")
			p.expectFailure("rds-db:connect")

			p.variables = append(p.variables, "AWS_SECRET_ACCESS_KEY="+iamSecretKey)
			p.start()
			copied.awaitCount("SELECT count(*) FROM @t", 2)
			for _, server := range []*rdsStandIn{source, target} {
				server.expireTokens()
				server.disconnectAll()
			}
			db.exec("INSERT INTO t VALUES (3)")

			copied.awaitCount("SELECT count(*) FROM @t", 3)
			if text := p.output.String(); strings.Contains(text, "X-Amz-") || strings.Contains(text, iamSecretKey) {
				t.Error("the output has a token or the secret key")
			}
		})
	}
}
