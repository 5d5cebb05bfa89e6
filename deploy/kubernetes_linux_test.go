package deploy

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// releaseWithOnlyAServer has a chart that runs no pipeline, and no workers on Kafka.
const releaseWithOnlyAServer = "21f591d1"

func TestTheChartOnKubernetes(t *testing.T) {
	tier.In(t, tier.Oracle)
	testenv.Need(t, "kubernetes")
	skipUnlessRoot(t)
	c := &cluster{
		image:      unpackImage(t, "mysql", "iceberg", "elasticsearch"),
		kubeconfig: testenv.StartKubernetes(t),
		store:      testenv.StartMinIO(t, "acme-lake", "acme-state"),
	}
	c.newNamespace(t, "default").shell(`kubectl apply -f deploy/testdata/prometheus-kinds.yaml
		kubectl wait --for=condition=Established --timeout=2m crd --all`)

	t.Run("TheGuide", c.followTheGuide)
	t.Run("ACronJob", c.runACronJob)
	t.Run("WorkersOnKafka", c.runWorkersOnKafka)
	t.Run("AnUpgradedServer", c.upgradeAServer)
}

func startMySQL(t *testing.T) *testenv.MySQL {
	server, err := testenv.StartMySQL()
	check(t, err)
	t.Cleanup(server.Stop)
	return server
}

// startSampleDatabase returns a server with the sample database of the guides, and its URL without a password.
func startSampleDatabase(t *testing.T) (server *testenv.MySQL, url string) {
	server = startMySQL(t)
	run(t, "sh", "-c", fmt.Sprint("mysql -h 127.0.0.1 -u root -P ", server.Port, " < ../examples/guides/shop-mysql.sql"))
	check(t, server.Exec("CREATE USER cdc IDENTIFIED BY 'cdc-secret'", "GRANT SELECT, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO cdc"))
	return server, fmt.Sprintf("mysql://cdc:${env:DB_PASSWORD}@127.0.0.1:%d/shop", server.Port)
}

// expectOrders compares the number of orders that pyiceberg reads in a warehouse.
func (c *cluster) expectOrders(t *testing.T, warehouse string, want int) {
	t.Helper()
	orders, err := testenv.PyIceberg("s3://acme-lake/"+warehouse+"/shop/orders", map[string]string{
		"s3.endpoint":          c.store.URL,
		"s3.region":            "eu-west-1",
		"s3.access-key-id":     c.store.AccessKey,
		"s3.secret-access-key": c.store.SecretKey,
	})
	if err != nil || len(orders.Rows) != want {
		t.Errorf("pyiceberg has read %d of %d orders: %v", len(orders.Rows), want, err)
	}
}

const anotherOrder = "INSERT INTO shop.orders (customer_id, total) VALUES (2, 9.99)"

// fencedBlock has the groups language and code.
var fencedBlock = regexp.MustCompile("(?s)```(\\w+)\n(.*?)```\n")

// followTheGuide runs the commands of the guide. A block of text is what the command before it must print.
func (c *cluster) followTheGuide(t *testing.T) {
	mysql, search := startMySQL(t), testenv.SharedElasticsearch(t)
	n := c.newNamespace(t, "shop", fmt.Sprint(mysql.Port), portOf(search.URL))
	page := strings.NewReplacer(
		"db.example.com", "127.0.0.1", "3306", fmt.Sprint(mysql.Port),
		"elasticsearch+https", "elasticsearch+http", "search.example.com:9200", strings.TrimPrefix(search.URL, "http://"),
	).Replace(readFile(t, "../docs/operation/kubernetes.md"))

	// These commands need a node, so the test does their work.
	const inPod, rollout = "kubectl -n shop exec deploy/shop -- penstock ", "kubectl -n shop rollout status deploy/shop\n"

	var running *runningPod
	blocks := fencedBlock.FindAllStringSubmatch(page, -1)
	for i, block := range blocks {
		language, code := block[1], block[2]
		switch {
		case language == "yaml":
			writeFile(t, filepath.Join(n.folder, "values.yaml"), code)
		case strings.HasPrefix(code, inPod):
			running.expectOutput(t, strings.Split(code, inPod)[1:], blocks[i+1][2])
		case strings.HasSuffix(code, rollout):
			n.shell(strings.TrimSuffix(code, rollout))
			running = n.startPod("pipeline", running)
			running.awaitProbes(t)
		case language == "sh":
			n.shell(code)
		}
	}

	check(t, mysql.Exec(anotherOrder))
	running.expectOutput(t, []string{"pipeline wait shop"}, "caught up")
	c.expectOrders(t, "warehouse", 5)
	for path, want := range map[string]string{
		"/orders/_doc/5":    `"total":"9.99"`,
		"/orders/_settings": `"number_of_shards":"3"`,
	} {
		if _, body, err := search.Do("GET", path, ""); !strings.Contains(string(body), want) {
			t.Errorf("%s lacks %s: %s, %v", path, want, body, err)
		}
	}
	if log := running.log(t); strings.Contains(log, "resync") || strings.Contains(log, "cdc-secret") {
		t.Error("the second pod has resynced a table, or has logged a password")
	}
	strategy, image := n.field("deploy/shop", ".spec.strategy.type"), running.Spec.Containers[0].Image
	if strategy != "Recreate" || !strings.HasSuffix(image, ":v2") {
		t.Errorf("the strategy is %s, and the image %s", strategy, image)
	}
	n.expectOnlyProbesAndMetrics(running)
}

