# Penstock. `make help` lists the targets.
SHELL := /bin/bash
GO ?= go
VERSION ?= $(shell git describe --tags --always --dirty 2>/dev/null || echo dev)
COMMIT ?= $(shell git rev-parse HEAD 2>/dev/null)
PREFIX ?= /usr/local
PLATFORMS := linux/amd64 linux/arm64 darwin/amd64 darwin/arm64
# The folder for what is built.
BIN := bin
PLUGINS := file files mysql postgres mongodb redis queues rocketmq clickhouse doris elasticsearch meilisearch lake jdbc http events replicator java datagen
JAVA_LIBRARIES := $(BIN)/plugins/penstock-connector-java-libraries
# With the flags of the binaries, the tests, the linter and the demo compile nothing a second time.
SAME_FLAGS := CGO_ENABLED=0 GOFLAGS="-trimpath -tags=nomsgpack"
# The Iceberg plugin is a module of its own, which takes minutes to compile.
IN_ICEBERG := cd connectors/tableformats && $(SAME_FLAGS)
# The tag leaves out the MessagePack codec of gin, which nothing uses.
GOBUILD := CGO_ENABLED=0 $(GO) build -trimpath -tags nomsgpack -ldflags "-s -w -X main.version=$(VERSION) -X main.buildCommit=$(COMMIT)"
# Tests declare their own tiers; see internal/test/tier. LIST=1 prints the tests of a suite, PART=REGEXP runs only those
# whose line matches, and FRESH=1 forgets the results of an unfinished run.
SUITE = CGO_ENABLED=0 $(GO) run -trimpath ./internal/test/tier/suite
SUITE_FLAGS = -part "$$PART" $(if $(LIST),-list) $(if $(FRESH),-fresh)
override PART := $(value PART)
export PART

# The packages that exist without tests, too.
NOT_FOR_TEST = '{{if not (or .Standard .ForTest (eq .Name "main"))}}{{.ImportPath}}{{end}}'

.PHONY: help console console-check console-test build build-core build-server build-iceberg java-libraries java-host demo-iceberg test test-full race compile compile-race lint chaos clients oracle bench demo demo-search run fmt proto deps clean

help: ## list the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## /{printf "  %-14s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

build: build-core build-iceberg java-libraries ## build bin/penstock, bin/penstock-acceptance and bin/plugins/*

java-libraries: ## download the jars of Kafka that Java connectors need; that needs no Java
	@mkdir -p $(BIN)/plugins/java
	@connectors/java/fetch-libraries.sh $(JAVA_LIBRARIES) || echo "Java connectors will not run until make java-libraries succeeds"

java-host: java-libraries ## compile the Java half of the Java host after a change of it; that needs a JDK
	connectors/java/build-host.sh $(JAVA_LIBRARIES)

build-iceberg: ## only the Iceberg plugin, which takes some minutes the first time
	@echo "building plugin iceberg"
	@cd connectors/tableformats && $(GOBUILD) -o "$(abspath $(BIN))/plugins/" ./cmd/penstock-connector-iceberg

build-core: build-server $(PLUGINS:%=build-plugin-%) ## everything but the Iceberg plugin
	$(GOBUILD) -o $(BIN)/ ./connect-api/acceptance/penstock-acceptance

build-server:
	$(GOBUILD) -o $(BIN)/penstock ./cmd/penstock

.PHONY: build-copy build-plugin-iceberg

build-copy: build-server build-plugin-files build-plugin-lake ## only what a copy between files needs

build-plugin-iceberg: build-iceberg

build-plugin-%:
	@echo "building plugin $*"
	@$(GOBUILD) -o $(BIN)/plugins/ ./connectors/cmd/penstock-connector-$*

.PHONY: install archive archives image deb manifests

install: build ## install the program and its plugins below PREFIX, which is /usr/local by default
	@deploy/install.sh $(BIN) "$(DESTDIR)$(PREFIX)"

archive: build ## bin/penstock-VERSION-OS-ARCH.tar.gz, a release archive for this machine
	@deploy/archive.sh $(BIN) $(VERSION) $(BIN)

