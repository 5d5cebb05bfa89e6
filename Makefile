# Penstock. `make help` lists the targets.
SHELL := /bin/bash
GO ?= go
VERSION ?= $(shell git describe --tags --always --dirty 2>/dev/null || echo dev)
COMMIT ?= $(shell git rev-parse HEAD 2>/dev/null)
PLUGINS := file mysql postgres elasticsearch lake jdbc java datagen
JAVA_LIBRARIES := bin/plugins/penstock-connector-java-libraries
# The Iceberg plugin is a module of its own, which takes minutes to compile. With these flags, its build, its tests and
# its lint share one compilation.
IN_ICEBERG := cd connectors/iceberg && CGO_ENABLED=0 GOFLAGS=-trimpath
GOBUILD := CGO_ENABLED=0 $(GO) build -trimpath -ldflags "-s -w -X main.version=$(VERSION) -X main.buildCommit=$(COMMIT)"
# Unit tests of our packages run with the race detector; the suites in internal/e2e start real servers and run without.
# Those wait more than they compute, so four run at a time.
PACKAGES = $(filter-out $(SEQUENTIAL_PACKAGES),$(shell $(GO) list ./... | grep -v /internal/e2e))

# These mostly compute in one goroutine, or go through long lists of cases. The race detector makes them several times slower,
# so only make chaos runs them with it.
SEQUENTIAL_PACKAGES = $(shell $(GO) list ./connect-api/jsonvalue ./connectors/datagen ./connectors/jdbc/... ./deploy ./internal/javaregexp ./runtime/transform/... \
	$(addprefix ./connectors/mysql/internal/,charset oracle schema values) ./connectors/postgres ./connectors/postgres/internal/values \
	$(addprefix ./runtime/convert/,avrorow jsonrow protorow) $(addprefix ./runtime/schemas/,avro jsonschema protobuf))
LONG_TESTS := ^(TestReports|TestAllWorkOfAComparisonCounts|TestLargeSchemasCanBeCompared)$$
LONG_TEST_PACKAGES := ./connectors/mysql ./runtime/schemas

# The packages that exist without tests, too.
NOT_FOR_TEST = '{{if not (or .Standard .ForTest (eq .Name "main"))}}{{.ImportPath}}{{end}}'

.PHONY: help console console-check console-test build build-core build-iceberg java-libraries java-host demo-iceberg iceberg test compile lint unit sequential integration chaos clients oracle bench demo demo-search run fmt proto deps clean

help: ## list the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## /{printf "  %-14s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

build: build-core build-iceberg java-libraries ## build bin/penstock, bin/penstock-acceptance and bin/plugins/*

java-libraries: ## download the jars of Kafka that Java connectors need; that needs no Java
	@mkdir -p bin/plugins/java
	@connectors/java/fetch-libraries.sh $(JAVA_LIBRARIES) || echo "Java connectors will not run until make java-libraries succeeds"

java-host: java-libraries ## compile the Java half of the Java host after a change of it; that needs a JDK
	connectors/java/build-host.sh $(JAVA_LIBRARIES)

build-iceberg: ## only the Iceberg plugin, which takes some minutes the first time
	@echo "building plugin iceberg"
	@cd connectors/iceberg && $(GOBUILD) -o ../../bin/plugins/penstock-connector-iceberg ./plugin

build-core: ## everything but the Iceberg plugin
	$(GOBUILD) -o bin/penstock ./cmd/penstock
	$(GOBUILD) -o bin/ ./connect-api/acceptance/penstock-acceptance
	@mkdir -p bin/plugins
	@for p in $(PLUGINS); do echo "building plugin $$p"; $(GOBUILD) -o bin/plugins/penstock-connector-$$p ./connectors/$$p/plugin || exit 1; done

.PHONY: image deb manifests

image: build ## bin/penstock-image.tar, a container image; that needs no Docker
	@deploy/image.sh bin $(VERSION) bin/penstock-image.tar

deb: build ## bin/penstock.deb, a Debian package
	@deploy/deb.sh bin $(VERSION) bin/penstock.deb

manifests: ## write deploy/kubernetes/penstock.yaml after a change of the chart; that needs helm in the path
	helm template penstock deploy/helm/penstock --namespace penstock > deploy/kubernetes/penstock.yaml

WEB := rest/console/web

$(WEB)/node_modules: $(WEB)/package-lock.json
	cd $(WEB) && npm ci --silent --no-audit --no-fund --ignore-scripts
	@touch $@

