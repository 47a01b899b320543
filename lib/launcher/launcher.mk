# launcher.mk - builds lambdainvoke-dev, the program behind `lambdainvoke dev`. It is one executable zip file of Python modules.

HAVE_PYTHON := $(shell command -v $(PYTHON) 2>/dev/null)
LAUNCHER := $(if $(and $(HOST),$(HAVE_PYTHON)),$(O)/lambdainvoke-dev)

$(CLI): | $(LAUNCHER)
$(O)/lambdainvoke-dev: $(wildcard $(addprefix lib/launcher/lambdainvoke_dev/,*.py *.cjs)) lib/server/runtime/scripts/redirect.cjs
	$(call say,ZIP,$@)
	$(Q)rm -rf $(O)/launcher && mkdir -p $(O)/launcher/lambdainvoke_dev && cp $^ $(O)/launcher/lambdainvoke_dev
	$(Q)$(PYTHON) -m zipapp $(O)/launcher --output $@ --main lambdainvoke_dev.main:main --python '/usr/bin/env python3' && chmod 755 $@
