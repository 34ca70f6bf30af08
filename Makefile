# Go and make are enough for most targets. test-all also needs a C compiler, for the race
# detector; images, release, push, cluster, e2e and generate say what they need.

GO      ?= go
# Building, vetting and testing share these flags, so that each package is compiled only once.
# -trimpath: the same binary wherever it is built.
# -buildvcs=false: VERSION has the commit, and git fails in another user's checkout.
# nomsgpack: leaves out gin's MessagePack, 6 MB of code that nothing uses.
# -dwarf=false: saves a tenth of the time for what the linker leaves out anyway.
export GOFLAGS     := $(GOFLAGS) -trimpath -buildvcs=false -tags=nomsgpack -gcflags=all=-dwarf=false
export CGO_ENABLED := 0
# Shown by --version and in rollcall_build_info.
VERSION ?= $(shell git describe --tags --always --dirty 2>/dev/null || echo dev)
LDFLAGS := -s -w -X main.version=$(VERSION)
# The compiler takes a tenth less time if it collects garbage less often.
COMPILE := GOGC=400 $(GO)
GOBUILD := $(COMPILE) build -ldflags '$(LDFLAGS)'

# For all tests of one package. A test that hangs should end before CI gives up.
TEST_TIMEOUT  ?= 60m
E2E_TIMEOUT   ?= 60m
# A regular expression: make bench BENCH=Fanout. Naming packages saves linking the others.
BENCH         ?= .
BENCH_IN      ?= ./...
BENCH_TIMEOUT ?= 30m
# Flags of make bench-fleet: which rows, and where the figures go. See --help.
BENCH_FLEET   ?= --json docs/bench/fleet.json
SOAK          ?= 1h
# Flags of the cluster: make cluster CLUSTER=--metrics-server.
CLUSTER       ?=
# Virtual nodes with faults, and real members of gossip: as many as two cores can run in real
# time. 300x1,1000x10 adds a run of 1000 with all intervals ten times as long, in two hours.
SCALE_NODES   ?= 5000
SCALE_GOSSIP  ?= 300x1

# Compiled on first use, which takes minutes, and cached by Go. CI has it installed instead.
GOLANGCI_LINT ?= $(GO) run github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.12.2

# The types in answers of metrics.k8s.io.
OPENAPI_OF := k8s.io/metrics/pkg/apis/metrics/v1beta1 k8s.io/apimachinery/pkg/apis/meta/v1 \
	k8s.io/apimachinery/pkg/api/resource k8s.io/apimachinery/pkg/runtime k8s.io/apimachinery/pkg/version

ARCHES ?= amd64 arm64
# For which a release has kubectl rollcall.
PLUGIN_PLATFORMS ?= linux/amd64 linux/arm64
# Prefix of the images' names: make images IMAGE_PREFIX=registry.example.com/rollcall/
IMAGE_PREFIX ?=
IMAGE_BUILDER ?= $(shell command -v buildah || command -v docker)

.DEFAULT_GOAL := help
.DELETE_ON_ERROR:
.PHONY: help compile build demo test test-all test-race test-long test-outages test-scale e2e e2e-rollcall e2e-upgrade e2e-others cluster lint bench bench-agent bench-fleet soak images release test-release push generate clean

help: ## print this
	@awk -F ':.*## ' '/^[a-z0-9-]+:.*## / { printf "  make %-12s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

# go build -v says which packages it compiles, of which there are many the first time;
# PROGRESS counts them.
PROGRESS := awk '/^[^ \#]+$$/ { if (++n == 10) print "compiling, which takes minutes the first time"; \
	if (n % 100 == 0) print "compiled " n " packages"; fflush(); next } { print }'

# As go build does, but without linking programs that nobody runs.
compile:
	@$(COMPILE) list -v -export -f '{{""}}' ./... 2>&1 >/dev/null | $(PROGRESS)

# Always run: Go knows better than make what is up to date.
build: ## build the programs into bin/
	$(GOBUILD) -o bin/rollcall-agent ./agent
	$(GOBUILD) -o bin/rollcall-aggregator ./aggregator
	$(GOBUILD) -o bin/kubectl-rollcall ./aggregator/kubectl-rollcall
	$(GOBUILD) -o bin/rollcall-fleet ./e2e/fleet