console: $(WEB)/node_modules ## build the console after a change of it; that needs Node.js
	cd $(WEB) && npm run --silent format && npm run --silent build

console-check: console ## fail if the committed console is not what its sources give
	@test -z "$$(git status --porcelain rest/console)" || { git status --short rest/console; echo "run make console, and commit"; exit 1; }

console-test: console deps ## try the console in Chromium, against real databases
	@tools/deps.sh browser
	PENSTOCK_BROWSER=1 CGO_ENABLED=0 $(GO) test -trimpath -count 1 -timeout 20m -v -run 'TestConsole' ./internal/e2e

deps: ## install what tests need (apt, Maven, PyPI, npm), into a cache outside the tree
	@tools/deps.sh tests

# The two suites wait more than they compute, so they run side by side. Everything is compiled before, since servers that
# start while the compiler uses all cores can miss the time limits of tests.
test: deps compile ## run all tests: unit tests, most with -race, and suites against real servers (15 minutes or more on two cores)
	@$(MAKE) --no-print-directory -j2 unit integration sequential iceberg

compile: tools/bin/gotestsum ## compile what the tests need, which takes some minutes the first time
	@echo "compiling; the first time this takes some minutes"
	@CGO_ENABLED=1 $(GO) build -race $$(CGO_ENABLED=1 $(GO) list -test -deps -f $(NOT_FOR_TEST) $(PACKAGES))
	@CGO_ENABLED=0 $(GO) build -trimpath $$(CGO_ENABLED=0 $(GO) list -test -deps -f $(NOT_FOR_TEST) ./internal/e2e/... ./cmd/... ./connectors/...)
	@$(IN_ICEBERG) $(GO) build ./...

# By default the race detector maps its own memory anew for each allocation above 32 KiB, which costs many page faults.
unit: export GORACE = atexit_sleep_ms=0 clear_shadow_mmap_threshold=33554432

# go vet is part of make lint.
unit: tools/bin/gotestsum ## unit tests with the race detector
	CGO_ENABLED=1 tools/bin/gotestsum --format pkgname -- -race -vet=off -p 3 -timeout 20m -skip '$(LONG_TESTS)' $(PACKAGES)

sequential: tools/bin/gotestsum ## the unit tests that run without the race detector
	CGO_ENABLED=0 tools/bin/gotestsum --format pkgname -- -trimpath -vet=off -run '$(LONG_TESTS)' $(LONG_TEST_PACKAGES)
	CGO_ENABLED=0 tools/bin/gotestsum --format pkgname -- -trimpath -vet=off $(SEQUENTIAL_PACKAGES)

# They are built with the flags of the binaries that they start, so that each package is compiled only once.
integration: tools/bin/gotestsum ## suites against real servers and killed processes
	CGO_ENABLED=0 tools/bin/gotestsum --format testname -- -trimpath -vet=off -timeout 20m -count 1 -parallel 4 ./internal/e2e/...

iceberg: tools/bin/gotestsum ## tests of the Iceberg plugin; make chaos runs them with the race detector
	$(IN_ICEBERG) ../../tools/bin/gotestsum --format pkgname -- -vet=off ./...

# Random tests begin with the same seed each time in make test, with another in these; testenv.Seed logs it.
chaos clients: export PENSTOCK_TEST_SEED = $(shell date +%s%N)

