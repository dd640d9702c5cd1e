# One command for each habit; CI runs the same ones.
#
# RocksDB is compiled once for all profiles and checkouts (scripts/rocksdb.sh). Everything here uses the
# target directory of the environment where it names one.

SHELL := /bin/bash
CARGO ?= cargo
DATA ?= ./demo-data
CLUSTER_DATA ?= ./cluster-data
SIZE ?= small
SEED ?= 1
COUNT ?= 100000
MINUTES ?= 30
PACKAGES ?= $(TARGET)/packages
SEEDS ?= 1000
FEATURE_SEEDS ?= 3
SIZES ?= 100000,1000000,10000000
TCK_DIR ?= ../shared/tck
DATA_DIR ?= ../shared/data
COMPAT_DIR ?= ../shared/compat
FAULTS_DIR ?= ../shared/faults
# Tests run in the folders of their crates, where a relative path would name something else.
absolute = $(if $(filter /%,$(firstword $1)),$1,$(CURDIR)/$1)
override TCK_DIR := $(call absolute,$(TCK_DIR))
override DATA_DIR := $(call absolute,$(DATA_DIR))
override COMPAT_DIR := $(call absolute,$(COMPAT_DIR))
override FAULTS_DIR := $(call absolute,$(FAULTS_DIR))
export TCK_DIR DATA_DIR COMPAT_DIR FAULTS_DIR
WITH ?= present
EVERY ?= 10
# The files of the console's tests that `make test` runs. The others take five times as long, and are part of `make test-long`.
CONSOLE_TESTS ?= walk.test walk-units query-text query-values receipts-check
# These are the parts of `make test`: the project's own tests, and one test against each real counterpart.
CHECKS ?= test-build minimal test-packages test-rust features tck compat faults drivers drivers-cluster query-api console-tests tiles receipts manifests privacy custody copilot psi jobs copies audit duckdb gauntlet docs docs-commands
# These are the parts of `make lint`.
LINTS := lint-format lint-clippy lint-python lint-console
# These are the parts of `make test-long`.
LONG_CHECKS ?= test-build test-slow console-all copilot-all copies-cluster drivers-others query-api-neo4j python-package gds formats feeds releases alerts governance spark differential leaks simulate jepsen-long loom deny anchor

TARGET := $(if $(CARGO_TARGET_DIR),$(CARGO_TARGET_DIR),target)
# With PGO=1 packages and benchmarks take programs whose compiler was guided by a profile (scripts/static.sh).
GUIDED := $(filter 1,$(PGO))
PROGRAMS := $(TARGET)/$(if $(GUIDED),$(shell rustc --print host-tuple)/guided,release)

# $(call pytest,ARGUMENTS[,FOLDER]) runs tests with the packages that FOLDER locks, by default those of tests/.
pytest = REQUIREMENTS=$(or $2,tests)/requirements.txt scripts/python.sh --or-skip $@ -m pytest $1

.PHONY: help setup build packages demo cluster test test-rust tck differential drivers neo4j crash soak siege check-data bench lint fmt fuzz clean

