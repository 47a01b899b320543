# tests.mk - builds the tests, and runs the long ones. jobs.mk has `make check` and its relatives; tests/README.md describes them all.

# ---- the suites as one program, and the tests that are programs of their own

# Suites of a part that is not made are left out with it.
PARTS_LACKED := $(filter-out $(PARTS_MADE),$(PARTS))
suites = $(wildcard $(patsubst %,tests/suites/*/test_%.c,$(1)))
TEST_SRC := $(sort $(filter-out $(call suites,$(PARTS_LACKED) $(PARTS_LACKED:%=%_*) $(if $(HAVE_SQLITE),,durable local_queue_lives) \
	$(if $(filter kafka,$(PARTS_LACKED)),schema)),$(call suites,*)))
SUITES := $(sort $(patsubst test_%.c,%,$(notdir $(TEST_SRC))))
TEST_HELP_SRC := $(sort $(wildcard tests/contract/*.c tests/support/*.c))
NAIVE_SRC := $(filter tests/support/naive_%,$(TEST_HELP_SRC))
TEST_PROG := $(if $(call have,check),$(O)/tests/check)
OTHER_TESTS := $(patsubst tests/%.c,$(O)/tests/%,$(sort $(wildcard tests/sim/*.c tests/torture/*.c)))
FUZZ_SRC := $(sort $(wildcard tests/fuzz/fuzz_*.c))
FUZZ_TESTS := $(patsubst tests/%.c,$(O)/tests/%,$(FUZZ_SRC))

# The suites are compiled without optimization: that takes a third of the time, and they spend their own time in the library.
$(call objects,tests/main.c $(TEST_SRC) $(TEST_HELP_SRC)): private OPTIMIZE := -O0
$(call objects,$(TEST_SRC)): private OUR_CPPFLAGS += -Itests

# The list of suites: each tests/suites/*/test_TOPIC.c has Suite *suite_TOPIC(void).
$(O)/tests/suites.h: $(O)/sources
	@mkdir -p $(@D); { echo '/* made from the file names in tests/suites */'; \
	for t in $(SUITES); do echo "SUITE($$t)"; done; } > $@
$(O)/obj/tests/main.o: MORE_CPPFLAGS := -I$(O)/tests
$(O)/obj/tests/main.o: $(O)/tests/suites.h

$(call objects,$(call suites,postgres*)): MORE_CPPFLAGS := $(call pkg,cflags,libpq)
$(call objects,$(call suites,mongo*)): MORE_CPPFLAGS := $(call pkg,cflags,$(MONGOC))

# The linker sends the calls of these functions to the wrappers in these files.
WRAPPER_SRC := tests/support/count.c tests/support/mark.c
WRAPPED := $(patsubst %,-Wl$(comma)--wrap=%,pthread_mutex_lock pthread_mutex_trylock malloc calloc realloc _mark_point)
$(O)/tests/check: $(call objects,tests/main.c $(TEST_SRC) $(TEST_HELP_SRC)) $(PARTS_A) $(CORE_A)
	$(call say,LD,$@)
	$(Q)mkdir -p $(@D) && $(LINK) $(WRAPPED) -o $@ $(filter %.o,$^) $(ALL_A) $(call pkg,libs,check)

# What the host loads to be a world of tests/suites/*/test_worlds*.c.
WORLDS := $(if $(HOST),$(O)/tests/worlds.so)
$(WORLDS): $(call objects,tests/worlds/module.c tests/support/furnish.c) $(CORE_SO)
	$(call say,LD,$@)
	$(Q)mkdir -p $(@D) && $(LINK) $(SHARED) $(RPATH_UP) -o $@ $(filter %.o,$^) $(CORE_SO)
# What it loads to be fed by queues and streams of servers, in tests/integration and tests/brokers.
SINK := $(if $(HOST),$(O)/tests/sink.so)
$(SINK): $(call objects,tests/brokers/sink.c) $(CORE_SO)
	$(call say,LD,$@)
	$(Q)mkdir -p $(@D) && $(LINK) $(SHARED) $(RPATH_UP) -o $@ $(filter %.o,$^) $(CORE_SO)
$(O)/tests/check: | $(WORLDS) $(SINK) $(HOST)

$(call objects,$(wildcard tests/torture/*.c)): MORE_CPPFLAGS := $(if $(HAVE_SQLITE),-DTORTURE_SQLITE=1)
# A fuzzer with a main of its own runs its corpus.
$(FUZZ_TESTS): $(call objects,tests/fuzz/replay.c $(NAIVE_SRC))
# Two fuzzers test parsers of the server, which are in no library.
$(O)/tests/fuzz/fuzz_runtime_http $(O)/fuzz/fuzz_runtime_http: $(call objects,lib/server/runtime/parse.c)
$(O)/tests/fuzz/fuzz_extension $(O)/fuzz/fuzz_extension: $(call objects,lib/server/runtime/telemetry.c lib/server/runtime/telemetry_send.c)
# This format needs no librdkafka, so its fuzzer is built without that too.
$(O)/tests/fuzz/fuzz_kafka_metadata $(O)/fuzz/fuzz_kafka_metadata: $(call objects,lib/connector/kafka/metadata.c)
$(OTHER_TESTS) $(FUZZ_TESTS): $(O)/tests/%: $(O)/obj/tests/%.o $(PARTS_A) $(CORE_A)
	$(call say,LD,$@)
	$(Q)mkdir -p $(@D) && $(LINK) -o $@ $(filter %.o,$^) $(ALL_A)

include tests/jobs.mk
include tests/drill/drill.mk

# Builds the suites and does not run them.
.PHONY: check-program
check-program: $(TEST_PROG)

SINGLE_FLAGS = $(call pkg,cflags,$(foreach p,$(PARTS_MADE),$(call part_packages,$(p))))
.PHONY: precommit format
precommit: ## the quick checks: formatters, linters, the single source file and the manual; SINCE=COMMIT says which files count as changed
	+@BUILD='$(O)' VENV='$(VENV)' CC='$(CC)' MAKE='$(MAKE)' SINGLE='$(SINGLE)' SINGLE_FLAGS='$(SINGLE_FLAGS)' LEFT_OUT='$(LEFT_OUT)' \
	    SINCE='$(SINCE)' CFLAGS='$(CFLAGS)' sh .ci/precommit

format: ## format the C, Python, JavaScript and Go files that `make precommit` checks
	@VENV='$(VENV)' sh .ci/format.sh

.PHONY: check-asan check-ubsan check-tsan check-valgrind
check-asan: ## the checks under AddressSanitizer and LeakSanitizer
	+@$(MAKE) --no-print-directory SAN=address check

check-ubsan: ## the checks under UndefinedBehaviorSanitizer
	+@$(MAKE) --no-print-directory SAN=undefined check

check-tsan: ## the checks under ThreadSanitizer
	+@$(MAKE) --no-print-directory SAN=thread check

check-valgrind: $(TEST_PROG) ## the Check suites under valgrind
	@command -v valgrind >/dev/null || { echo 'valgrind is missing: make all-deps'; exit 1; }
	CK_DEFAULT_TIMEOUT=240 valgrind -q --error-exitcode=99 --leak-check=full --errors-for-leak-kinds=definite $(TEST_PROG) $(T)

# ---- what takes longer than a check may

.PHONY: sim sim-run torture storm crash fuzz-smoke fuzz-run
SEEDS ?= 1..1000
sim: ## whole lives of an engine on the virtual clock, checked at each step and with assertions; SEEDS=1..1000
	+@$(MAKE) --no-print-directory ASSERTIONS=1 sim-run

sim-run: $(O)/tests/sim/sim $(O)/tests/sim/mappings
	$(O)/tests/sim/sim $(SEEDS)
	$(O)/tests/sim/mappings $(SEEDS)

torture: $(O)/tests/torture/torture $(O)/tests/torture/documents ## every allocation of every scenario fails in turn; SCENARIO=name runs one
	$(O)/tests/torture/torture $(or $(SCENARIO),all)
	$(if $(SCENARIO),,$(O)/tests/torture/documents all)

storm: $(O)/tests/torture/storm ## threads change and call the same four names at once; SECS=30 THREADS=16 SEED=1
	$(O)/tests/torture/storm $(or $(SECS),30) $(or $(THREADS),16) $(or $(SEED),1)

ROUNDS ?= 20
crash: all $(O)/tests/crash/crash $(O)/tests/crash/ledger.so ## kill the host ROUNDS times while 16 clients are accepted; SERVERS=2 HOSTS=4: many hosts on PostgreSQL
	$(if $(and $(HOST),$(HAVE_SQLITE)),,@echo 'lambdainvoked with liblambdainvoke-sqlite is needed: make deps'; exit 1)
	@$(if $(SERVERS),BUILD='$(O)' python3 tests/crash/cluster.py $(SERVERS) $(or $(HOSTS),4) $(ROUNDS) $(KINDS),$(O)/tests/crash/crash $(HOST) $(O)/tests/crash/ledger.so $(ROUNDS) $(EVENTS))

.PHONY: check-cluster
check-cluster: all $(O)/tests/crash/ledger.so ## servers on PostgreSQL for several minutes: 20,000 items through kills, a partition and a failover, and an upgrade from the last release
	BUILD='$(O)' $(PYTHON_NOW) tests/crash/interchangeable.py $(ITEMS)
	BUILD='$(O)' $(PYTHON_NOW) tests/crash/rolling.py
	BUILD='$(O)' $(PYTHON_NOW) tests/crash/rolling_jobs.py
	BUILD='$(O)' $(PYTHON_NOW) tests/crash/rolling_wiring.py
	BUILD='$(O)' $(PYTHON_NOW) tests/crash/rolling_limits.py
	BUILD='$(O)' $(PYTHON_NOW) tests/crash/rolling_tenants.py
	BUILD='$(O)' python3 tests/crash/alone.py $(or $(SECS),60) $(or $(HOSTS),4)
	cd tests/integration && BUILD='$(abspath $(O))' python3 -m cluster.cluster long
	cd tests/integration && BUILD='$(abspath $(O))' python3 -m cluster.cluster_history 10000 2

$(O)/tests/crash/ledger.so: $(O)/obj/tests/crash/ledger.o $(CORE_SO)
	$(call say,LD,$@)
	$(Q)mkdir -p $(@D) && $(LINK) $(SHARED) -Wl,-rpath,'$$ORIGIN/../..' -o $@ $< $(CORE_SO)

$(O)/tests/crash/crash: $(O)/obj/tests/crash/crash.o $(CORE_A)
	$(call say,LD,$@)
	$(Q)mkdir -p $(@D) && $(LINK) -o $@ $< $(CORE_A) $(CJSON_LIBS)

# Clang counts NULL + 0 as an overflow of a pointer; gcc, by which the suites are checked, and the next C do not.
fuzz-smoke: ## every fuzzer for a while under sanitizers, with clang's engine; SECS=20 SEED=1, F=pattern runs one
	@command -v clang >/dev/null || { echo 'clang is missing: make all-deps'; exit 1; }
	+@$(MAKE) --no-print-directory CC=clang SAN=address,undefined,fuzzer-no-link CFLAGS='$(CFLAGS) -fno-sanitize=pointer-overflow' SECS='$(SECS)' F='$(F)' fuzz-run

FUZZERS := $(patsubst tests/fuzz/%.c,$(O)/fuzz/%,$(FUZZ_SRC))
fuzz-run: $(if $(F),$(O)/fuzz/fuzz_$(F),$(FUZZERS))
	@status=0; for fuzzer in $^; do name=$${fuzzer##*/fuzz_}; mkdir -p $(O)/fuzz/corpus/$$name; \
	    seeds=tests/fuzz/corpus/$$name; [ -d $$seeds ] || seeds=; echo "fuzz_$$name"; \
	    $$fuzzer -max_total_time=$(or $(SECS),20) -seed=$(or $(SEED),0) -max_len=4096 -timeout=10 -rss_limit_mb=2048 -print_final_stats=1 \
	        -artifact_prefix=$(O)/fuzz/found-$$name- $(O)/fuzz/corpus/$$name $$seeds > $(O)/fuzz/$$name.log 2>&1 || \
	        { tail -n 40 $(O)/fuzz/$$name.log; echo "FAILED: fuzz_$$name"; status=1; }; \
	    sed -n 's/^stat::number_of_executed_units: */  inputs: /p' $(O)/fuzz/$$name.log; done; exit $$status

$(FUZZERS): $(O)/fuzz/%: $(O)/obj/tests/fuzz/%.o $(call objects,$(NAIVE_SRC)) $(PARTS_A) $(CORE_A)
	$(call say,LD,$@)
	$(Q)mkdir -p $(@D) && $(CC) $(CFLAGS) -pthread $(LDFLAGS) -fsanitize=address,undefined,fuzzer -o $@ $(filter %.o,$^) $(ALL_A)

# ---- real servers: what the light ones of `make check` do not show

BROKERS := $(filter kafka aws amqp activemq mongo,$(PARTS_MADE))
$(call objects,$(wildcard tests/brokers/*.c)): MORE_CPPFLAGS := -Itests $(patsubst %,-DWITH_%=1,$(shell echo '$(BROKERS) $(filter postgres,$(PARTS_MADE))' | tr a-z A-Z)) $(call pkg,cflags,$(MONGOC))
$(O)/tests/brokers/life: $(call objects,tests/brokers/life.c tests/brokers/handler.c $(patsubst %,tests/brokers/%.c,$(BROKERS))) $(PARTS_A) $(CORE_A)
	$(call say,LD,$@)
	$(Q)mkdir -p $(@D) && $(LINK) -o $@ $(filter %.o,$^) $(ALL_A)

.PHONY: check-kafka-logins check-aws check-extensions check-vscode long-programs
check-vscode: ## breakpoints in real VS Code (code-server of conda-forge), in a network namespace
check-extensions: ## the Lambda Web Adapter and an extension from AWS's Rust crates, in a network namespace
check-kafka-logins: ## TLS, SCRAM, PLAIN and IAM logins to a real Kafka broker, in a network namespace
check-aws: ## 100,000 records through a mock of AWS whose keys expire every 5 seconds
check-vscode check-extensions check-kafka-logins check-aws: check-%:
	+@$(call run_jobs,long/$*)

# .ci/nightly runs two makes at once, which must not both build these.
long-programs: $(SINK) $(OTHER_TESTS) $(addprefix $(O)/tests/,crash/crash crash/ledger.so brokers/life)