# Without inlining, which is a quarter of the time until a newcomer sees anything.
demo: GOBUILD += -gcflags='all=-dwarf=false -l'
demo: ## run a fleet of 3 nodes with an hour of history, until Ctrl-C
	@$(GOBUILD) -v -o bin/rollcall-fleet ./e2e/fleet 2>&1 | $(PROGRESS)
	@$(GOBUILD) -o bin/rollcall-fleet ./e2e/fleet # fails if the first one did
	bin/rollcall-fleet --nodes 3 --aggregators 1 --backfill 1h

# Without vet, which takes as long as compiling; make lint runs it. What takes longest begins
# first, so that nothing is left to wait for in the end, and as most tests wait, there are more
# at a time than cores.
test: compile ## run all tests except slow ones
	$(GO) test -short -vet=off -p 4 -parallel 4 -timeout $(TEST_TIMEOUT) ./e2e/fleet ./...

# The fleet and gossip run first and alone, as nodes have to be in time, and two tests of the fleet
# have it to themselves. Most others wait, so many run at a time. What only takes long, without
# doing more at once, does so without the race detector, which would take it five times as long.
ALONE := ^(TestUnderFire|TestDashboardLive)$$
LONG  := agent/ring|e2e/bench/fleet
test-all: ## run all tests, with the race detector; needs a C compiler
	@CGO_ENABLED=1 $(COMPILE) list -race -v -export -f '{{""}}' ./... 2>&1 >/dev/null | $(PROGRESS)
	CGO_ENABLED=1 $(GO) test -race -vet=off -timeout $(TEST_TIMEOUT) -run '$(ALONE)' ./e2e/fleet
	CGO_ENABLED=1 $(GO) test -race -vet=off -timeout $(TEST_TIMEOUT) -p 1 -parallel 4 -skip '$(ALONE)' ./e2e/fleet ./e2e/gossip
	@$(MAKE) --no-print-directory -j 2 test-race test-long
test-race:
	CGO_ENABLED=1 $(GO) test -race -vet=off -p 4 -parallel 4 -timeout $(TEST_TIMEOUT) $$($(GO) list ./... | grep -vE '/($(LONG)|e2e/fleet|e2e/gossip)$$')
test-long:
	$(GO) test -vet=off -timeout $(TEST_TIMEOUT) $$($(GO) list ./... | grep -E '/($(LONG))$$')
	CGO_ENABLED=1 $(GO) test -race -vet=off -timeout $(TEST_TIMEOUT) -short $$($(GO) list ./... | grep -E '/($(LONG))$$')

test-outages: ## test outages of a database and a store in real time, for 35 minutes
	ROLLCALL_SOAK=$(SOAK) $(GO) test -vet=off -run '^TestOutages$$' -count=1 -timeout $(TEST_TIMEOUT) -v ./e2e/fleet

test-scale: ## test 5000 nodes with faults, and gossip with 300 members, for 20 minutes
	ROLLCALL_NODES=$(SCALE_NODES) $(GO) test -run UnderFire -count=1 -timeout 0 -v ./e2e/fleet
	ROLLCALL_SCALE=$(SCALE_GOSSIP) $(GO) test -run TestScale -count=1 -timeout 0 -v ./e2e/gossip

e2e: ## run the tests on real Kubernetes clusters on this machine, as root, three at a time
	@$(MAKE) --no-print-directory -j 3 $(E2E)

# Clusters mostly wait, so three at a time are no slower; each group takes as long. Each line
# says which one it is from.
# -p 1: with several packages at a time, go test shows nothing until they end.
E2E := e2e-rollcall e2e-upgrade e2e-others
e2e-rollcall: TESTS = -run '^(TestRollcall|TestCluster|TestClusterAgain)$$' .
e2e-upgrade:  TESTS = -run '^(TestUpgrade|TestHelm)$$' .
e2e-others:   TESTS = -skip '^(TestRollcall|TestCluster|TestClusterAgain|TestUpgrade|TestHelm)$$' -p 1 ./...
$(E2E): SHELL := /bin/bash
$(E2E):
	@set -o pipefail; cd e2e/cluster && $(GO) test -count=1 -timeout $(E2E_TIMEOUT) -v $(TESTS) 2>&1 | sed -u 's/^/$(@:e2e-%=%) | /'

