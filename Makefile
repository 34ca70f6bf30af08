# Go and make are enough for most targets; the others say what they need. CONTRIBUTING.md
# describes the tests.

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

# .ci/run replaces this with .ci/gotest.
GOTEST        ?= $(GO) test
# Ends the tests of a package if they hang.
TEST_TIMEOUT  ?= 60m
# Without vet, which takes as long as compiling; make lint runs it.
TEST          := $(GOTEST) -vet=off -timeout $(TEST_TIMEOUT)
SOAK_TEST     := $(GOTEST) -vet=off -timeout 0 -count=1 -v
# How long make soak tests the ring with random faults and collects history before an update, and
# how long it runs each fuzz test.
SOAK          ?= 1h
FUZZ_TIME     ?= 1m
# The commit from which make test-update updates.
LAST_RELEASE  ?= ddd9cfb
# The commit with which make test-race-changed compares the files.
SINCE         ?= HEAD
# Flags of make bench. See go run ./e2e/bench --help.
BENCH_FLAGS   ?=
# A regular expression: make microbench BENCH=Fanout. Naming packages saves linking the others.
BENCH         ?= .
BENCH_IN      ?= ./...
# Flags of the cluster: make cluster CLUSTER=--metrics-server.
CLUSTER       ?=
# How many clusters make test-cluster runs at a time. With more than one per core, kubelets miss their deadlines.
CLUSTERS      ?= $(shell nproc | awk '{ print ($$1 < 4 ? $$1 : 4) }')
# Flags of kubectl rollcall try: make try TRY='--context staging'.
TRY           ?=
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
PLUGIN_PLATFORMS ?= linux/amd64 linux/arm64 darwin/amd64 darwin/arm64 windows/amd64 windows/arm64
# Prefix of the images' names: make images IMAGE_PREFIX=registry.example.com/rollcall/
IMAGE_PREFIX ?=
IMAGE_BUILDER ?= $(shell command -v buildah || command -v docker)

.DEFAULT_GOAL := help
.DELETE_ON_ERROR:
.PHONY: help compile build demo try lint lint-page test test-simulated test-race-changed test-smoke \
	test-race test-fleet test-long test-cluster test-race-rest test-longest test-release test-cluster-rest \
	soak test-outages test-scale test-random test-fuzz test-reproducible test-update bench microbench cluster images release push reference generate clean

help: ## print this
	@awk -F ':.*## ' '/^[a-z0-9-]+:.*## / { printf "  make %-18s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)
	@echo ".ci/run runs the tests in tiers, and installs what they need; see CONTRIBUTING.md."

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

demo: ## run a simulated cluster with a day of history and incidents, until Ctrl-C
	@$(GOBUILD) -v -o bin/rollcall-fleet ./e2e/fleet 2>&1 | $(PROGRESS)
	@$(GOBUILD) -o bin/rollcall-fleet ./e2e/fleet # fails if the first one did
	bin/rollcall-fleet --story

try: ## try Rollcall on the cluster of your kubeconfig without installing it, until Ctrl-C; TRY=--help
	@$(GOBUILD) -v -o bin/kubectl-rollcall ./aggregator/kubectl-rollcall 2>&1 | $(PROGRESS)
	@$(GOBUILD) -o bin/kubectl-rollcall ./aggregator/kubectl-rollcall # fails if the first one did
	bin/kubectl-rollcall try $(TRY)

cluster: ## run a real Kubernetes cluster with Rollcall on this machine, as root, until Ctrl-C; CLUSTER=--help
	cd e2e/cluster && $(GOBUILD) -o ../../bin/rollcall-cluster . && exec ../../bin/rollcall-cluster --tag $(VERSION) $(CLUSTER)

# The gate.

lint: ## check format and code with golangci-lint; the first time it compiles for minutes
	$(GOLANGCI_LINT) run ./...; status=$$?; cd e2e/cluster && $(GOLANGCI_LINT) run ./... && exit $$status

lint-page: ## check the format, style and types of the page's JavaScript; needs the tools of .ci/install
	pkg/web/check/run