# `##` describes an everyday target, and `#>` one of the others.
list = grep -E '^[a-z0-9-]+:.*$1 ' $(MAKEFILE_LIST) | sed -E 's/:.*$1 /\t/' | expand -t 17
help:
	@$(call list,##)

.PHONY: help-all
help-all: ## List the single suites and the rarer targets as well
	@$(call list,##); echo; $(call list,#>)

setup: #> Install what a fresh Debian or Ubuntu lacks, or say what to install; compile RocksDB
	@scripts/setup.sh
	@scripts/rocksdb.sh

build: setup ## Build the retrograph command (release)
	$(CARGO) build --release -p retrograph-cli

packages: setup ## Make a Debian package and an archive with a program that needs no libraries, in PACKAGES
	@scripts/package.sh $(PACKAGES)

demo: build ## Generate the demo case, load it and take the guided tour
	$(TARGET)/release/retrograph demo --data $(DATA) --size $(SIZE)
	@echo; REQUIREMENTS=examples/receipts/requirements.txt scripts/python.sh examples/receipts/check_receipt.py \
		$(DATA)/demo.cose $(DATA)/signing.pub || echo "A tool of others has not confirmed the receipt; it takes python3-venv and PyPI."

cluster: build ## Run a cluster of three members on this machine (CLUSTER_DATA and CLUSTER_PORT say where)
	@scripts/cluster.sh $(TARGET)/release/retrograph $(CLUSTER_DATA) $(CLUSTER_PORT)

test: setup test-tools ## Run the tests that every change must pass (or the suites named in CHECKS)
	@scripts/skips.sh run $(TARGET)/skipped-checks.tsv scripts/suites.sh $(CHECKS)

.PHONY: ci
ci: setup test-tools #> Run `make lint` and `make test` together, as CI does
	@scripts/skips.sh run $(TARGET)/skipped-checks.tsv scripts/suites.sh $(LINTS) $(CHECKS)

.PHONY: test-long
test-long: setup test-tools ## Run the slow suites: all drivers, long fault runs, loom and cargo-deny
	@scripts/skips.sh run $(TARGET)/skipped-checks.tsv scripts/suites.sh $(LONG_CHECKS)

.PHONY: test-tools
test-tools:
	@scripts/test_tools.sh

# The suites install their Python packages themselves. This target only does it earlier, beside the build.
.PHONY: test-packages
test-packages:
	for folder in tests tests/privacy; do REQUIREMENTS=$$folder/requirements.txt scripts/python.sh --or-skip $@ --version; done

.PHONY: test-build test-slow
test-build: setup
	$(CARGO) test --workspace --no-run

# With the same targets as the other builds, no dependency is compiled anew.
.PHONY: minimal
minimal: setup #> Check that the command compiles without any feature, and that such a database works
	$(CARGO) clippy --workspace --no-default-features --lib --bins --test daemon -- -D warnings
	$(CARGO) test --workspace --no-default-features --test daemon

test-rust: #> Run the unit and integration tests of all crates
	$(CARGO) test --workspace --no-fail-fast

test-slow: #> Run the Rust tests that are marked as slow
	$(CARGO) test --workspace --no-fail-fast --tests -- --ignored

.PHONY: loom deny
loom: #> Check with a model checker how cached pages are published
	RUSTFLAGS="--cfg loom" $(CARGO) test -p retrograph-graph-loom --release --target-dir $(TARGET)/loom

deny: #> Check the licences and advisories of dependencies
	@if command -v cargo-deny >/dev/null; then $(CARGO) deny check; \
	else scripts/skips.sh note deny "cargo-deny is missing." "Run cargo install --locked cargo-deny."; fi

# The features of dependencies follow from what is built together, and with others all is compiled anew. So the programs
# that tests run are built as `cargo test --workspace` builds them.
.PHONY: test-programs
test-programs: setup
	$(CARGO) build --workspace --bins --examples

tck: test-programs #> Run the openCypher TCK scenarios under TCK_DIR with the strict comparator
	@if [ -d "$(TCK_DIR)" ]; then $(TARGET)/debug/retrograph-tck --dir "$(TCK_DIR)" --json $(TARGET)/tck.json; \
	else scripts/skips.sh note tck "There is no folder $(TCK_DIR)." "Set TCK_DIR to a checkout of openCypher."; fi

.PHONY: compat faults
compat: test-programs #> Open the stores of released versions under COMPAT_DIR, and compare their answers
	@if [ ! -f "$(COMPAT_DIR)/check.py" ] || ! compgen -G "$(COMPAT_DIR)/*/answers.jsonl" >/dev/null; then \
		scripts/skips.sh note compat "$(COMPAT_DIR) lacks check.py or stores." \
			"Set COMPAT_DIR to the folder with the stores of released versions."; \
	elif ! command -v python3 >/dev/null; then scripts/skips.sh note compat "python3 is missing." "Install python3."; \
	else python3 "$(COMPAT_DIR)/check.py" $(TARGET)/debug/retrograph; fi

faults: test-programs #> Run the statements under FAULTS_DIR, which once gave wrong answers
	@if [ ! -f "$(FAULTS_DIR)/check.py" ]; then \
		scripts/skips.sh note faults "There is no $(FAULTS_DIR)/check.py." \
			"Set FAULTS_DIR to the folder with the statements that once gave wrong answers."; \
	elif ! command -v python3 >/dev/null; then scripts/skips.sh note faults "python3 is missing." "Install python3."; \
	else python3 "$(FAULTS_DIR)/check.py" $(TARGET)/debug/retrograph; fi

differential: setup #> Compare the engine with a naive evaluator on COUNT random queries from SEED
	$(CARGO) run --release -p retrograph-differential -- --seed $(SEED) --count $(COUNT)

.PHONY: leaks
leaks: setup #> Check on COUNT random queries from SEED that a restricted caller cannot detect hidden data
	$(CARGO) run --release -p retrograph-differential -- --leaks --seed $(SEED) --count $(COUNT)

drivers: test-programs #> Run Neo4j's Python driver against a server
	$(call pytest,tests/drivers/test_server.py -k python6)

.PHONY: drivers-cluster
drivers-cluster: test-programs #> Run that driver through a cluster whose leader is killed
	$(call pytest,tests/drivers/test_cluster.py -k python6)

.PHONY: drivers-others
drivers-others: test-programs #> Run the other drivers and tools of examples/ against a server and a cluster (DRIVERS selects some)
	$(call pytest,tests/drivers -k "$(or $(DRIVERS),not python6)")

.PHONY: console console-tests console-all query-api query-api-neo4j
console: #> Build the console's files in server/console/dist, which the program embeds (takes Node.js)
	scripts/console.sh build

console-tests: test-programs #> Walk through the console with Playwright and Chromium
	tests/console/test.sh $(TARGET)/debug/retrograph $(CONSOLE_TESTS)

console-all: test-programs #> The same for every page of the console
	tests/console/test.sh $(TARGET)/debug/retrograph

query-api: test-programs #> Run a third-party client of the HTTP Query API against a server
	$(call pytest,tests/query_api/test_client.py)

query-api-neo4j: test-programs #> Compare the responses of the HTTP Query API with those of a real Neo4j
	$(call pytest,tests/query_api/test_neo4j.py)

.PHONY: tiles receipts
tiles: test-programs #> Read a published ledger with tools of others
	$(call pytest,tests/tiles)

receipts: test-programs #> Have tools of others check receipts
	$(call pytest,tests/receipts)

.PHONY: manifests
manifests: test-programs #> Have tools of others read what jobs say of themselves
	$(call pytest,tests/lineage)

.PHONY: privacy
privacy: test-programs #> Compare the noise of private queries with SciPy, and their composition with dp-accounting
	$(call pytest,tests/privacy,tests/privacy)

.PHONY: custody
custody: test-programs #> Open escrow with other libraries, and search all files and keys for an erased value
	$(call pytest,tests/custody)

.PHONY: jobs
jobs: test-programs #> Start a job of each kind on three members, and find and cancel it through another member
	$(call pytest,tests/jobs)

.PHONY: copies copies-cluster
copies: test-programs #> Take every kind of record and every denial through forks, restores, releases, renames and drops
	$(call pytest,tests/copies -k "not cluster")

copies-cluster: test-programs #> The same on three members
	$(call pytest,tests/copies -k cluster)

.PHONY: audit
audit: test-programs #> Grant each duty alone, change everything after an audited period, and look where secrets stay
	$(call pytest,tests/audit)

.PHONY: gds
gds: test-programs #> Compare gds.* through its Python client with NetworkX, and read files over HTTPS
	$(call pytest,tests/gds,tests/long)

.PHONY: feeds
feeds: test-programs #> Run the reference adapters on GLEIF and ROR under DATA_DIR, and a Singer tap on PostgreSQL
	$(call pytest,tests/feeds,tests/long)

.PHONY: releases
releases: test-programs #> Release changes on a cluster under load, read flags with OpenFeature, plan upgrades of the stores under COMPAT_DIR, and run drills
	$(call pytest,tests/releases,tests/long)

.PHONY: alerts
alerts: test-programs #> Have Prometheus and Alertmanager turn a job, a policy change and a crash into notifications
	$(call pytest,tests/alerts)

.PHONY: governance
governance: test-programs #> Mend drift by pull requests on Gitea, send reports to Mailpit, and count usage on a cluster
	@tests/governance/install_tools.sh $(TARGET)/governance-tools
	$(call pytest,tests/governance,tests/long)

.PHONY: formats
formats: test-programs #> Import Parquet, xlsx, GraphML, ZIP and JSON files that their usual libraries write
	$(call pytest,tests/formats)

.PHONY: copilot copilot-all
copilot: test-programs #> Check the citations for a tenth of the film questions under DATA_DIR (EVERY says which part), materialised views of the films, and the MCP tools with the official SDK
	$(call pytest,tests/copilot --every=$(EVERY))

copilot-all: test-programs #> Check the citations for all film questions
	$(call pytest,tests/copilot/test_films.py --every=1)

.PHONY: python-package
python-package: test-programs #> Build the Python wheel, and run its tests and the notebook in an empty environment
	scripts/python_package.sh $(TARGET)/debug/retrograph

.PHONY: psi
psi: test-programs #> Run a client of private set intersection that uses another RFC 9497 library against a server
	$(call pytest,tests/psi)

.PHONY: duckdb spark
duckdb: test-programs #> Have DuckDB rebuild past states from a Parquet export, and compare them with AS OF
	$(call pytest,tests/parquet/test_duckdb.py)

spark: test-programs #> Run PageRank and connected components in Spark on a Parquet export (takes Java 25 and Maven)
	$(call pytest,tests/parquet/test_spark.py)

.PHONY: gauntlet fuzz-saved
fuzz-saved: setup
	$(CARGO) test --workspace --test cypher --test bolt --test graph --test differential fuzz::

gauntlet: test-programs fuzz-saved #> Check the cases, the adapters and the saved fuzz inputs, and that planted faults fail
	$(TARGET)/debug/retrograph check cases adapters --junit $(TARGET)/gauntlet.xml
	$(call pytest,tests/gauntlet)

.PHONY: docs docs-commands
docs: ## Check the links of all Markdown files, and build the manual as a site in target/book
	@scripts/manual/build.sh $(TARGET)/book

docs-commands: test-programs #> Run the commands of the README and the guides, and compare their output
	$(call pytest,tests/manual)

.PHONY: anchor
anchor: #> Check and build retrograph-anchor, which is outside of the workspace
	cd storage/anchor && $(CARGO) fmt --check && $(CARGO) clippy --locked --all-targets -- -D warnings && $(CARGO) test --locked

neo4j: build #> Copy a real Neo4j and compare every element (takes JDK 25, Maven and Python)
	$(call pytest,tests/neo4j_import --program=$(TARGET)/release/retrograph)

.PHONY: upgrade
upgrade: build #> Exchange OLD (by default the program of scripts/released.sh) for this one in a cluster that is used
	old=$(or $(OLD),$$(scripts/released.sh)) && \
			$(call pytest,tests/upgrade --old-program="$$old" --program=$(TARGET)/release/retrograph)

crash: setup test-tools #> Long crash tests: kill, power cut and full disk (as root), bit rot
	$(CARGO) run --release -p retrograph-jepsen

.PHONY: features
features: test-programs #> All features at once under faults, on one server and on three members, from FEATURE_SEEDS seeds after SEED
	$(TARGET)/debug/retrograph-jepsen --seed $(SEED) features --seeds $(FEATURE_SEEDS)

.PHONY: jepsen jepsen-long

jepsen: test-programs test-tools #> Three members of a cluster under faults drawn from SEED (as root on Linux)
	$(TARGET)/debug/retrograph-jepsen --seed $(SEED) cluster

jepsen-long: test-programs test-tools #> The same for each fault by itself, and a table of what held
	$(TARGET)/debug/retrograph-jepsen --seed $(SEED) cluster --matrix --seconds 20

.PHONY: simulate
simulate: setup #> Groups of members under faults in simulated time, from each of SEEDS seeds
	SIMULATION_SEEDS=$(SEEDS) $(CARGO) test --workspace --test raft simulation::

soak: setup #> Clients against a server that is killed and started again, for MINUTES
	$(CARGO) build --release -p retrograph-cli -p retrograph-jepsen
	$(TARGET)/release/retrograph-jepsen soak --minutes $(MINUTES)

.PHONY: soak-psi
soak-psi: bench-programs #> Private lookups of ten tenants for MINUTES, then overload with fair scheduling and without
	$(PROGRAMS)/retrograph-bench psi --demand "$(DATA_DIR)/tenant-demand/demand.csv" --seconds $$((60 * $(MINUTES)))

siege: setup #> Bad clients against a server, a hundred times as long as in the tests (SIEGE changes that)
	SIEGE=$${SIEGE:-100} $(CARGO) test --release -p retrograph-cli --test cli bounds:: -- --nocapture

.PHONY: large
large: setup #> One statement each creates, updates and deletes ELEMENTS elements (20 million) within 512 MiB, and is reverted
	ELEMENTS=$${ELEMENTS:-20000000} $(CARGO) test --release -p retrograph-cli --test cli large:: -- --ignored --nocapture

check-data: build #> Check answers on real data under DATA_DIR against scripts (GIT_REPO=path adds a history)
	python3 scripts/check_real_data.py --binary $(TARGET)/release/retrograph --data "$(DATA_DIR)" \
		$(if $(GIT_REPO),--git $(GIT_REPO))
	python3 scripts/check_algorithms.py --binary $(TARGET)/release/retrograph --data "$(DATA_DIR)"

bench: setup ## Micro-benchmarks, then the macro benchmark and its baselines
	$(CARGO) bench --workspace
	$(CARGO) run --release -p retrograph-bench
	$(CARGO) run --release -p retrograph-bench -- bolt
	$(CARGO) build --release -p retrograph-cli
	$(CARGO) run --release -p retrograph-bench -- cluster

.PHONY: plots
plots: bench-programs #> Measure reads as the graph grows to SIZES, as memory shrinks and beside writes; draw plots in target/plots
	@mkdir -p $(TARGET)/plots
	$(PROGRAMS)/retrograph-bench scale --sizes $(SIZES) >$(TARGET)/plots/scale.jsonl
	REQUIREMENTS=benches/plots/requirements.txt scripts/python.sh benches/plots/plot.py $(TARGET)/plots/scale.jsonl

.PHONY: bench-programs
bench-programs: setup
	$(if $(GUIDED),scripts/static.sh retrograph-bench,$(CARGO) build --release -p retrograph-cli -p retrograph-bench)

.PHONY: peers
peers: bench-programs ## Compare with other databases (WITH=present, past, snb, …; WITH=list names them all)
	@scripts/peers.sh $(WITH) $(PROGRAMS)/retrograph $(TARGET)/peers

lint: setup ## Formatting, clippy with warnings denied, the Python files, and the console
	@scripts/suites.sh $(LINTS)

.PHONY: $(LINTS)
lint-format:
	$(CARGO) fmt --all --check

lint-clippy: setup
	$(CARGO) clippy --workspace --all-targets -- -D warnings

lint-python:
	scripts/lint_python.sh

lint-console:
	scripts/console.sh lint

fmt: ## Format the code
	$(CARGO) fmt --all

fuzz: #> Ten minutes of each fuzz target (SECONDS_EACH and TARGETS change that; installs cargo-fuzz)
	scripts/fuzz.sh

clean: ## Remove build output and the demo data
	$(CARGO) clean
	rm -rf $(DATA)