cluster: ## run a real Kubernetes cluster with Rollcall on this machine, as root, until Ctrl-C; CLUSTER=--help
	cd e2e/cluster && $(GOBUILD) -o ../../bin/rollcall-cluster . && exec ../../bin/rollcall-cluster --tag $(VERSION) $(CLUSTER)

lint: ## check format and code with golangci-lint; the first time it compiles for minutes
	$(GOLANGCI_LINT) run ./...
	cd e2e/cluster && $(GOLANGCI_LINT) run ./...

bench: ## run the benchmarks, or those that match BENCH
	$(GO) test -vet=off -run '^$$' -bench '$(BENCH)' -benchmem -timeout $(BENCH_TIMEOUT) $(BENCH_IN)

bench-agent: build ## measure an agent on a full node (docs/bench/agent.json), for 30 minutes
	$(GO) run ./e2e/bench --agent bin/rollcall-agent --json docs/bench/agent.json

bench-fleet: build ## measure an aggregator among 5000 nodes (docs/bench/fleet.json), for 40 minutes
	$(GO) run ./e2e/bench/fleet --aggregator bin/rollcall-aggregator $(BENCH_FLEET)

soak: test-outages ## test outages, then the ring with random faults, for SOAK (1h)
	ROLLCALL_SOAK=$(SOAK) $(GO) test -run Metamorphic -count=1 -timeout 0 -v ./agent/ring

images: ## build the images for amd64 and arm64 with buildah or docker
	@[ -n "$(IMAGE_BUILDER)" ] || { echo "make images needs buildah (apt-get install buildah) or docker" >&2; exit 1; }
	@set -e; for arch in $(ARCHES); do for name in agent aggregator; do \
		echo "rollcall-$$name $(VERSION) for $$arch"; \
		GOOS=linux GOARCH=$$arch $(GOBUILD) -o bin/linux-$$arch/rollcall-$$name ./$$name; \
		$(IMAGE_BUILDER) build --platform linux/$$arch \
			--build-context build=bin/linux-$$arch --build-arg VERSION=$(VERSION) \
			-f Dockerfile.$$name -t $(IMAGE_PREFIX)rollcall-$$name:$(VERSION)-$$arch .; \
	done; done

release: ## build a release into dist/: images, chart, install.yaml, programs; needs buildah
	VERSION='$(VERSION)' IMAGE_PREFIX='$(IMAGE_PREFIX)' ARCHES='$(ARCHES)' PLUGIN_PLATFORMS='$(PLUGIN_PLATFORMS)' .ci/release

test-release: release ## test what make release has built
	VERSION='$(VERSION)' ROLLCALL_DIST=$(CURDIR)/dist $(GO) test -vet=off -count=1 -run '^TestRelease$$' ./manifests

push: ## push the images of make release to IMAGE_PREFIX; needs skopeo
	@[ -n "$(IMAGE_PREFIX)" ] || { echo "make push needs IMAGE_PREFIX, such as registry.example.com/rollcall/" >&2; exit 1; }
	@set -e; for name in agent aggregator; do \
		skopeo copy --all oci-archive:dist/rollcall-$$name-$(VERSION).oci.tar docker://$(IMAGE_PREFIX)rollcall-$$name:$(VERSION); \
	done

# protoc comes from the system (apt-get install protobuf-compiler), its Go
# plugin from go.mod, so that code and runtime are of the same version.
generate: ## generate Go from pkg/wire/*.proto, and the OpenAPI of metrics.k8s.io
	@command -v protoc >/dev/null || { echo "make generate needs protoc (apt-get install protobuf-compiler)" >&2; exit 1; }
	$(GO) build -o bin/tools/protoc-gen-go google.golang.org/protobuf/cmd/protoc-gen-go
	PATH="$(CURDIR)/bin/tools:$$PATH" $(GO) generate ./pkg/wire
	$(GO) run k8s.io/kube-openapi/cmd/openapi-gen@$$($(GO) list -m -f '{{.Version}}' k8s.io/kube-openapi) \
		--output-dir aggregator/metricsapi/openapi --output-pkg github.com/rollcall-metrics/rollcall/aggregator/metricsapi/openapi \
		--output-file zz_generated.go --report-filename /dev/null $(OPENAPI_OF)

clean: ## remove everything that was built
	rm -rf bin dist