chaos: ## the suites that kill, at full length: the broker 200 times, and its power, under all kinds of clients, the server under 100,000 rows and their changes, three workers for 10 minutes, then exactly once
	for i in $$(seq 20); do PENSTOCK_TEST_SEED=$$(date +%s%N) $(GO) test -timeout 15m -count 1 -run 'TestRebuil|TestPowerCuts|TestCrashAtEveryStep|AgainstModel' ./broker/store ./broker/txn ./broker/compact ./broker/sharegroup || exit 1; done
	PENSTOCK_KILLS=200 $(GO) test -timeout 15m -count 1 -v -run 'TestKilled$$|TestPowerCut|WaitingFetches|TestShareGroupSurvivesKills' ./broker
	$(GO) test -timeout 15m -count 1 -v -run 'TestChangesKilled|TestBursts|TestManySchemas|TestMetricsAreDocumented' ./internal/e2e
	PENSTOCK_KILLS=100 $(GO) test -timeout 30m -count 1 -v -parallel 4 -run TestReplicaSurvivesKills ./connectors/mysql
	PENSTOCK_KILLS=100 $(GO) test -timeout 30m -count 1 -v -run TestReplicaSurvivesKills ./connectors/postgres
	PENSTOCK_SLOW=1 PENSTOCK_STALL=10m $(GO) test -timeout 20m -count 1 -run ConnectorKeepsItsStream ./connectors/postgres
	PENSTOCK_KILLS=50 $(GO) test -timeout 15m -count 1 -v -run TestSchemasSurviveKills ./internal/e2e
	PENSTOCK_KILLS=50 $(GO) test -timeout 30m -count 1 -v -run TestSinksEqualTheSourceAfterKills ./internal/e2e
	PENSTOCK_KILLS=200 $(GO) test -timeout 30m -count 1 -v -run 'TestExactlyOnceSurvivesKills|TestBatchesEndLike' ./connectors/jdbc/sink
	PENSTOCK_KILLS=100 $(GO) test -timeout 30m -count 1 -v -run TestJDBCSinkSurvivesKills ./internal/e2e
	PENSTOCK_KILLS=100 $(GO) test -timeout 30m -count 1 -v -run TestJDBCSourceSurvivesKills ./internal/e2e
	PENSTOCK_SLOW=1 $(GO) test -timeout 15m -count 1 -v -run TestAClientKeepsItsThroughput ./internal/e2e
	PENSTOCK_SLOW=1 $(GO) test -count 1 -run TestOneUserCannotErase ./rest
	PENSTOCK_SLOW=1 $(GO) test -count 1 -run TestSlowReadersHoldLittleMemory ./broker
	cd connectors/iceberg && $(GO) test -race -timeout 30m -count 1 ./...
	$(GO) test -race -timeout 30m -count 1 $(SEQUENTIAL_PACKAGES) $(LONG_TEST_PACKAGES)
	PENSTOCK_CHAOS=10m $(GO) test -timeout 35m -count 1 -v -run TestWorkersChaos ./internal/e2e

clients: ## only the suites of other clients and tools on the broker, with more records than in make test, and another random script beside Kafka
	PENSTOCK_SLOW=1 $(GO) test -timeout 15m -count 1 -v -run 'AgainstK' ./broker
	PENSTOCK_SLOW=1 $(GO) test -timeout 15m -count 1 -v -run 'TestOtherClientsLogIn|TestJavaToolsManage' ./internal/e2e
	PENSTOCK_SLOW=1 $(GO) test -timeout 15m -count 1 -v -run 'TestGrowthSkips|TestSinkTaskStartsAfterPartitions' ./internal/e2e
	PENSTOCK_SLOW=1 $(GO) test -timeout 15m -count 1 -v -run 'TestJavaConnect|TestJavaWorkerIsRefused|TestJavaShareConsumer' ./internal/e2e
	KGO_TEST_RECORDS=20000 $(GO) test -timeout 15m -count 1 -v -run 'TestFranzGoOwn|TestClients|TestOtherLanguagesClients|TestJavaTools|TestJavaGroups|TestTakeOverFromJava|TestRegistry|TestOtherClients|TestASinkReadsWhat' ./internal/e2e

