# The targets of the tests, by tier. The Makefile includes this file, and .ci/run runs the targets as steps.
# make help prints the descriptions that follow ##, and make help-tests prints the descriptions that follow ###.
# TestListedTestsExist in e2e/deps checks the names of the tests, so write each name in full.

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
LAST_RELEASE  ?= 4b8e3ac1
# The commit with which make test-race-changed compares the files.
SINCE         ?= HEAD
# How many clusters make test-cluster runs at a time. With more than one per core, kubelets miss their deadlines.
CLUSTERS      ?= $(shell nproc | awk '{ print ($$1 < 4 ? $$1 : 4) }')
# Virtual nodes with faults, and real members of gossip: as many as two cores can run in real
# time. 300x1,1000x10 adds a run of 1000 with all intervals ten times as long, in two hours.
SCALE_NODES   ?= 5000
SCALE_GOSSIP  ?= 300x1

# Compiled on first use, which takes minutes, and cached by Go. CI has it installed instead.
GOLANGCI_LINT ?= $(GO) run github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.12.2

# The suffixes _Slow and _Release select the tier of a test, except in e2e/cluster, which is another module.
# packages_of returns the packages of the files that a grep command finds.
SOURCES     := ./agent ./aggregator ./pkg ./e2e ./manifests
list_tests   = grep -rE --include='*_test.go' --exclude-dir=testdata '^func (Test|Fuzz|Example)' $(SOURCES) | grep -v '^\./e2e/cluster/'
packages_of  = $(sort $(dir $(shell $(1) | cut -d : -f 1)))
SHORT_IN     = $(call packages_of, $(list_tests) | grep -vE 'func (TestMain|\w+_Slow|\w+_Release)\b')
SLOW_IN      = $(call packages_of, $(list_tests) | grep -E 'func \w+_Slow\b')
RELEASE_IN   = $(call packages_of, $(list_tests) | grep -E 'func \w+_Release\b')

# any_of returns a regular expression that matches each name of a list.
space  := $() $()
any_of  = ($(subst $(space),|,$(strip $(1))))

.PHONY: help-tests compile lint lint-page test test-simulated test-race-changed test-smoke \
	test-race test-fleet test-page test-chart test-long test-cluster test-race-rest test-longest test-release test-cluster-rest \
	soak test-outages test-scale test-random test-fuzz test-reproducible test-update

help-tests: ## print the other targets that check and test
	@awk -F ':.* ### ' '/^[a-z0-9-]+:.* ### / { printf "  make %-18s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

# The gate.

lint: ### check format and code with golangci-lint; the first time it compiles for minutes
	$(GOLANGCI_LINT) run ./...; status=$$?; cd e2e/cluster && $(GOLANGCI_LINT) run ./... && exit $$status

lint-page: ### check the format, style and types of the page's JavaScript; needs the tools of .ci/install
	pkg/web/check/run

# As go build does, but without linking programs that nobody runs.
compile:
	@$(COMPILE) list $(NO_INLINING) -v -export -f '{{""}}' ./... 2>&1 >/dev/null | $(PROGRESS)

# Many tests wait, so more run at a time than there are cores.
BUSY_TEST  := $(TEST) -p 4 -parallel 4
# Most short tests have a small heap and much garbage. They take about a quarter less time if it is collected less often.
SHORT_TEST := GOGC=400 $(BUSY_TEST) -short
# These tests of e2e/simulated follow samples, states, scraped series and alerts from a node to a client, a store
# or an autoscaler.
MAIN_JOB   := TestAnswersAreTrue TestHistoryOutlivesItsNode TestStatesOutliveAggregatorsDisksAndNodes \
	TestScrapedSeriesOutliveTheirNode TestBuiltinAlertsAndProblems TestExportOfDeadNode TestCustomMetrics
test: compile ## run the short tests of all packages, but only the main ones of e2e/simulated
	@$(SHORT_TEST) $(NO_INLINING) $(filter-out ./e2e/simulated/, $(SHORT_IN)); status=$$?; \
		$(SHORT_TEST) $(NO_INLINING) -run '^$(call any_of,$(MAIN_JOB))$$' ./e2e/simulated && exit $$status

test-simulated: ### run the other short tests of e2e/simulated
	$(SHORT_TEST) -skip '^$(call any_of,$(MAIN_JOB))$$' ./e2e/simulated

# The race detector makes tests much slower, so it runs only where the code or the tests of a package start goroutines.
PRODUCT    := ./agent ./aggregator ./pkg
CONCURRENT  = $(call packages_of, grep -rlE --include='*.go' --exclude-dir=testdata '^\s*go \w|\.Go\b|AfterFunc' $(PRODUCT))
# These tests of such packages mostly compute, and would double the time.
COMPUTING  := TestBackfillRate TestCallersSeeOnlySharedSeries TestCallersSeeTheirOwn TestCopiesConform TestCrashesInAHandOver_Slow \
	TestDigestAfterAnOutage_Slow TestEncodingIsKubernetes TestEncodingIsKubernetes_Slow \
	TestEveryMetricInEveryForm TestFormatsGiveTheSameResults TestFullMailboxDelaysNoOtherRecipient_Slow \
	TestHostileBodies TestMaxDisk TestMetamorphic TestMetamorphic_Slow \
	TestRefusedMessagesDelayNoOtherGroup_Slow TestStaleMarkers TestWebhookGetsTheStartAndEndOfEachAlert