archives: java-libraries ## release archives in bin/archives, for each of PLATFORMS; each compiles everything again
	@for platform in $(PLATFORMS); do \
		programs=$(BIN)/archives/$$platform && mkdir -p $$programs/plugins && cp -RL $(JAVA_LIBRARIES) $$programs/plugins/ && \
		GOOS=$${platform%/*} GOARCH=$${platform#*/} $(MAKE) --no-print-directory BIN=$$programs \
			build-server $(PLUGINS:%=build-plugin-%) build-iceberg && \
		deploy/archive.sh $$programs $(VERSION) $(BIN)/archives && rm -r $(BIN)/archives/$${platform%/*} || exit 1; \
	done

image: build ## bin/penstock-image.tar, a container image; that needs no Docker
	@deploy/image.sh $(BIN) $(VERSION) $(BIN)/penstock-image.tar

deb: build ## bin/penstock.deb, a Debian package
	@deploy/deb.sh $(BIN) $(VERSION) $(BIN)/penstock.deb

manifests: ## write deploy/kubernetes/penstock.yaml after a change of the chart; that needs helm in the path
	helm template penstock deploy/helm/penstock --namespace penstock > deploy/kubernetes/penstock.yaml

WEB := rest/internal/console/web

$(WEB)/node_modules: $(WEB)/package-lock.json
	cd $(WEB) && npm ci --silent --no-audit --no-fund --ignore-scripts
	@touch $@

console: $(WEB)/node_modules ## build the console after a change of it; that needs Node.js
	cd $(WEB) && npm run --silent format && npm run --silent build

console-check: console ## fail if the committed console is not what its sources give
	@test -z "$$(git status --porcelain rest/internal/console)" || { git status --short rest/internal/console; echo "run make console, and commit"; exit 1; }

console-test: console deps compile ## try the console in Chromium, against real databases
	@$(SUITE) $(SUITE_FLAGS) $@

deps: ## install what most tests need (apt, Maven, PyPI, npm), into a cache outside the tree
	@tools/deps.sh tests

test: compile ## unit tests, and the main job against real servers
	@tools/deps.sh quick-tests
	@$(SUITE) $(SUITE_FLAGS) $@

test-full: deps compile ## the other tests that CI runs
	@$(SUITE) $(SUITE_FLAGS) $@

race: deps compile compile-race ## the most concurrent packages with the race detector
	@$(SUITE) $(SUITE_FLAGS) $@

chaos: deps compile ## the tests that kill processes, at full length; it continues an unfinished run
	@$(SUITE) $(SUITE_FLAGS) $@

oracle: deps compile ## the comparisons with other software, and other slow tests; it continues an unfinished run
	@$(SUITE) $(SUITE_FLAGS) $@

clients: deps compile ## other Kafka clients and tools, and RocketMQ and MQTT clients, on the broker, at full length; it continues an unfinished run
	@$(SUITE) $(SUITE_FLAGS) $@

.PHONY: matrix

matrix: deps ## the tests of the sources on other versions of MySQL, MariaDB and PostgreSQL, and through PgBouncer
	@tools/matrix.sh "$$PART"

# Servers that start while the compiler uses all cores can miss the time limits of tests.
compile: tools/bin/gotestsum
	@echo "compiling; the first time this takes some minutes"
	@$(SAME_FLAGS) $(GO) build $$($(SAME_FLAGS) $(GO) list -test -deps -f $(NOT_FOR_TEST) ./...)
	@$(IN_ICEBERG) $(GO) build $$(CGO_ENABLED=0 $(GO) list -test -deps -f $(NOT_FOR_TEST) ./...)

# Packages of other modules, such as the examples, are left to go test.
compile-race:
	@echo "compiling with the race detector"
	@packages=$$($(SUITE) -list race | sed -n 's|^race \(.*\)/.*|./\1|p' | sort -u) && \
		packages=$$($(GO) list -e -f '{{if not .Error}}{{.ImportPath}}{{end}}' $$packages) && \
		CGO_ENABLED=1 $(GO) build -race -trimpath -tags nomsgpack $$(CGO_ENABLED=1 $(GO) list -tags nomsgpack -test -deps -f $(NOT_FOR_TEST) $$packages)

lint: tools/bin/golangci-lint tools/bin/gofumpt ## gofumpt and golangci-lint
	@files="$$(git ls-files '*.go' | grep -v '\.pb\.go$$' | xargs tools/bin/gofumpt -l)"; \
		test -z "$$files" || { echo "$$files"; echo "run: make fmt"; exit 1; }
	$(SAME_FLAGS) tools/bin/golangci-lint run ./...
	$(IN_ICEBERG) ../../tools/bin/golangci-lint run ./...

fmt: tools/bin/gofumpt ## format the code
	@git ls-files '*.go' | grep -v '\.pb\.go$$' | xargs tools/bin/gofumpt -w

tools/bin/golangci-lint: tools/go.mod
	cd tools && $(GO) build -o bin/golangci-lint github.com/golangci/golangci-lint/v2/cmd/golangci-lint
tools/bin/gotestsum: tools/go.mod
	cd tools && $(GO) build -o bin/gotestsum gotest.tools/gotestsum
tools/bin/gofumpt: tools/go.mod
	cd tools && $(GO) build -o bin/gofumpt mvdan.cc/gofumpt

bench: build deps ## measure, and print ratios against peers; it continues an unfinished run
	@bench/run.sh $(SUITE_FLAGS)

DEMO_PROGRAMS := build-server build-plugin-mysql build-plugin-lake build-iceberg

demo: $(DEMO_PROGRAMS) $(if $(ELASTICSEARCH_URL)$(DEMO_SEARCH),build-plugin-elasticsearch) ## the main job, end to end: POST /connectors with a pipeline from MariaDB into Iceberg, through schema changes
	@tools/deps.sh demo-iceberg
	@$(SAME_FLAGS) $(GO) run ./examples/demo

demo-search: $(DEMO_PROGRAMS) build-plugin-elasticsearch deps ## the demo with a real Elasticsearch, in which orders are found by the name of their product
	@DEMO_SEARCH=1 $(SAME_FLAGS) $(GO) run ./examples/demo

demo-iceberg: demo

.PHONY: demo-rocketmq

demo-rocketmq: build-server ## RocketMQ's client for Go on the bundled broker: FIFO, delay, transaction and dead letter
	@$(SAME_FLAGS) $(GO) run -C examples/rocketmq ./demo $(abspath $(BIN))/penstock

run: build-core java-libraries ## start the server and stay
	bin/penstock server

proto: ## generate the plugin protocol's code
	internal/plugin/connectpb/generate.sh

clean: ## remove what was built
	rm -rf bin tools/bin