// expectOnlyProbesAndMetrics looks at a pipeline's pod from outside.
func (n *namespace) expectOnlyProbesAndMetrics(p *runningPod) {
	scraped := n.field("servicemonitor/shop", ".spec.endpoints[0].port")
	port := p.port(n.t, n.field("service/shop-metrics", `.spec.ports[?(@.name=="`+scraped+`")].targetPort`))

	if _, metrics := n.network.get(port, "/metrics"); !strings.Contains(metrics, "penstock_pipeline_") {
		n.t.Errorf("the metrics lack those of pipelines: %.500s", metrics)
	}
	if status, _ := n.network.get(port, "/connectors"); status != 404 {
		n.t.Errorf("the port of the probes answers a request of the API with %d", status)
	}
	for _, port := range []int{8083, 9092} {
		if status, body := n.network.get(port, "/"); !strings.Contains(body, "connection refused") {
			n.t.Errorf("port %d is open to others: %d %s", port, status, body)
		}
	}
}

// createWithAccess creates a namespace with the Secret shop and the account penstock, as the guide does.
func (n *namespace) createWithAccess() {
	n.create()
	n.shell(strings.ReplaceAll(`
		kubectl -n NAME create secret generic shop --from-literal=DB_PASSWORD=cdc-secret
		kubectl -n NAME create secret generic penstock --from-literal=password=a-long-password --from-literal=secrets.key="$(openssl rand -base64 32)"
		openssl req -x509 -newkey rsa:3072 -nodes -keyout tls.key -out ca.crt -subj /CN=penstock -addext subjectAltName=DNS:penstock.NAME.svc
		kubectl -n NAME create secret generic penstock-tls --from-file=ca.crt --from-file=tls-combined.pem=<(cat tls.key ca.crt)
		kubectl -n NAME create serviceaccount penstock
		kubectl -n NAME annotate serviceaccount penstock eks.amazonaws.com/role-arn=any`, "NAME", n.name))
}

const accessValues = `
serviceAccountName: penstock
envFrom: [{secretRef: {name: shop}}]
keyIndex: {storage: 1Gi, storageClassName: fast}
serviceMonitor: {enabled: true}
`

// expectKeyIndex fails the test unless Iceberg's index is in the volume of a claim.
func (n *namespace) expectKeyIndex(claim string) {
	n.t.Helper()
	if indexes, err := os.ReadDir(n.claims[claim] + "/penstock/iceberg"); len(indexes) == 0 {
		n.t.Errorf("the claim %s has no index of keys: %v", claim, err)
	}
}

func (c *cluster) runACronJob(t *testing.T) {
	mysql, source := startSampleDatabase(t)
	n := c.newNamespace(t, "cron", fmt.Sprint(mysql.Port))
	n.createWithAccess()
	writeFile(t, n.folder+"/values.yaml", accessValues+fmt.Sprintf(`
pipeline:
  schedule: "*/10 * * * *"
  state: s3://acme-state/cron
  file: {name: shop, source: {url: %q}, targets: {lake: {url: "iceberg+s3://acme-lake/cron"}}, loads: {rows_per_second: 1000000}}
`, source))
	n.shell("helm -n cron install shop deploy/helm/penstock --values values.yaml")
	runJob := func(name string) {
		n.shell("kubectl -n cron create job --from cronjob/shop " + name)
		job := n.startPod("pipeline", nil)
		<-job.done
		job.expectCleanStop(t)
	}

	runJob("first")
	check(t, mysql.Exec("DELETE FROM shop.orders WHERE id > 2", anotherOrder))
	runJob("second")

	c.expectOrders(t, "cron", 3)
	n.expectKeyIndex("shop-key-index")
	if policy := n.field("cronjob/shop", ".spec.concurrencyPolicy"); policy != "Forbid" {
		t.Errorf("the policy for concurrent jobs is %s", policy)
	}
}

const login = " --user admin --password-file /etc/penstock/admin/password"

// kafkaWithLogin are the settings of a Kafka that admits only the user shop.
var kafkaWithLogin = []string{
	"listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
	"inter.broker.listener.name=PLAINTEXT",
	"sasl.enabled.mechanisms=PLAIN",
	"sasl.mechanism.inter.broker.protocol=PLAIN",
	"listener.name.plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required " +
		`username="shop" password="kafka-secret" user_shop="kafka-secret";`,
}