# The suffixes _Slow and _Release select the tier of a test, except in e2e/cluster, which is another module.
# packages_of returns the packages of the files that a grep command finds.
SOURCES     := ./agent ./aggregator ./pkg ./e2e ./manifests
list_tests   = grep -rE --include='*_test.go' --exclude-dir=testdata '^func (Test|Fuzz|Example)' $(SOURCES) | grep -v '^\./e2e/cluster/'
packages_of  = $(sort $(dir $(shell $(1) | cut -d : -f 1)))
SHORT_IN     = $(call packages_of, $(list_tests) | grep -vE 'func (TestMain|\w+_Slow|\w+_Release)\b')
SLOW_IN      = $(call packages_of, $(list_tests) | grep -E 'func \w+_Slow\b')
RELEASE_IN   = $(call packages_of, $(list_tests) | grep -E 'func \w+_Release\b')

# Many tests wait, so more run at a time than there are cores.
BUSY_TEST := $(TEST) -p 4 -parallel 4
# These tests of e2e/simulated follow samples, states, scraped series and alerts from a node to a client.
MAIN_JOB  := Test(AnswersAreTrue|HistoryOutlivesItsNode|StatesOutliveAggregatorsDisksAndNodes|ScrapedSeriesOutliveTheirNode|BuiltinAlertsAndProblems)
test: compile ## run the short tests of all packages, but only the main ones of e2e/simulated
	@$(BUSY_TEST) -short $(filter-out ./e2e/simulated/, $(SHORT_IN)); status=$$?; \
		$(BUSY_TEST) -short -run '^$(MAIN_JOB)$$' ./e2e/simulated && exit $$status

test-simulated: ## run the other short tests of e2e/simulated
	$(BUSY_TEST) -short -skip '^$(MAIN_JOB)$$' ./e2e/simulated

# The race detector makes tests much slower, so it runs only where the code or the tests of a package start goroutines.
PRODUCT    := ./agent ./aggregator ./pkg
CONCURRENT  = $(call packages_of, grep -rlE --include='*.go' --exclude-dir=testdata '^\s*go \w|\.Go\b|AfterFunc' $(PRODUCT))
# These tests of such packages mostly compute, and would double the time.
COMPUTING  := Test(BackfillRate|CallersSeeTheirOwn|CopiesConform|CrashesInAHandOver|DigestAfterAnOutage_Slow|EncodingIsKubernetes|EveryMetricInEveryForm|FormatsGiveTheSameResults|FullMailboxDelaysNoOtherRecipient_Slow|HostileBodies|MaxDisk|Metamorphic|RefusedMessagesDelayNoOtherGroup_Slow|StaleMarkers|WebhookGetsTheStartAndEndOfEachAlert)
RACE_TEST  := CGO_ENABLED=1 $(BUSY_TEST) -race
CHANGED     = $(addprefix ./, $(shell git diff --no-renames --name-only $(SINCE) && git ls-files --others --exclude-standard || echo go.mod))
# All packages count as changed if a library has, or if git fails.
TO_RACE     = $(if $(filter ./go.mod, $(CHANGED)),$(CONCURRENT),$(filter $(dir $(CHANGED)), $(CONCURRENT)))
test-race-changed: ## run the race detector on the packages with goroutines that differ from SINCE (HEAD); needs a C compiler
	@echo "packages with goroutines that differ from $(SINCE): $(or $(TO_RACE),none)"
	@$(if $(TO_RACE),$(RACE_TEST) -short -skip '^$(COMPUTING)$$' $(TO_RACE))

test-smoke: ## deploy and query Rollcall on a real cluster, as root
	cd e2e/cluster && $(TEST) -count=1 -run '^TestSmoke$$' .

# The full tier.

# These tests of e2e/simulated have the most concurrency.
RACING := Test(PastStaysOrIsReported|HistoryIsTrueOrReported|Overload|ClientsDisconnect|AggregatorStops|AlertsAreReportedOnceWhateverIsKilled)
test-race: ## run the race detector on all packages with goroutines, and on some simulated fleets; needs a C compiler
	@$(RACE_TEST) -count=1 -short -skip '^$(COMPUTING)$$' $(CONCURRENT); status=$$?; \
		$(RACE_TEST) -count=1 -run '^$(RACING)$$' ./e2e/simulated && exit $$status

# These run in real time, so one package runs at a time. The race detector does not cover the aggregator of
# TestMemoryLimit_Slow, which is a separate process, and would only slow down the demo's day of history.
FLEETS  := ./e2e/fleet/ ./e2e/live/gossip/
UNRACED := Test(Demo|MemoryLimit)_Slow
test-fleet: ## run the tests of the fleet and of gossip, most of them with the race detector
	CGO_ENABLED=1 $(TEST) -count=1 -race -p 1 -parallel 4 -skip '^$(UNRACED)$$|_Release$$' $(FLEETS); status=$$?; \
		$(TEST) -count=1 -run '^$(UNRACED)$$' ./e2e/fleet && exit $$status

