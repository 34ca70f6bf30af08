# Go and make are enough for most targets; the others say what they need. The tests are in
# .ci/tests.mk, and CONTRIBUTING.md describes them.

GO      ?= go
# make build and .ci/run share these flags, so that each package is compiled only once.
# -trimpath: the same binary wherever it is built.
# -buildvcs=false: VERSION has the commit, and git fails in another user's checkout.
# nomsgpack: leaves out gin's MessagePack, 6 MB of code that nothing uses.
# -dwarf=false: saves a tenth of the time for what the linker leaves out anyway.
export GOFLAGS     := $(GOFLAGS) -trimpath -buildvcs=false -tags=nomsgpack -gcflags=all=-dwarf=false
export CGO_ENABLED := 0
# Shown by --version and in rollcall_build_info. Without a git tag, it is the chart's version with the commit.
NEXT    := $(shell sed -n 's/^appVersion: //p' manifests/chart/Chart.yaml)
COMMIT  := $(shell git describe --always --dirty 2>/dev/null)
VERSION ?= $(shell git describe --tags --dirty 2>/dev/null || echo $(NEXT)-$(if $(COMMIT),g$(COMMIT),dev))
LDFLAGS := -s -w -X main.version=$(VERSION)
# The compiler takes a tenth less time if it collects garbage less often.
COMPILE := GOGC=400 $(GO)
GOBUILD := $(COMPILE) build -ldflags '$(LDFLAGS)'
# A newcomer's first targets, demo, try and test, compile a fifth faster without inlining. The standard library
# keeps it, because the demo would otherwise start much more slowly. .ci/run empties this, to test the code that ships.
NO_INLINING ?= -gcflags='all=-dwarf=false -l' -gcflags=std=-dwarf=false

# Flags of make bench. See go run ./e2e/bench --help.
BENCH_FLAGS   ?=
# A regular expression: make microbench BENCH=Fanout. Naming packages saves linking the others.
BENCH         ?= .
BENCH_IN      ?= ./...
# Flags of the cluster: make cluster CLUSTER=--metrics-server.
CLUSTER       ?=
# Flags of kubectl rollcall try: make try TRY='--context staging'.
TRY           ?=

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
.PHONY: help build demo try cluster bench microbench images release push reference pictures generate clean

help: ## print this
	@awk -F ':.* ## ' '/^[a-z0-9-]+:.* ## / { printf "  make %-11s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)
	@echo ".ci/run runs the tests in tiers, and installs what they need; see CONTRIBUTING.md."

# go build -v says which packages it compiles, of which there are many the first time;
# PROGRESS counts them.
PROGRESS := awk '/^[^ \#]+$$/ { if (++n == 10) print "compiling, which takes minutes the first time"; \
	if (n % 100 == 0) print "compiled " n " packages"; fflush(); next } { print }'

# Always run: Go knows better than make what is up to date.
build: ## build the programs into bin/
	$(GOBUILD) -o bin/rollcall-agent ./agent
	$(GOBUILD) -o bin/rollcall-aggregator ./aggregator
	$(GOBUILD) -o bin/kubectl-rollcall ./aggregator/kubectl-rollcall
	$(GOBUILD) -o bin/rollcall-fleet ./e2e/fleet

demo: ## run a simulated cluster with a day of history and incidents, until Ctrl-C
	@$(GOBUILD) $(NO_INLINING) -v -o bin/rollcall-fleet ./e2e/fleet 2>&1 | $(PROGRESS)
	@$(GOBUILD) $(NO_INLINING) -o bin/rollcall-fleet ./e2e/fleet # fails if the first one did
	bin/rollcall-fleet --story

try: ## try Rollcall on the cluster of your kubeconfig without installing it, until Ctrl-C; TRY=--help
	@$(GOBUILD) $(NO_INLINING) -v -o bin/kubectl-rollcall ./aggregator/kubectl-rollcall 2>&1 | $(PROGRESS)
	@$(GOBUILD) $(NO_INLINING) -o bin/kubectl-rollcall ./aggregator/kubectl-rollcall # fails if the first one did
	bin/kubectl-rollcall try $(TRY)

cluster: ## run a real Kubernetes cluster with Rollcall on this machine, as root, until Ctrl-C; CLUSTER=--help
	cd e2e/cluster && $(GOBUILD) -o ../../bin/rollcall-cluster . && exec ../../bin/rollcall-cluster --tag $(VERSION) $(CLUSTER)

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

pictures: ## take the pictures of the README and the tutorial; needs Chromium
	$(GO) test -count=1 -run '^TestStory_Slow$$/^tutorial$$' ./e2e/live/web -update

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

include .ci/tests.mk
