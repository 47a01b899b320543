# drill.mk - builds and runs the drill, which README.md describes.

DRILL_LACKS := $(filter-out $(PARTS_MADE),sqlite postgres aws kafka amqp activemq mongo)
# The brokers' clients are Debian's packages.
DRILL_PYTHON ?= /usr/bin/python3

$(O)/tests/drill/worker: $(call objects,tests/drill/worker.c tests/drill/work.c tests/drill/busy.c) $(PARTS_A) $(CORE_A)
	$(call say,LD,$@)
	$(Q)mkdir -p $(@D) && $(LINK) -o $@ $(filter %.o,$^) $(ALL_A)

# listings.py builds the services of the README and the guides with these, when a cell needs them.
DRILL_PROBE := $(call objects,tests/drill/probe.c tests/drill/work.c)
check-drill: export SERVICE_CC = $(LINK) -Iinclude
check-drill: export SERVICE_CXX = $(LINK_CXX) -std=c++17 -Iinclude $(call pkg,cflags,libpq)
check-drill: export SERVICE_LIBS = $(DRILL_PROBE) $(ALL_A)

job/drill/drill_rules:
	$(RUN) $(PYTHON) -B tests/drill/judge_test.py

.PHONY: check-drill
check-drill: $(if $(DRILL_LACKS),,$(O)/tests/drill/worker $(DRILL_PROBE)) ## incidents on each storage, source and destination; T="postgres/silent sqlite", T=list
	$(if $(DRILL_LACKS),@echo 'the drill needs these optional libraries: $(DRILL_LACKS); run make deps'; exit 1)
	@set -f; BUILD='$(abspath $(O))' VENV='$(abspath $(VENV))' $(DRILL_PYTHON) -B tests/drill/run.py $(T)

ISOLATED_LACKS := $(filter-out $(PARTS_MADE),sqlite postgres)

$(O)/tests/drill/isolated: $(call objects,examples/isolated/service.c tests/drill/isolated_job.c) $(PARTS_A) $(CORE_A)
	$(call say,LD,$@)
	$(Q)mkdir -p $(@D) && $(LINK) -o $@ $(filter %.o,$^) $(ALL_A)

.PHONY: check-isolated
check-isolated: $(if $(ISOLATED_LACKS),,$(O)/tests/drill/isolated) ## bad jobs in child processes, on PostgreSQL for ten minutes; DURATION=60
	$(if $(ISOLATED_LACKS),@echo 'this drill needs these optional libraries: $(ISOLATED_LACKS); run make deps'; exit 1)
	@$(PYTHON) -B tests/drill/isolated.py '$(abspath $<)'