func (c *cluster) runWorkersOnKafka(t *testing.T) {
	mysql, source := startSampleDatabase(t)
	port := portOf(testenv.StartKafka(t, kafkaWithLogin...))
	n := c.newNamespace(t, "kafka", fmt.Sprint(mysql.Port), port)
	n.createWithAccess()
	n.shell("kubectl -n kafka create secret generic kafka --from-literal=username=shop --from-literal=password=kafka-secret")
	writeFile(t, n.folder+"/values.yaml", accessValues+`
kafka: {bootstrapServers: "127.0.0.1:`+port+`", secretName: kafka}
workers: {replicas: 1}
config:
  security.protocol: SASL_PLAINTEXT
  sasl.mechanism: PLAIN
  config.providers: env
  config.providers.env.class: EnvVarConfigProvider
  config.providers.env.param.allowlist.pattern: DB_PASSWORD
`)
	n.shell("helm -n kafka install penstock deploy/helm/penstock --values values.yaml")

	worker := n.startPod("worker", nil)
	worker.awaitProbes(t)
	writeFile(t, worker.volumes["/tmp"]+"/shop.yaml",
		fmt.Sprintf("{name: shop, source: {url: %q}, targets: {lake: {url: 'iceberg+s3://acme-lake/kafka'}}}", source))
	const url = " --url https://penstock.kafka.svc:8443 --ca-file /etc/penstock/certificate/ca.crt"
	worker.await(t, "pipeline list"+url, "needs a login")
	worker.await(t, "pipeline apply -f /tmp/shop.yaml"+url+login, "shop")
	worker.expectOutput(t, []string{"pipeline wait shop" + url + login}, "caught up")
	check(t, mysql.Exec("DELETE FROM shop.orders WHERE id > 2"))
	worker.expectOutput(t, []string{"pipeline wait shop" + url + login}, "caught up")
	worker.expectCleanStop(t)

	c.expectOrders(t, "kafka", 2)
	n.expectKeyIndex(worker.Metadata.Name + "-key-index")
	servers, strategy := n.shell("kubectl -n kafka get statefulset -o name"), n.field("deploy/penstock-workers", ".spec.strategy.type")
	if servers != "" || strategy != "Recreate" {
		t.Errorf("there must be no server, and workers that stop together: %q, %s", servers, strategy)
	}
}

// upgradeAServer installs the chart of a release with all its values. Its pods share a network, so the worker gets another port.
func (c *cluster) upgradeAServer(t *testing.T) {
	released := testenv.CheckOut(t, releaseWithOnlyAServer)
	n := c.newNamespace(t, "upgrade")
	n.createWithAccess()
	n.shell(`kubectl -n upgrade create serviceaccount lake-writer; kubectl -n upgrade create secret generic tls
		kubectl -n upgrade apply -f - <<< '{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: backups},
			spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}'`)
	values := " --values " + released + "/deploy/testdata/all-values.yaml --set env=null,automountServiceAccountToken=false," +
		"workers.replicas=1,workers.config.listeners=http://0.0.0.0:8084"
	n.shell("helm -n upgrade install penstock " + released + "/deploy/helm/penstock" + values)
	server := n.startPod("server", nil)
	server.awaitProbes(t)
	worker := n.startPod("worker", nil)
	for _, p := range []*runningPod{server, worker} {
		writeFile(t, p.volumes["/tmp"]+"/in", "hello\n")
	}
	writeFile(t, worker.volumes["/tmp"]+"/in.yaml", copyingConnectors)
	worker.await(t, "connector list --url http://penstock.upgrade.svc:8083", "needs a login")
	worker.await(t, "connector apply -f /tmp/in.yaml --url http://penstock.upgrade.svc:8084"+login, "created")
	server.await(t, "connector list"+login, "RUNNING")
	server.await(t, "backup first", "/var/backups/penstock/first")
	const objects, contents = "statefulset,deploy,service,configmap,servicemonitor", ".items[*].spec} {.items[*].data"
	before := n.field(objects, contents)

	for _, flags := range []string{" --reuse-values", values} {
		n.shell("helm -n upgrade upgrade penstock deploy/helm/penstock --set tls.enabled=false" + flags)
		if after := n.field(objects, contents); after != before {
			t.Errorf("an upgrade with%s has changed\n%s\ninto\n%s", flags, before, after)
		}
	}

	worker.expectCleanStop(t)
	n.shell("helm -n upgrade upgrade penstock deploy/helm/penstock --reuse-values " +
		"--set keyIndex.storage=1Gi,tls.enabled=true,tls.secretName=penstock-tls")
	n.shell("kubectl -n upgrade delete pod penstock-0 --ignore-not-found") // the controller waits for a pod that is ready
	server = n.startPod("server", server)
	server.awaitProbes(t)
	server.await(t, "connector list --url https://penstock.upgrade.svc:8443 --ca-file /etc/penstock/certificate/ca.crt"+login, "file-source")
	if n.claims["penstock-key-index"] == "" {
		t.Error("the server has no volume for the index of keys")
	}
}