# The tests of memory limits run in real time, and so alone.
MEMORY := ./e2e/live/memory/
test-long: ## run the other tests whose names end in _Slow
	@$(BUSY_TEST) -count=1 -run '_Slow$$' $(filter-out $(FLEETS) $(MEMORY), $(SLOW_IN)); status=$$?; \
		$(TEST) -count=1 -run '_Slow$$' $(MEMORY) && exit $$status

# Each of these tests starts its own cluster. The longest come first, so that all lanes end together.
# TestIncident runs alone. It compares scrapes with those of Prometheus, and both time out on a starved API server.
CLUSTER_TESTS      := TestIncident TestRollcall TestMetricsAPI TestAlerts TestRecipes
RARE_CLUSTER_TESTS := TestHelm TestChart TestSmallRecipe TestLongRetention TestAggregatorsReturn TestWithoutAgents TestThroughAPIServer
UPDATE_TESTS       := TestUpdateFromRelease TestUpdateWithHostPath
IN_LANES            = $(MAKE) --no-print-directory --keep-going -j $(CLUSTERS)
test-cluster: ## run the main tests on real clusters, as root; CLUSTERS at a time, by default one per core, up to four
	@+$(IN_LANES) TestIncident; status=$$?; \
		$(IN_LANES) $(filter-out TestIncident, $(CLUSTER_TESTS)) test-cluster-others && exit $$status
.PHONY: $(CLUSTER_TESTS) $(RARE_CLUSTER_TESTS) $(UPDATE_TESTS) test-cluster-others
$(CLUSTER_TESTS) $(RARE_CLUSTER_TESTS) $(UPDATE_TESTS):
	cd e2e/cluster && $(TEST) -count=1 -run '^$@$$' .
test-cluster-others:
	cd e2e/cluster && $(TEST) -count=1 -skip '^($(shell echo TestSmoke $(CLUSTER_TESTS) $(RARE_CLUSTER_TESTS) | tr ' ' '|'))$$' ./...
# These targets name checks that are part of another test.
.PHONY: TestPastStays TestStates TestSources TestScrape TestSilences TestAutoscaling
TestPastStays TestStates TestSources TestScrape: TestIncident
TestSilences: TestAlerts
TestAutoscaling: TestRecipes

# The release tier.

test-race-rest: ## run the race detector on the other simulated fleets, and on the tests that mostly compute
	@$(RACE_TEST) -count=1 -short -skip '^$(RACING)$$' ./e2e/simulated; status=$$?; \
		$(RACE_TEST) -count=1 -run '^$(COMPUTING)$$' $(call packages_of, $(list_tests) | grep -E '^\./(agent|aggregator|pkg)/.*func $(COMPUTING)\b') && exit $$status

test-longest: ## run the tests whose names end in _Release; needs buildah, as root
	@$(BUSY_TEST) -count=1 -run '_Release$$' $(filter-out $(MEMORY), $(RELEASE_IN)); status=$$?; \
		$(TEST) -count=1 -run '_Release$$' $(MEMORY) && exit $$status

test-release: release ## build a release and test it, as root
	VERSION='$(VERSION)' ROLLCALL_DIST=$(CURDIR)/dist $(TEST) -count=1 -run '^TestBuiltFiles_Release$$' ./manifests

test-cluster-rest: ## test Helm and the rarer installations on real clusters, as root; CLUSTERS at a time
	@+$(IN_LANES) $(RARE_CLUSTER_TESTS)

# The tests that take hours.

soak: ## run the six targets below, for hours
	@$(MAKE) --no-print-directory --keep-going -j 1 test-outages test-scale test-random test-fuzz test-reproducible test-update

test-outages: ## test outages of a database and a store in real time, for 35 minutes
	ROLLCALL_SOAK=$(SOAK) $(SOAK_TEST) -run '^TestOutages_Slow$$' ./e2e/fleet