oracle: deps ## the slow comparisons: with schemathesis, Apicurio's registry, Kafka Connect and Debezium, which are downloaded at first
	@tools/deps.sh schemathesis
	PENSTOCK_SLOW=1 $(GO) test -count 1 -run TestSchemathesis ./internal/e2e
	PENSTOCK_APICURIO=1 $(GO) test -count 1 -v -run TestAgainstApicurio ./runtime/schemas
	PENSTOCK_SLOW=1 $(GO) test -count 1 -run TestBackupUnderLoad ./broker
	PENSTOCK_SLOW=1 $(GO) test -count 1 -run TestNoSchemaTakesLong ./runtime/schemas/protobuf
	PENSTOCK_SLOW=1 $(GO) test -count 1 -run 'TestCommandLineOnKafkaConnect|TestDoctorFindsThat|TestSnapshotCommand|TestChangedSource|TestTheDocumentedBackup|TestWorkersOnKafkaShare' ./internal/e2e
	PENSTOCK_SLOW=1 $(GO) test -count 1 -timeout 40m ./connectors/mysql/... ./connectors/internal/... ./internal/javaregexp ./cmd/penstock/scaffold ./runtime/transform/...
	PENSTOCK_SLOW=1 $(GO) test -count 1 ./rest/alerts
	PENSTOCK_SLOW=1 $(GO) test -count 1 -parallel 3 -run 'TestAlertsAreProvoked|TestAHealthyPipeline' ./internal/e2e
	@tools/deps.sh postgres
	@tools/deps.sh postgres-versions
	PENSTOCK_SLOW=1 $(GO) test -count 1 -timeout 60m ./connectors/postgres/...
	@tools/deps.sh iceberg
	@tools/deps.sh minio
	$(IN_ICEBERG) PENSTOCK_SLOW=1 $(GO) test -count 1 -run 'PostgreSQL|TenThousand|ManyOpen|ApacheREST|MinIO|JavaReads' -timeout 30m .
	PENSTOCK_SLOW=1 $(GO) test -count 1 -run 'TestSinksKeepLargeValues|TestListOfUnavailable' ./internal/e2e
	PENSTOCK_SLOW=1 $(GO) test -count 1 -run TestTablesEqualThoseOfDebezium ./connectors/jdbc/sink
	PENSTOCK_SLOW=1 $(GO) test -count 1 -run TestJDBCSinkExample ./internal/e2e
	PENSTOCK_SLOW=1 $(GO) test -count 1 ./connectors/jdbc/source
	PENSTOCK_SLOW=1 $(GO) test -count 1 -run TestJDBCSourceExample ./internal/e2e
	@tools/deps.sh opensearch
	PENSTOCK_SLOW=1 $(GO) test -count 1 -run 'TestOpenSearch|TestSmallSecuredServer|TestMemoryIsBoundedWithManyIndices|TestStormOf429|TestStalledServer|TestAReloadWithdraws' ./connectors/elasticsearch
	@tools/deps.sh packages
	PENSTOCK_SLOW=1 $(GO) test -count 1 ./deploy
	@tools/deps.sh vault
	PENSTOCK_SLOW=1 $(GO) test -count 1 -run TestRealVault ./runtime/providers
	@tools/deps.sh minio
	PENSTOCK_SLOW=1 $(GO) test -count 1 -run 'TestMinIO|TestEightHours|TestMemoryOfOpenFiles' ./connectors/lake
	PENSTOCK_SLOW=1 $(GO) test -count 1 -run 'TestReload|TestSkipBrings|TestSinksUseTheAWS' ./internal/e2e
	PENSTOCK_SLOW=1 $(GO) test -count 1 -v -run TestUserAtAllLimits ./internal/e2e
	PENSTOCK_SLOW=1 $(GO) test -count 1 -timeout 20m -v -run WritesTheSameAsInKafkaConnect ./internal/e2e
	$(GO) test -count 1 -v -run TestPublishedConfigurations ./internal/e2e

lint: tools/bin/golangci-lint tools/bin/gofumpt ## gofumpt and golangci-lint
	@files="$$(git ls-files '*.go' | grep -v '\.pb\.go$$' | xargs tools/bin/gofumpt -l)"; \
		test -z "$$files" || { echo "$$files"; echo "run: make fmt"; exit 1; }
	tools/bin/golangci-lint run ./...
	$(IN_ICEBERG) ../../tools/bin/golangci-lint run ./...

fmt: tools/bin/gofumpt ## format the code
	@git ls-files '*.go' | grep -v '\.pb\.go$$' | xargs tools/bin/gofumpt -w

tools/bin/golangci-lint: tools/go.mod
	cd tools && $(GO) build -o bin/golangci-lint github.com/golangci/golangci-lint/v2/cmd/golangci-lint
tools/bin/gotestsum: tools/go.mod
	cd tools && $(GO) build -o bin/gotestsum gotest.tools/gotestsum
tools/bin/gofumpt: tools/go.mod
	cd tools && $(GO) build -o bin/gofumpt mvdan.cc/gofumpt

bench: build deps ## measure, and print ratios against peers
	@bench/run.sh

demo: build-core ## the main job, end to end: MySQL to a lake through the bundled broker
	@tools/deps.sh demo
	@$(GO) run ./examples/demo

demo-search: build-core deps ## the demo with a real Elasticsearch beside the lake
	@DEMO_SEARCH=1 $(GO) run ./examples/demo

demo-iceberg: build ## the demo with Iceberg tables, which DuckDB compares with their source
	@tools/deps.sh demo-iceberg
	@DEMO_ICEBERG=1 $(GO) run ./examples/demo

run: build-core java-libraries ## start the server and stay
	bin/penstock server

proto: ## generate the plugin protocol's code
	connect-api/connectpb/generate.sh

clean: ## remove what was built
	rm -rf bin tools/bin