RACE_TEST  := CGO_ENABLED=1 $(BUSY_TEST) -race
CHANGED     = $(addprefix ./, $(shell git diff --no-renames --name-only $(SINCE) && git ls-files --others --exclude-standard || echo go.mod))
# All packages count as changed if a library has, or if git fails.
TO_RACE     = $(if $(filter ./go.mod, $(CHANGED)),$(CONCURRENT),$(filter $(dir $(CHANGED)), $(CONCURRENT)))
test-race-changed: ### run the race detector on the packages with goroutines that differ from SINCE (HEAD); needs a C compiler
	@echo "packages with goroutines that differ from $(SINCE): $(or $(TO_RACE),none)"
	@$(if $(TO_RACE),$(RACE_TEST) -short -skip '^$(call any_of,$(COMPUTING))$$' $(TO_RACE))

test-smoke: ### deploy and query Rollcall on a real cluster, as root
	cd e2e/cluster && $(TEST) -count=1 -run '^TestSmoke$$' .

# The full tier.

# These tests of e2e/simulated have the most concurrency.
RACING := TestPastStaysOrIsReported TestHistoryIsTrueOrReported TestOverload TestClientsDisconnect \
	TestAggregatorStops TestAlertsAreReportedOnceWhateverIsKilled
test-race: ### run the race detector on all packages with goroutines, and on some simulated fleets; needs a C compiler
	@$(RACE_TEST) -count=1 -short -skip '^$(call any_of,$(COMPUTING))$$' $(CONCURRENT); status=$$?; \
		$(RACE_TEST) -count=1 -run '^$(call any_of,$(RACING))$$' ./e2e/simulated && exit $$status

# These run in real time, so one package runs at a time. The race detector does not cover the aggregator of
# TestMemoryLimit_Slow, which is a separate process, and would only slow down the demo's day of history.
FLEETS  := ./e2e/fleet/ ./e2e/live/gossip/
UNRACED := TestDemo_Slow TestMemoryLimit_Slow
# .ci/run gives this step Prometheus 3. The other steps run these tests with Debian's Prometheus 2.
REMOTE_WRITE := TestPrometheus TestPrometheusRejectsOldHistory TestPrometheusRejectsRepeats TestPrometheusAcceptsSources_Slow
test-fleet: ### run the tests of the fleet and of gossip, most of them with the race detector, and remote write to Prometheus
	CGO_ENABLED=1 $(TEST) -count=1 -race -p 1 -parallel 4 -skip '^$(call any_of,$(UNRACED))$$|_Release$$' $(FLEETS); status=$$?; \
		$(TEST) -count=1 -run '^$(call any_of,$(REMOTE_WRITE))$$' ./agent/remotewrite || status=$$?; \
		$(TEST) -count=1 -run '^$(call any_of,$(UNRACED))$$' ./e2e/fleet && exit $$status

# The fleets start one at a time, and each ages until the last is ready. All tests then run at once, so that no fleet
# ages further while its test waits for a turn.
PAGE := ./e2e/live/web/
test-page: ### test the page in a browser; needs Chromium
	$(TEST) -count=1 -parallel 8 -run '_Slow$$' $(PAGE)

CHART := ./manifests/
test-chart: ### test the chart and the components with Helm and kustomize
	$(TEST) -count=1 -run '_Slow$$' $(CHART)

# The tests of memory limits run in real time, and so alone.
MEMORY := ./e2e/live/memory/
test-long: ### run the other tests whose names end in _Slow
	@$(BUSY_TEST) -count=1 -run '_Slow$$' $(filter-out $(FLEETS) $(PAGE) $(CHART) $(MEMORY), $(SLOW_IN)); status=$$?; \
		$(TEST) -count=1 -run '_Slow$$' $(MEMORY) && exit $$status

# Each of these tests starts its own cluster. The longest come first, so that all lanes end together.
# TestIncident runs alone. It compares scrapes with those of Prometheus, and both time out on a starved API server.
CLUSTER_TESTS      := TestIncident TestAlerts TestRecipes TestRollcall TestMetricsAPI
RARE_CLUSTER_TESTS := TestHelm TestChart TestSmallRecipes TestLongRetention TestAggregatorsReturn TestWithoutAgents TestThroughAPIServer
UPDATE_TESTS       := TestUpdateFromRelease TestUpdateWithHostPath
IN_LANES            = $(MAKE) --no-print-directory --keep-going -j $(CLUSTERS)
test-cluster: ### run the main tests on real clusters, as root; CLUSTERS at a time, by default one per core, up to four
	@+$(IN_LANES) TestIncident; status=$$?; \
		$(IN_LANES) $(filter-out TestIncident, $(CLUSTER_TESTS)) test-cluster-others && exit $$status