test-scale: ## test 5000 nodes with faults, and gossip with 300 members, for 20 minutes
	ROLLCALL_NODES=$(SCALE_NODES) ROLLCALL_SCALE=$(SCALE_GOSSIP) $(SOAK_TEST) -p 1 -run '^(TestUnderFire|TestScale)$$' ./e2e/fleet ./e2e/live/gossip

test-random: ## test the ring with damaged files, and with random faults for SOAK (1h); then queries of random fleets
	ROLLCALL_SOAK=$(SOAK) $(SOAK_TEST) -run '^(TestDamagedFiles_Slow|TestMetamorphic)$$' ./agent/ring
	$(SOAK_TEST) -run '^TestAnswersAreTrue$$' ./e2e/simulated -seed $$(date +%s) -seeds 200
	$(SOAK_TEST) -run '^TestScrapedResultsAreTrueAndAvailable$$' ./e2e/simulated -seed $$(date +%s) -seeds 20

# go test fuzzes one function at a time.
test-fuzz: ## run each fuzz test for FUZZ_TIME (1m)
	@status=0; for found in $$(grep -rEo --include='*_test.go' --exclude-dir=testdata '^func Fuzz\w+' agent aggregator pkg | sed 's/func //'); do \
		$(SOAK_TEST) -run '^$$' -fuzz "^$${found#*:}\$$" -fuzztime $(FUZZ_TIME) "./$${found%/*}" || status=1; \
	done; exit $$status

test-reproducible: release ## build a release twice, and compare the checksums
	mv dist/SHA256SUMS bin/SHA256SUMS
	@$(MAKE) --no-print-directory release
	diff bin/SHA256SUMS dist/SHA256SUMS

test-update: ## run LAST_RELEASE on a real cluster for SOAK (1h), then update it and roll back, as root
	rm -rf bin/last-release && mkdir -p bin/last-release
	git archive $(LAST_RELEASE) | tar --extract --directory bin/last-release
	@+ROLLCALL_SOAK=$(SOAK) ROLLCALL_LAST_RELEASE=$(CURDIR)/bin/last-release $(IN_LANES) TEST_TIMEOUT=0 $(UPDATE_TESTS)

bench: build ## compare Rollcall with metrics-server, Prometheus and VictoriaMetrics, as root, for about two hours
	$(GO) run ./e2e/bench $(BENCH_FLAGS)

microbench: ## run the Go benchmarks, or those that match BENCH
	$(GO) test -vet=off -timeout $(TEST_TIMEOUT) -run '^$$' -bench '$(BENCH)' -benchmem $(BENCH_IN)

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

push: ## push the images of make release to IMAGE_PREFIX; needs skopeo
	@[ -n "$(IMAGE_PREFIX)" ] || { echo "make push needs IMAGE_PREFIX, such as registry.example.com/rollcall/" >&2; exit 1; }
	@set -e; for name in agent aggregator; do \
		skopeo copy --all oci-archive:dist/rollcall-$$name-$(VERSION).oci.tar docker://$(IMAGE_PREFIX)rollcall-$$name:$(VERSION); \
	done

reference: ## generate docs/reference from the code
	$(GO) test -short -run '^TestReference' ./e2e/deps ./pkg/apiv1 ./pkg/state/kubemetrics ./aggregator/alert/rule ./aggregator/api/prometheus ./aggregator/kubectl-rollcall/kubectl \
		./aggregator/scrape/monitor ./manifests -update

# protoc comes from the system (apt-get install protobuf-compiler), its Go
# plugin from go.mod, so that code and runtime are of the same version.
generate: ## generate Go from pkg/wire/*.proto, and the OpenAPI of metrics.k8s.io
	@command -v protoc >/dev/null || { echo "make generate needs protoc (apt-get install protobuf-compiler)" >&2; exit 1; }
	$(GO) build -o bin/tools/protoc-gen-go google.golang.org/protobuf/cmd/protoc-gen-go
	PATH="$(CURDIR)/bin/tools:$$PATH" $(GO) generate ./pkg/wire
	$(GO) run k8s.io/kube-openapi/cmd/openapi-gen@$$($(GO) list -m -f '{{.Version}}' k8s.io/kube-openapi) \
		--output-dir aggregator/api/metricsapi/openapi --output-pkg github.com/rollcall-metrics/rollcall/aggregator/api/metricsapi/openapi \
		--output-file zz_generated.go --report-filename /dev/null $(OPENAPI_OF)

clean: ## remove everything that was built
	rm -rf bin dist