.PHONY: $(CLUSTER_TESTS) $(RARE_CLUSTER_TESTS) $(UPDATE_TESTS) test-cluster-others
$(CLUSTER_TESTS) $(RARE_CLUSTER_TESTS) $(UPDATE_TESTS):
	cd e2e/cluster && $(TEST) -count=1 -run '^$@$$' .
test-cluster-others:
	cd e2e/cluster && $(TEST) -count=1 -skip '^$(call any_of,TestSmoke $(CLUSTER_TESTS) $(RARE_CLUSTER_TESTS))$$' ./...
# These targets name checks that are part of another test.
.PHONY: TestPastStays TestStates TestSources TestScrape TestSilences TestAutoscaling
TestPastStays TestStates TestSources TestScrape: TestIncident
TestSilences: TestAlerts
TestAutoscaling: TestRecipes

# The release tier.

test-race-rest: ### run the race detector on the other simulated fleets, and on the tests that mostly compute
	@$(RACE_TEST) -count=1 -short -skip '^$(call any_of,$(RACING))$$' ./e2e/simulated; status=$$?; \
		$(RACE_TEST) -count=1 -run '^$(call any_of,$(COMPUTING))$$' $(call packages_of, $(list_tests) | grep -E '^\./(agent|aggregator|pkg)/.*func $(call any_of,$(COMPUTING))\b') && exit $$status

test-longest: ### run the tests whose names end in _Release; needs buildah, as root
	@$(BUSY_TEST) -count=1 -run '_Release$$' $(filter-out $(MEMORY), $(RELEASE_IN)); status=$$?; \
		$(TEST) -count=1 -run '_Release$$' $(MEMORY) && exit $$status

test-release: release ### build a release and test it, as root
	VERSION='$(VERSION)' ROLLCALL_DIST=$(CURDIR)/dist $(TEST) -count=1 -run '^TestBuiltFiles_Release$$' ./manifests

test-cluster-rest: ### test Helm and the rarer installations on real clusters, as root; CLUSTERS at a time
	@+$(IN_LANES) $(RARE_CLUSTER_TESTS)

# The tests that take hours.

soak: ### run the six targets below, for hours
	@$(MAKE) --no-print-directory --keep-going -j 1 test-outages test-scale test-random test-fuzz test-reproducible test-update

test-outages: ### test outages of a database and a store in real time, for 35 minutes
	ROLLCALL_SOAK=$(SOAK) $(SOAK_TEST) -run '^TestOutages_Slow$$' ./e2e/fleet

test-scale: ### test 5000 nodes with faults, and gossip with 300 members, for 20 minutes
	ROLLCALL_NODES=$(SCALE_NODES) ROLLCALL_SCALE=$(SCALE_GOSSIP) $(SOAK_TEST) -p 1 -run '^(TestUnderFire|TestScale)$$' ./e2e/fleet ./e2e/live/gossip

test-random: ### test the ring with damaged files, and with random faults for SOAK (1h); then queries and alerts of random fleets
	ROLLCALL_SOAK=$(SOAK) $(SOAK_TEST) -run '^(TestDamagedFiles_Slow|TestMetamorphic_Slow)$$' ./agent/ring
	$(SOAK_TEST) -run '^TestAnswersAreTrue$$' ./e2e/simulated -seed $$(date +%s) -seeds 200
	$(SOAK_TEST) -run '^TestScrapedResultsAreTrueAndAvailable$$' ./e2e/simulated -seed $$(date +%s) -seeds 20
	$(SOAK_TEST) -run '^TestOutagesPageAndOrdinaryLifeDoesNot$$' ./e2e/simulated -seed $$(date +%s) -seeds 200

# go test fuzzes one function at a time.
test-fuzz: ### run each fuzz test for FUZZ_TIME (1m)
	@status=0; for found in $$(grep -rEo --include='*_test.go' --exclude-dir=testdata '^func Fuzz\w+' agent aggregator pkg | sed 's/func //'); do \
		$(SOAK_TEST) -run '^$$' -fuzz "^$${found#*:}\$$" -fuzztime $(FUZZ_TIME) "./$${found%/*}" || status=1; \
	done; exit $$status

test-reproducible: release ### build a release twice, and compare the checksums
	mv dist/SHA256SUMS bin/SHA256SUMS
	@$(MAKE) --no-print-directory release
	diff bin/SHA256SUMS dist/SHA256SUMS

test-update: ### run LAST_RELEASE on a real cluster for SOAK (1h), then update it and roll back, as root
	rm -rf bin/last-release && mkdir -p bin/last-release
	git archive $(LAST_RELEASE) | tar --extract --directory bin/last-release
	@+ROLLCALL_SOAK=$(SOAK) ROLLCALL_LAST_RELEASE=$(CURDIR)/bin/last-release $(IN_LANES) TEST_TIMEOUT=0 $(UPDATE_TESTS)
